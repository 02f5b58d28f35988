import { expect, test } from 'vitest';
import { prepareSlowRestart } from '../src/slow-restart.ts';
import { startServer } from '../src/start-server.ts';
import { eventually } from '../src/wait.ts';

const LOAD_MS = 2_000;

test('a slow restart refuses commands for the given time, and restores the snapshot', {
  tags: ['extended'],
}, async () => {
  await using server = await startServer();
  await server.command('SET', 'saved', 'x');
  const restart = await prepareSlowRestart(server, LOAD_MS);
  await server.command('SET', 'unsaved', 'x');
  const from = performance.now();
  await Promise.all([
    restart(),
    eventually(async () => (await server.command('PING').catch(({ code }) => code)) === 'LOADING'),
  ]);
  expect(performance.now() - from).toBeGreaterThanOrEqual(LOAD_MS);
  expect(await server.command('MGET', 'saved', 'unsaved')).toEqual(['x', null]);
});
