/** Starts Redis-compatible servers and proxies from the PATH. */
import { spawn } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { dyingWithParent, exitOf, removeFolder, track, trackFolder } from './processes.ts';
import { connectResp } from './resp.ts';
import { onPath } from './server-binary.ts';
import { eventually, freePort } from './wait.ts';

export interface Backend extends AsyncDisposable {
  readonly url: string;
  readonly port: number;
}

export function isInstalled(program: string): boolean {
  if (onPath(program) !== undefined) return true;
  console.warn(`\nNOT RUN: tests with ${program}: it is not installed\n`);
  return false;
}

export function startKvrocks(): Promise<Backend> {
  return launch('kvrocks', ['-c'], (port) => ['bind 127.0.0.1', `port ${port}`, 'dir .', 'workers 2']);
}

/** Balances connections round-robin. */
export function startHaproxy(...servers: Backend[]): Promise<Backend> {
  return launch('haproxy', ['-db', '-f'], (port) => [
    'global',
    '  maxconn 200',
    'listen redis',
    '  mode tcp',
    '  balance roundrobin',
    `  bind 127.0.0.1:${port}`,
    ...servers.map((server, i) => `  server s${i} 127.0.0.1:${server.port}`),
  ]);
}

/** The path of the configuration file is appended to `flags`. */
async function launch(
  program: string,
  flags: string[],
  config: (port: number) => string[],
): Promise<Backend> {
  const port = await freePort();
  const cwd = mkdtempSync(join(tmpdir(), `holdfast-${program}-`));
  trackFolder(cwd);
  const file = join(cwd, 'config');
  writeFileSync(file, `${config(port).join('\n')}\n`);
  const { command, args } = dyingWithParent({ command: program, args: [...flags, file] });
  const child = spawn(command, args, { cwd, stdio: 'ignore' });
  track(child);
  const exited = exitOf(child);
  const ping = async (): Promise<unknown> => {
    const client = await connectResp({ port });
    return client.command('PING').finally(() => client.close());
  };
  await eventually(ping, { what: `a reply from ${program}` });
  return {
    port,
    url: `redis://127.0.0.1:${port}`,
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL');
      await exited;
      removeFolder(cwd);
    },
  };
}
