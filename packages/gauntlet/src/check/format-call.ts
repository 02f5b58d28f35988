import type { Call } from './evidence.ts';

/** Times are in ms, on the clock of the histories. */
export function formatCall({ id, version, permits, from, to }: Call): string {
  const wanted = permits === 1 ? '1 permit' : `${permits} permits`;
  return `\n  ${id} (${version}) asked for ${wanted} from ${from.toFixed(1)} to ${to.toFixed(1)}`;
}
