/** The worker's side of a `Pool`. */
import { unhandled } from './bounded.ts';
import { messageOf } from './libraries/contender.ts';

export const assignment = <T>(): T => JSON.parse(process.env.ASSIGNMENT ?? '{}') as T;

export function serve<Job, Reply>(run: (job: Job) => Promise<Reply>): void {
  process.once('disconnect', () => process.exit());
  process.on('message', (job: Job) => {
    run(job).then(
      (reply) => process.send?.({ reply, unhandled: unhandled.splice(0) }),
      (error: unknown) => process.send?.({ error: messageOf(error) }),
    );
  });
  process.send?.('ready');
}
