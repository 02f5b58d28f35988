/** A real process with leases or waiters, which a test kills. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';

const LIBRARY = new URL('../../../bundle/index.js', import.meta.url).href;

/**
 * @param client an expression that creates the client, from `Redis` and `Cluster` of ioredis
 * @param calls statements that use `holdfast`
 */
export function startDoomed(client: string, calls: string): AsyncDisposable & { kill(): Promise<void> } {
  const program = `
    import { Cluster, Redis } from 'ioredis';
    import { Holdfast } from '${LIBRARY}';
    const holdfast = new Holdfast(${client}, { prefix: 'lock', label: 'doomed', waitMs: 600_000, commandTimeoutMs: 60_000 });
    ${calls}`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
    cwd: import.meta.dirname,
    stdio: 'ignore',
  });
  const exited = once(child, 'exit');
  const kill = async () => {
    child.kill('SIGKILL');
    await exited;
  };
  return { kill, [Symbol.asyncDispose]: kill };
}
