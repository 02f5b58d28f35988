/** Instances on a Cluster, and what its nodes see of them. */
import type { Cluster } from '../../../../testkit/src/index.ts';
import { Holdfast, type HoldfastOptions } from '../../../src/index.ts';
import { clusters, type Made } from '../../suites/clients.ts';
import { PATIENT } from '../../suites/timeouts.ts';

/** A hash tag for each shard of a Cluster of three. */
export const ON_SHARD = ['{b}', '{c}', '{a}'] as const;

export interface ClusterPeer extends AsyncDisposable {
  readonly holdfast: Holdfast;
  readonly client: object;
  /** Each has its code and its message. */
  readonly warnings: readonly string[];
}

export function peerOn({ client, end }: Made, options: Partial<HoldfastOptions> = {}): ClusterPeer {
  const holdfast = new Holdfast(client, { prefix: false, ...PATIENT, ...options });
  const warnings: string[] = [];
  holdfast.on('warning', ({ code, message }) => warnings.push(`${code}: ${message}`));
  return { holdfast, client, warnings, [Symbol.asyncDispose]: () => holdfast.close().then(end) };
}

export async function openCluster(
  kind: string,
  ports: readonly number[],
  options?: Partial<HoldfastOptions>,
): Promise<ClusterPeer> {
  const make = clusters[kind];
  if (make === undefined) throw new Error(`unknown client ${kind}`);
  return peerOn(await make(ports), options);
}

/** The sum of a number in the INFO of these nodes. */
export async function totalOf(nodes: Cluster['nodes'], field: RegExp): Promise<number> {
  const infos = await Promise.all(nodes.map(({ server }) => server.command('INFO', 'everything')));
  return infos.reduce<number>((sum, info) => sum + Number(field.exec(String(info))?.[1] ?? 0), 0);
}

/** The gate runs the two main clients. */
export const tierOfCluster = (kind: string): { tags?: string[] } =>
  kind.includes(' 6 ') ? {} : { tags: ['nightly'] };
