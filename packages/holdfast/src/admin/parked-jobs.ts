/**
 * Tells the tools for which names BullMQ jobs may be parked. Such jobs are in their queue's Redis, and only the
 * first few have a caller that waits for them, so the tools cannot count them.
 *
 * Each process that parks jobs writes a *parking record* (`integrations/bullmq/parking-recorder.ts`). It lists
 * the queues and names for which it has done so within the last two hours. It has no numbers, since any process
 * may start a job that another has parked.
 */
import { Templates } from '../hold-times/templates.ts';
import { processKey } from '../protocol/keys.ts';

/** The format number of a parking record. Readers ignore a record with another number. */
const FORMAT = 1;
/** A record with more characters than this is ignored. */
const MAX_LENGTH = 200_000;

/** The id under which a parking record is stored like a process info. */
export function parkingRecordId(clientId: string): string {
  return `${clientId}:parked`;
}

export function parkingRecordKey(clientId: string, prefix: string): string {
  return processKey(parkingRecordId(clientId), prefix);
}

export function isParkingRecordKey(key: string): boolean {
  return key.endsWith(parkingRecordId('')) && key.includes(processKey('', ''));
}

/** @param queues the names or groups of names, by the name of their queue */
export function parkingRecordOf(queues: ReadonlyMap<string, readonly string[]>): string {
  return JSON.stringify({ format: FORMAT, queues: [...queues] });
}

/**
 * What stands for a name in a record that has too many, such as `tenant:*` for `tenant:42`. It depends on
 * nothing but the name, so that the tools get the same.
 */
export function groupOf(name: string): string {
  return new Templates().of(name);
}

/** The content of the parking records that a tool has read. Its methods take names as the tool shows them. */
export class ParkedJobs {
  /** The client ids of the processes that have written the records. Some may have exited. */
  readonly workers: string[] = [];
  /** The queues of each name, by what the processes put in front of their names beyond the tool's prefix. */
  private readonly byPrefix = new Map<string, Map<string, Set<string>>>();

  /** @param records the text of each record, by its key */
  constructor(records: ReadonlyMap<string, unknown> = new Map(), prefix = '') {
    for (const [key, text] of records) {
      const more = key.slice(prefix.length, key.lastIndexOf(processKey('', '')));
      const queuesByName = this.byPrefix.getOrInsert(more, new Map());
      this.workers.push(key.split(':').at(-2) ?? '');
      for (const [queue, name] of pairsIn(text)) queuesByName.getOrInsert(name, new Set()).add(queue);
    }
  }

  /** The queues that may have parked jobs for this name; `undefined` if none is known. */
  queuesOf(name: string): string[] | undefined {
    const queues = [...this.byPrefix].flatMap(([prefix, queuesByName]) => {
      const own = name.slice(prefix.length);
      const entries = name.startsWith(prefix) ? [own, groupOf(own)] : [];
      return entries.flatMap((entry) => [...(queuesByName.get(entry) ?? [])]);
    });
    return distinct(queues);
  }

  /** The same for all names that start with this text. */
  queuesUnder(start = ''): string[] | undefined {
    const queues = [...this.byPrefix].flatMap(([prefix, queuesByName]) =>
      [...queuesByName].flatMap(([entry, own]) => (mayStartWith(prefix + entry, start) ? [...own] : [])),
    );
    return distinct(queues);
  }
}

function mayStartWith(nameOrGroup: string, start: string): boolean {
  const idAt = nameOrGroup.indexOf('*');
  return nameOrGroup.startsWith(start) || (idAt >= 0 && start.startsWith(nameOrGroup.slice(0, idAt)));
}

function distinct(queues: readonly string[]): string[] | undefined {
  return queues.length === 0 ? undefined : [...new Set(queues)].sort();
}

/** Other processes write the records, so one of another form counts as empty. */
function pairsIn(text: unknown): [queue: string, name: string][] {
  if (typeof text !== 'string' || text.length > MAX_LENGTH) return [];
  try {
    const { format, queues } = JSON.parse(text) as { format: unknown; queues: [unknown, unknown[]][] };
    if (format !== FORMAT) return [];
    return queues.flatMap(([queue, names]) => names.map((name): [string, string] => [`${queue}`, `${name}`]));
  } catch {
    return [];
  }
}
