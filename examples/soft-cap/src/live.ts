/* The live status block. */
import { paint } from '@holdfast/example-common';
import type { Monitor } from './monitor.ts';
import { bar, type Timeline } from './timeline.ts';

export function block({ latest }: Timeline, monitor: Monitor): string[] {
  if (!latest) return ['  The workers are starting.', '', ''];
  const { limit = 0, held, free, waiting } = latest;
  return [
    `  limit ${paint('bold', String(limit).padStart(2))}   held ${held}   free ${free}   waiting ${waiting}`,
    `  queries running   ${bar(monitor.count, limit)}`,
    paint('dim', `  queries so far    ${monitor.total}`),
  ];
}
