/** A real twemproxy (Debian: nutcracker) in front of one or more servers. */
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { dyingWithParent, exitOf, removeFolder, track, trackFolder } from './processes.ts';
import { connectResp } from './resp.ts';
import { eventually, freePort } from './wait.ts';

export interface Twemproxy extends AsyncDisposable {
  readonly port: number;
  shutdown(): Promise<void>;
}

const findBinary = (): string | undefined =>
  ['nutcracker', '/usr/sbin/nutcracker'].find((path) => spawnSync(path, ['-V']).error === undefined);

export const hasTwemproxy = (): boolean => findBinary() !== undefined;

/** By default, twemproxy ignores hash tags. */
export async function startTwemproxy(
  servers: readonly { readonly port: number }[],
  { hashTags = false } = {},
): Promise<Twemproxy> {
  const [port, statsPort] = [await freePort(), await freePort()];
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-twemproxy-'));
  trackFolder(folder);
  const config = join(folder, 'pool.yml');
  const shards = servers.map((server, i) => `   - 127.0.0.1:${server.port}:1 shard${i}\n`).join('');
  const tags = hashTags ? '  hash_tag: "{}"\n' : '';
  writeFileSync(config, `pool:\n  listen: 127.0.0.1:${port}\n  redis: true\n${tags}  servers:\n${shards}`);
  // Only root can write to Debian's default paths.
  const files = ['-o', join(folder, 'log'), '-p', join(folder, 'pid')];
  const { command, args } = dyingWithParent({
    command: findBinary() ?? 'nutcracker',
    args: ['-a', '127.0.0.1', '-s', String(statsPort), '-c', config, ...files],
  });
  const child = spawn(command, args, { stdio: 'ignore' });
  track(child);
  const exited = exitOf(child);
  const isListening = async () => {
    (await connectResp({ port })).close();
    return true;
  };
  await eventually(isListening, { what: 'twemproxy is listening' });
  const shutdown = async () => {
    child.kill('SIGKILL');
    await exited;
    removeFolder(folder);
  };
  return { port, shutdown, [Symbol.asyncDispose]: shutdown };
}
