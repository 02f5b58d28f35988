import { accessToken, sendWithToken } from '../../src/token-refresh.js';

export default ({ holdfast, redis, work, replica }) => ({
  token: (plan) =>
    accessToken(holdfast, redis, async (signal) => {
      await work('refresh', plan, signal);
      return `token of ${replica}`;
    }),
  request: async (url) => {
    const refresh = async (signal) => (await fetch(`${url}/token`, { method: 'POST', signal })).text();
    const send = (token) => fetch(`${url}/contacts`, { headers: { authorization: token } });
    const response = await sendWithToken(holdfast, redis, refresh, send);
    return `${response.status} ${await response.text()}`;
  },
});
