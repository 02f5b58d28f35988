/** What the CLI and the dashboard say about the BullMQ jobs that they cannot count (`parked-jobs.ts`). */

/** How many queues are named. */
const MAX_NAMED = 5;

/** Sentences, each of which fits a narrow terminal unless the names are long. */
export function parkedTexts(queues: readonly string[], about: 'name' | 'list'): string[] {
  const more = queues.length > MAX_NAMED ? ` and ${queues.length - MAX_NAMED} more` : '';
  const names = queues.slice(0, MAX_NAMED).map((queue) => `"${queue}"`);
  const subject = `Jobs of the BullMQ ${queues.length === 1 ? 'queue' : 'queues'} ${names.join(', ')}${more}`;
  return [
    `${subject} may be parked${about === 'name' ? ' for this name' : ', also for idle names'}.`,
    'At most the first few count as waiting. getBacklogs() counts them all.',
  ];
}
