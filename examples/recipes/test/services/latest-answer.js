import { answerLatest } from '../../src/latest-answer.js';

export default ({ holdfast, redis, work, record }) => ({
  /** `cleanUp` is the plan of what the answer still does after it has ended or was stopped. */
  message: (text, plan, cleanUp) =>
    answerLatest(holdfast, redis, 'chat', async (signal, fencingToken) => {
      record('token', { fencingToken });
      await work(text, plan, signal).finally(() => cleanUp && work(`${text}: clean-up`, cleanUp));
    }),
});
