import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { FileStore } from '@tus/file-store';
import { Server } from '@tus/server';
import { shutDownGracefully } from 'holdfast/shutdown';
import { tusLocker } from '../../src/on-demand/tus-locker.js';

export default async ({ holdfast, stopping, record, replica }) => {
  let writes = 0;
  /** Records each write as a run, so that the journal shows an overlap. */
  class RecordingStore extends FileStore {
    async write(...args) {
      const run = { job: 'write', run: `${replica}-${++writes}` };
      record('start', run);
      return await super.write(...args).finally(() => record('end', { ...run, outcome: 'done' }));
    }
  }
  const datastore = new RecordingStore({
    directory: fileURLToPath(new URL('../../uploads', import.meta.url)),
  });
  const tus = new Server({ path: '/files', datastore, locker: tusLocker(holdfast, stopping) });
  const server = tus.listen(0, '127.0.0.1');
  await once(server, 'listening');
  shutDownGracefully(holdfast, { server });
  return { url: () => `http://127.0.0.1:${server.address().port}/files` };
};
