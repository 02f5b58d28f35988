/**
 * Keeps the dashboard's copy of the parking records (`admin/parked-jobs.ts`). They are strings, which the
 * `Scanner` leaves out, so they need a scan of their own. Its passes are far apart, to add little to the load.
 */
import { escapeGlob } from '../../admin/keyspace.ts';
import { ParkedJobs, parkingRecordKey } from '../../admin/parked-jobs.ts';
import type { Sender } from '../../admin/sender.ts';
import type { KeyRules } from '../../protocol/keys.ts';

const SCAN_COUNT = 1_000;
/** How many times a poll sends SCAN to each node. */
const SCANS_PER_POLL = 20;
/** After a pass, this many polls are left out for each that it has taken. */
const PAUSE_FACTOR = 4;
const MAX_RECORDS = 1_000;

export class ParkingScan {
  jobs: ParkedJobs = new ParkedJobs();
  /** The text of each record that has been found and has not expired, by its key. */
  private readonly records = new Map<string, unknown>();
  /** The cursors of the nodes that the current pass has not finished, by address. */
  private cursors = new Map<string, string>();
  /** How many polls are left out after the current pass. */
  private pause = 0;

  constructor(
    private readonly sender: Sender,
    private readonly rules: KeyRules,
  ) {}

  /** Called in each poll. Never rejects: the next pass makes up for what has failed. */
  async next(nodes: ReadonlyMap<string, Sender>, isReadable: (key: string) => boolean): Promise<void> {
    if (this.cursors.size === 0) {
      if (this.pause > 0) return void this.pause--;
      this.cursors = new Map(nodes.keys().map((address) => [address, '0']));
    }
    this.pause += PAUSE_FACTOR;
    const scans = [...this.cursors].map(([address, cursor]) =>
      this.scan(address, cursor, nodes.get(address)),
    );
    await Promise.allSettled(scans);
    // Until the last poll of a pass, only the new records are read.
    const due = [...this.records].filter(([, text]) => text === undefined || this.cursors.size === 0);
    await Promise.allSettled(due.filter(([key]) => isReadable(key)).map(([key]) => this.read(key)));
    if (due.length > 0) this.jobs = new ParkedJobs(this.records, this.rules.prefix);
  }

  private async scan(address: string, from: string, node: Sender | undefined): Promise<void> {
    const { prefix, clientPrefix } = this.rules;
    const filter = ['MATCH', parkingRecordKey('*', `${escapeGlob(clientPrefix + prefix)}*`)];
    this.cursors.delete(address);
    if (node === undefined) return;
    let cursor = from;
    for (let i = 0; i < SCANS_PER_POLL; i++) {
      const tail = [cursor, ...filter, 'COUNT', String(SCAN_COUNT)];
      const [next, keys] = (await node.send({ name: 'SCAN', keys: [], tail })) as [unknown, unknown[]];
      for (const key of keys.slice(0, MAX_RECORDS - this.records.size))
        this.records.getOrInsert(String(key).slice(clientPrefix.length), undefined);
      cursor = String(next);
      if (cursor === '0') return;
    }
    this.cursors.set(address, cursor);
  }

  private async read(key: string): Promise<void> {
    const text = await this.sender.send({ name: 'GET', keys: [key] });
    if (typeof text === 'string') this.records.set(key, text);
    else this.records.delete(key);
  }
}
