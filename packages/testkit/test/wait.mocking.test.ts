import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { aborted, closedPort, eventually, freePort } from '../src/wait.ts';

describe('eventually', () => {
  test('resolves with the first truthy value', async () => {
    let attempts = 0;
    expect(await eventually(() => ++attempts >= 3 && `look ${attempts}`)).toBe('look 3');
  });

  test('reports the last value or error on timeout', async () => {
    await expect(eventually(() => 0, { withinMs: 30, what: 'a positive count' })).rejects.toThrow(
      'timed out after 30 ms waiting for: a positive count; on the last attempt, it returned: 0',
    );
    const cause = new Error('not there');
    const fails = eventually(() => Promise.reject(cause), { withinMs: 30 });
    await expect(fails).rejects.toMatchObject({ cause });
  });
});

test('free ports can be listened on and are all different', async () => {
  const ports = await Promise.all(Array.from({ length: 20 }, freePort));
  expect(new Set(ports).size).toBe(20);
  const server = createServer().listen(ports[0], '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  server.close();
});

test('a port that is not in use, as during a restart, is not a free port for another worker', async () => {
  onTestFinished(() => void vi.unstubAllEnvs().restoreAllMocks());
  // Fresh copies of the module stand for the workers, which draw the same random number.
  const drawn = Math.random();
  const ports = new Set<number>();
  for (const id of ['1', '2', '3', '4']) {
    vi.resetModules().stubEnv('VITEST_POOL_ID', id);
    const worker = await import('../src/wait.ts');
    vi.spyOn(Math, 'random').mockReturnValueOnce(drawn);
    ports.add(await worker.freePort());
  }
  expect(ports.size).toBe(4);
});

test('a closed port refuses connections', async () => {
  const port = await closedPort();
  const [error] = await once(connect(port, '127.0.0.1'), 'error');
  expect(error).toMatchObject({ code: 'ECONNREFUSED', port });
});

test('a closed port is never a free port for another process', async () => {
  // A fresh copy of the module stands for the other process, which draws the same random number.
  vi.resetModules();
  const other = await import('../src/wait.ts');
  const drawn = Math.random();
  const random = vi.spyOn(Math, 'random').mockReturnValueOnce(drawn);
  onTestFinished(() => random.mockRestore());
  const closed = await closedPort();
  random.mockReturnValueOnce(drawn);
  expect(await other.freePort()).not.toBe(closed);
});

test('aborted resolves for both a future and a past abort', async () => {
  const early = AbortSignal.abort();
  await aborted(early);
  const controller = new AbortController();
  const seen = aborted(controller.signal);
  controller.abort();
  await seen;
});

test('concurrent calls that draw the same port do not both get it', async () => {
  // The second call starts at each step of the first one's probes in turn.
  for (let ticks = 0; ticks < 10; ticks++) {
    const drawn = Math.random();
    const draw = () => {
      using _ = vi.spyOn(Math, 'random').mockReturnValueOnce(drawn);
      return freePort();
    };
    const first = draw();
    for (let i = 0; i < ticks; i++) await new Promise((resolve) => process.nextTick(resolve));
    const [one, other] = await Promise.all([first, draw()]);
    expect(one).not.toBe(other);
  }
});
