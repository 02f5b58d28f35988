/** Helpers for the tests of where a client's subscriber connection goes. */
import { onTestFinished } from 'vitest';
import { recogniseClient } from '../../src/clients/index.ts';
import { recorder } from './kinds.ts';

async function open(client: object, failing: (channel: string, reason: Error) => void) {
  const adapter = recogniseClient(client);
  const subscriber = await adapter.openSubscriber({ ...recorder().events, failing });
  onTestFinished(async () => {
    await subscriber.close();
    if (adapter !== client) adapter.detach();
  });
  return subscriber;
}

/** Subscribes through a client or adapter until `close` is called or the test ends. */
export async function subscribe(client: object, channel: string = crypto.randomUUID()) {
  const subscriber = await open(client, () => {});
  await subscriber.subscribe(channel);
  return { channel, close: () => subscriber.close() };
}

/** Resolves with the reason why subscribing fails, or with `'subscribed'`. */
export async function failureOf(client: object): Promise<string> {
  const { promise, resolve } = Promise.withResolvers<string>();
  const subscriber = await open(client, (_, reason) => resolve(reason.message));
  subscriber.subscribe('café').then(
    () => resolve('subscribed'),
    (error: Error) => resolve(error.message),
  );
  return promise;
}
