import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { claim, leave } from '../../src/edit-lock.js';
import { holdFor } from '../../src/user-lock.js';

export default ({ holdfast: direct }) => {
  let holdfast = direct;
  return {
    claim: (...args) => claim(holdfast, 'doc', ...args),
    leave: (user) => leave(holdfast, 'doc', user),
    holdFor: (user) => holdFor(holdfast.lock('doc'), user),

    /** From now on, it reaches Redis through the test's proxy. */
    async connect(port) {
      const client = new Redis(port, '127.0.0.1').on('error', () => {});
      holdfast = new Holdfast(client, { prefix: 'lock' }).on('warning', () => {});
      await client.ping();
    },
  };
};
