import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { expect, test } from 'vitest';
import { eventually, startProxy, startServer } from '../../../testkit/src/index.ts';
import { GlideLink } from '../../src/clients/glide/glide-link.ts';
import { type IoredisConnection, openIoredisLink } from '../../src/clients/ioredis/ioredis-link.ts';
import type { LinkEvents } from '../../src/clients/link.ts';
import { oneShot, openNodeRedisLink } from '../../src/clients/node-redis/node-redis-link.ts';
import { Subscriptions } from '../../src/clients/subscriptions.ts';
import { glide } from '../suites/glide.ts';
import { recorder } from './kinds.ts';

const LINKS = {
  ioredis(port: number) {
    const open = openIoredisLink(
      (override): IoredisConnection => new Redis({ host: '127.0.0.1', port, ...override }),
    );
    return (_: unknown, events: LinkEvents) => open(events);
  },
  'node-redis'(port: number) {
    const open = openNodeRedisLink(() => oneShot(createClient({ socket: { host: '127.0.0.1', port } })));
    return (_: unknown, events: LinkEvents) => open(events);
  },
};

if (glide) Object.assign(LINKS, { GLIDE: viaGlide(glide) });

function viaGlide({ GlideClient }: NonNullable<typeof glide>) {
  return (port: number) => {
    const template = { constructor: GlideClient, config: { addresses: [{ host: '127.0.0.1', port }] } };
    return (_: unknown, events: LinkEvents) => new GlideLink({ ...template, close() {} }, false, events);
  };
}

for (const [name, openTo] of Object.entries(LINKS))
  test(`${name}: a connection that fell silent is replaced`, async () => {
    await using server = await startServer();
    await using proxy = await startProxy(server);
    const { log, events } = recorder();
    const pulse = { pingEveryMs: 100, timeoutMs: 1_000 };
    const subscriber = new Subscriptions({ open: openTo(proxy.port), pulse }, events);
    await subscriber.subscribe('c');
    // Successful pings keep the connection open beyond the ping timeout.
    for (let pings = 0; pings <= pulse.timeoutMs / pulse.pingEveryMs; pings++) {
      const { downBytes } = proxy.stats;
      await eventually(() => proxy.stats.downBytes > downBytes, { what: 'a ping is answered' });
    }
    expect(log.resubscribed).toBe(0);
    const { accepted } = proxy.stats;
    proxy.silence('both', 'drop');
    const late = subscriber.subscribe('late');
    await eventually(() => proxy.stats.accepted > accepted, { what: 'a new connection is tried' });
    proxy.heal();
    await late;
    await eventually(() => log.resubscribed > 0);
    await server.command('PUBLISH', 'c', 'x');
    await eventually(() => log.messages.length > 0);
    expect(log.messages).toEqual(['c x']);
    await subscriber.close();
  });

if (!glide) test.skip('NOT RUN: GLIDE does not load here', () => {});
