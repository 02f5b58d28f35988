/** The list of forced releases, which `holdfast show` prints: a stream on the server with the last 1,000, kept for 30 days. */

import type { Client } from '../../clients/client.ts';
import type { ForceReleaseOutcome } from '../../protocol/grant.ts';

export interface Trace {
  /** By the server's clock, in ms since the epoch. */
  readonly atMs: number;
  readonly name: string;
  readonly outcome: string;
  readonly holder: string;
  readonly token: string;
  readonly by: string;
}

const KEPT_MS = String(30 * 86_400_000);
const LOOKED = '200';

export async function leaveTrace(
  client: Client,
  prefix: string,
  told: Pick<Trace, 'name' | 'holder' | 'token' | 'by'> & { readonly outcome: ForceReleaseOutcome },
): Promise<void> {
  const keys = [`${prefix}holdfast:trace`];
  const fields = Object.entries({ event: 'forceReleased', ...told }).flat();
  await client.send({ name: 'XADD', keys, tail: ['MAXLEN', '~', '1000', '*', ...fields] });
  await client.send({ name: 'PEXPIRE', keys, tail: [KEPT_MS] });
}

/** The last ten forced releases of this lock, the latest first. Empty if they cannot be read, so that the page can still show the rest. */
export async function readTrace(client: Client, prefix: string, name: string): Promise<Trace[]> {
  const keys = [`${prefix}holdfast:trace`];
  const tail = ['+', '-', 'COUNT', LOOKED];
  const found = await client.send({ name: 'XREVRANGE', keys, tail }).catch(() => []);
  const entries = Array.isArray(found) ? (found as readonly (readonly [unknown, unknown])[]) : [];
  return entries
    .map(parsed)
    .filter((one) => one.name === name)
    .slice(0, 10);
}

function parsed([id, flat]: readonly [unknown, unknown]): Trace {
  const fields = Array.isArray(flat) ? flat.map(String) : [];
  const of = (name: string) => fields[fields.indexOf(name) + 1] ?? '';
  return {
    atMs: Number(String(id).split('-')[0]),
    name: of('name'),
    outcome: of('outcome'),
    holder: of('holder'),
    token: of('token'),
    by: of('by'),
  };
}
