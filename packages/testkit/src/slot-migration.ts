import type { Cluster, ClusterNode } from './cluster.ts';
import { eventually } from './wait.ts';

const BATCH = 100;
const MIGRATE_MS = 5_000;

/** The migration of one slot from one master to another. */
export class SlotMigration {
  readonly #cluster: Cluster;
  readonly slot: number;
  readonly source: ClusterNode;
  readonly target: ClusterNode;

  constructor(cluster: Cluster, slot: number, source: ClusterNode, target: ClusterNode) {
    if (source === target) throw new Error(`slot ${slot} is already on the target node`);
    this.#cluster = cluster;
    this.slot = slot;
    this.source = source;
    this.target = target;
  }

  /** Begins with the target, since the source redirects clients to it as soon as the source is migrating. */
  async begin(): Promise<void> {
    await this.target.server.command('CLUSTER', 'SETSLOT', this.slot, 'IMPORTING', this.source.id);
    await this.source.server.command('CLUSTER', 'SETSLOT', this.slot, 'MIGRATING', this.target.id);
  }

  /** Moves the slot's current keys, and resolves with their number. May be called again. */
  async moveKeys(): Promise<number> {
    let moved = 0;
    for (;;) {
      const keys = await this.source.server.command('CLUSTER', 'GETKEYSINSLOT', this.slot, BATCH);
      if (!Array.isArray(keys) || keys.length === 0) return moved;
      await this.#migrate(keys.map(String));
      moved += keys.length;
    }
  }

  async #migrate(keys: string[]): Promise<void> {
    const { port, options } = this.target.server;
    const auth = options.password === undefined ? [] : ['AUTH', options.password];
    const target = ['127.0.0.1', port, '', 0, MIGRATE_MS, ...auth];
    await this.source.server.command('MIGRATE', ...target, 'KEYS', ...keys);
  }

  /** Assigns the slot to the target. Resolves when every running node knows that. */
  async finish(): Promise<void> {
    for (const { server } of [this.target, this.source])
      await server.command('CLUSTER', 'SETSLOT', this.slot, 'NODE', this.target.id);
    const what = `every node knows where slot ${this.slot} is`;
    await eventually(() => this.#isKnown(), { withinMs: 10_000, what });
  }

  async #isKnown(): Promise<boolean> {
    const running = this.#cluster.nodes.filter(({ server }) => server.running);
    const owners = await Promise.all(running.map((node) => this.#cluster.nodeForSlot(this.slot, node)));
    return owners.every((owner) => owner === this.target);
  }
}
