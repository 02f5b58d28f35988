/** The git server from which the package managers install. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { test } from 'vitest';
import { freePort, temporaryFolder } from '../../../testkit/src/index.ts';
import { execute, serveRepository } from './support.ts';

test('starts on a port that an earlier server has left in TIME_WAIT', async ({ expect, onTestFinished }) => {
  const port = await freePort();
  // The side that closes first keeps the connection in TIME_WAIT.
  const earlier = createServer((socket) => socket.end()).listen(port, '127.0.0.1');
  await once(earlier, 'listening');
  await once(connect(port, '127.0.0.1'), 'close');
  await once(earlier.close(), 'close');

  const folder = temporaryFolder();
  const git = await serveRepository(folder, port);
  onTestFinished(() => git.stop());
  expect(await execute(folder, ['git', 'ls-remote', git.url])).toContain('refs/heads/fix');
});
