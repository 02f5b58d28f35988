/** The instances of one scenario, and everything that the network or an operator does to them. */
import type { Holdfast } from '../../src/index.ts';
import { type Deployment, type Link, LONG_TIMEOUT_MS } from './deployment.ts';
import { History } from './history.ts';
import { type Disturbance, INSTANCES, type Scenario, type Setup } from './scenario.ts';
import { now, sleep } from './time.ts';

interface Member {
  readonly holdfast: Holdfast;
  readonly link: Link;
  /** The limit that its code passes since a deployment. */
  limit?: number;
}

let worlds = 0;

export class World<S extends Setup = Scenario> {
  readonly prefix: string;
  readonly history: History<S>;
  readonly #members: Member[];
  readonly #operator: Holdfast;
  readonly #tasks: Promise<unknown>[] = [];

  static async create<S extends Setup>(deployment: Deployment, scenario: S): Promise<World<S>> {
    const links = await Promise.all(Array.from({ length: INSTANCES }, () => deployment.openLink()));
    return new World(deployment, scenario, links);
  }

  private constructor(
    readonly deployment: Deployment,
    readonly scenario: S,
    links: readonly Link[],
  ) {
    const prefix = scenario.inOneSlot ? `{w${worlds++}}` : `w${worlds++}`;
    this.prefix = prefix;
    const { commandTimeoutMs, withTurns } = scenario;
    this.history = new History(scenario, deployment.topology);
    this.#operator = deployment.instance(deployment.direct, { prefix, commandTimeoutMs: LONG_TIMEOUT_MS });
    this.#members = links.map((link, i) => ({
      link,
      holdfast: deployment.instance(link.clients, { prefix, commandTimeoutMs, localTurns: i < withTurns }),
    }));
    for (const { holdfast } of this.#members) holdfast.on('warning', ({ code }) => this.history.log(code));
  }

  member(instance: number): Member {
    return this.#members[instance] as Member;
  }

  /** Has the instance wait in the queue of a lock that no scenario uses, until it has got the reply. */
  async queueOnce(instance: number): Promise<void> {
    const { holdfast, link } = this.member(instance);
    const lease = await this.#operator.lock('earlier').acquire();
    const served = holdfast.lock('earlier').use(() => {}, { waitMs: LONG_TIMEOUT_MS });
    while ((await this.#operator.inspect('earlier')).queueLength === 0)
      await Promise.race([served, sleep(10)]);
    await link.roundTrip();
    await Promise.all([lease.release(), served]);
  }

  /** Runs a task in the background. `finish` waits for it and throws its error. */
  spawn(task: Promise<unknown>): void {
    task.catch(() => {});
    this.#tasks.push(task);
  }

  async disturb(instance: number, disturbance: Disturbance): Promise<void> {
    const { history } = this;
    const { link } = this.member(instance);
    if ('ms' in disturbance && !link.canFail) return;
    history.log(`i${instance} ${JSON.stringify(disturbance)}`);
    switch (disturbance.do) {
      case 'close':
        return this.close(instance, disturbance.drainMs);
      case 'flushScripts':
        return this.deployment.flushScripts();
      case 'forceRelease':
        return this.#forceRelease();
      case 'deploy':
        if (this.scenario.kind !== 'semaphore') return;
        history.limits.push(disturbance.limit);
        this.member(instance).limit = disturbance.limit;
        return;
      case 'setLimit':
        if (this.scenario.kind !== 'semaphore') return;
        history.limits.push(disturbance.limit);
        return this.#override(disturbance.limit);
      case 'removeLimit':
        return this.#override(undefined);
      default: {
        const from = now();
        await link.fail(disturbance);
        history.faults.push({ from, to: now(), kind: disturbance.do });
      }
    }
  }

  /** Waits for all tasks, including those that they spawn. */
  async idle(): Promise<void> {
    for (const task of this.#tasks) await task;
  }

  /** Waits for all tasks, closes the instances, and records what is left on the servers. */
  async finish(): Promise<void> {
    const { history, deployment } = this;
    await this.idle();
    await Promise.all(this.#members.map((_, instance) => this.close(instance, 0)));
    for (const name of ['main', 'side'])
      if ((await this.#tokensOf(name)).length > 0) history.leftTaken.push(name);
    for (const guard of history.guards) guard.applied = Number(await deployment.direct[0]?.getdel(guard.key));
    history.persistentKeys = await deployment.sweep(this.prefix);
    history.to = now();
    history.stalls = deployment.meter.since(history.from);
    await this.#operator.close();
    for (const { link } of this.#members) deployment.recycle(link);
  }

  /** Like a program that shuts down, it disconnects as soon as `close()` has resolved. */
  async close(instance: number, drainMs: number): Promise<void> {
    if (this.history.closes.some((close) => close.instance === instance)) return;
    const { holdfast, link } = this.member(instance);
    const close = { instance, drainMs, from: now(), to: Infinity };
    this.history.closes.push(close);
    await holdfast.close({ drainMs });
    close.to = now();
    link.disconnect();
    this.history.log(`i${instance} closed`);
  }

  async #override(limit: number | undefined): Promise<void> {
    const semaphore = this.#operator.semaphore('main');
    const override = { limit, from: now(), to: Infinity };
    this.history.overrides.push(override);
    await (limit === undefined ? semaphore.removeLimit() : semaphore.setLimit(limit));
    override.to = now();
  }

  async #forceRelease(): Promise<void> {
    const [token] = await this.#tokensOf('main');
    if (token === undefined) return;
    const from = now();
    const outcome = await this.#operator[this.scenario.kind]('main').forceRelease(token);
    this.history.evictions.push({ token, from, to: now(), released: outcome === 'released' });
    this.history.log(`forceRelease ${token}: ${outcome}`);
  }

  async #tokensOf(name: string): Promise<(number | undefined)[]> {
    const kind: Setup['kind'] = name === 'main' ? this.scenario.kind : 'lock';
    if (kind === 'lock') {
      const { state, fencingToken } = await this.#operator.inspect(name);
      return state === 'held' ? [fencingToken] : [];
    }
    const { leases, cooling } = await this.#operator[kind](name).inspect();
    return [...leases, ...cooling].map(({ fencingToken }) => fencingToken);
  }
}
