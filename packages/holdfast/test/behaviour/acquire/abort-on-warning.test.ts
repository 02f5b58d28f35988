import { expect, test, vi } from 'vitest';
import { startServer } from '../../../../testkit/src/index.ts';
import { Poller } from '../../../src/acquire/poller.ts';
import { open } from '../support/instance.ts';

test.for([
  ['a foreign value without an expiry', ['SET', 'job', 'data']],
  ['a server that is out of memory', ['CONFIG', 'SET', 'maxmemory', '1']],
] as const)(
  'an infinite wait does not poll once a listener aborts it on a warning about %s',
  async ([, command]) => {
    await using server = await startServer();
    await using instance = await open(server.port);
    using startPolling = vi.spyOn(Poller.prototype, 'add');
    await server.command(...command);
    const controller = new AbortController();
    instance.holdfast.on('warning', ({ code }) => {
      if (code === 'HOLDFAST_STILL_TRYING') controller.abort(new Error('gave up'));
    });

    const acquiring = instance.holdfast.lock('job').acquire({ waitMs: Infinity, signal: controller.signal });
    await expect(acquiring).rejects.toThrow('gave up');
    expect(startPolling.mock.calls.length).toBe(0);
  },
);
