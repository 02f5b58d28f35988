/** Gets a server that no Debian suite has from conda-forge, into a private folder. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { SERVERS } from './debian-suite.ts';
import { oneAtATime } from './file-lock.ts';
import { onPath, type Tried, tryServer } from './server-binary.ts';

const INSTALL_TIMEOUT_MS = 180_000;

/**
 * Does not reject: without `micromamba`, or after a failure, the result says why.
 * @param version such as `6.2`, or `newest` for the newest at the time of the download
 */
export async function condaServer(kind: string, version: string): Promise<Tried> {
  const home = join(SERVERS, `conda-${kind}-${version}-${process.arch}`);
  const spec = version === 'newest' ? `${kind}-server` : `${kind}-server=${version}`;
  const marker = join(home, 'finished');
  if (!existsSync(marker) && !onPath('micromamba')) return { why: 'micromamba is not installed' };
  try {
    mkdirSync(SERVERS, { recursive: true });
    await oneAtATime(`${home}.lock`, INSTALL_TIMEOUT_MS, async () => {
      if (existsSync(marker)) return;
      rmSync(home, { recursive: true, force: true });
      const args = ['create', '-qy', '-p', home, '--override-channels', '-c', 'conda-forge'];
      await promisify(execFile)('micromamba', [...args, spec], {
        timeout: INSTALL_TIMEOUT_MS,
      });
      writeFileSync(marker, '');
    });
  } catch (error) {
    return { why: `getting ${spec} from conda-forge failed: ${(error as Error).message.trim()}` };
  }
  return await tryServer({ command: join(home, `bin/${kind}-server`) });
}
