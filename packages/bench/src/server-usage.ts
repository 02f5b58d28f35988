/** Command time, CPU time and traffic, from the server's INFO. */
import type { RedisProcess } from '@holdfast/testkit';

export interface ServerUsage {
  readonly cpuUs: number;
  /** In and out. */
  readonly bytes: number;
}

/**
 * Totals of all these servers since they started.
 * @param section `cpu` leaves out the bytes, and costs the server less
 */
export async function serverUsage(
  servers: readonly RedisProcess[],
  section: 'default' | 'cpu' = 'default',
): Promise<ServerUsage> {
  const infos = await Promise.all(
    servers.map(async (server) => String(await server.command('INFO', section))),
  );
  const sum = (...names: string[]) =>
    infos.reduce((all, info) => all + names.reduce((of, name) => of + field(info, name), 0), 0);
  return {
    cpuUs: sum('used_cpu_user', 'used_cpu_sys') * 1e6,
    bytes: sum('total_net_input_bytes', 'total_net_output_bytes'),
  };
}

export const usageBetween = (from: ServerUsage, to: ServerUsage): ServerUsage => ({
  cpuUs: to.cpuUs - from.cpuUs,
  bytes: to.bytes - from.bytes,
});

function field(info: string, name: string): number {
  return Number(new RegExp(`^${name}:([\\d.]+)`, 'm').exec(info)?.[1] ?? 0);
}

export const resetStats = (server: RedisProcess) => server.command('CONFIG', 'RESETSTAT');

/**
 * The time of these commands since `resetStats`, in µs. @param shares how much of each command's time to
 * count
 */
export async function commandUs(
  server: RedisProcess,
  shares: Readonly<Record<string, number>> = { evalsha: 1 },
): Promise<number> {
  const info = String(await server.command('INFO', 'commandstats'));
  const usOf = (name: string) =>
    Number(new RegExp(`cmdstat_${name}:calls=\\d+,usec=(\\d+)`).exec(info)?.[1] ?? 0);
  return Object.entries(shares).reduce((sum, [name, share]) => sum + usOf(name) * share, 0);
}
