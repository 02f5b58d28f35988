/** An instance whose commands a test can observe, hold back and replay. */
import { Redis } from 'ioredis';
import { type Command, fromIoredis, type HoldfastOptions } from '../../../src/index.ts';
import { instanceOf } from './instance.ts';

export function intercepted(port: number, options?: Partial<HoldfastOptions>) {
  const redis = new Redis({ host: '127.0.0.1', port }).on('error', () => {});
  const real = fromIoredis(redis);
  const wire = {
    sent: [] as Command[],
    /** Replace this to interfere. */
    forward: real.send,
    /** Sends a command straight to the server. */
    deliver: real.send,
    /** Holds all commands back until the returned function is called. */
    pause(): () => void {
      let resume = () => {};
      const resumed = new Promise<void>((resolve) => {
        resume = resolve;
      });
      wire.forward = (command) => resumed.then(() => real.send(command));
      return resume;
    },
  };
  const send = (command: Command) => {
    wire.sent.push(command);
    return wire.forward(command);
  };
  const sendPair = (...pair: Command[]) => pair.map(send);
  const client = Object.create(real, { send: { value: send }, sendPair: { value: sendPair } });
  return { ...instanceOf({ client, end: () => redis.disconnect() }, options), wire };
}
