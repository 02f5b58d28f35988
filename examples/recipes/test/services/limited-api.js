import { callApi } from '../../src/limited-api.js';

export default ({ holdfast, redis, stopping }) => ({
  async request(url, account) {
    const send = (signal) =>
      fetch(url, { signal, headers: { account, sent: String(process.hrtime.bigint()) } });
    const { status, body } = await callApi(holdfast, redis, account, send, stopping);
    return `${status} ${body}`;
  },
});
