/** Times the first lock of a new process, from inside, since Node's own start varies by more than that. */
import { connect } from '../clients.ts';
import { TTL_MS } from '../libraries/contender.ts';
import { contenderOf } from '../libraries/index.ts';
import { serve } from '../serve.ts';

export interface Job {
  readonly contender: string;
  readonly port: number;
}

export type ColdStart = Record<'importMs' | 'coldMs', number>;

serve(async ({ contender, port }: Job): Promise<ColdStart> => {
  const client = await connect('ioredis6', port);
  const startedAt = performance.now();
  const lock = await contenderOf(contender).lock?.(client, { ttlMs: TTL_MS });
  if (lock === undefined) throw new Error(`${contender} has no lock`);
  const importMs = performance.now() - startedAt;
  const release = await lock.acquire('first');
  await release();
  return { importMs, coldMs: performance.now() - startedAt };
});
