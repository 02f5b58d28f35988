/** A simulated connection from one process to the model server, with delays, losses and refusals. */
import type { Client, Command, Subscriber, SubscriberEvents } from '../../src/index.ts';
import { scripts } from '../../src/lua/generated-all.ts';
import { tallied } from '../../src/store/redis/node-tally.ts';
import type { ModelServer, Reply } from './server/model-server.ts';
import type { Owner, VirtualTime } from './virtual-time.ts';

export interface Network {
  readonly time: VirtualTime;
  readonly server: ModelServer;
  readonly random: () => number;
  /** The one-way delay of each packet. By default it is short, with rare long ones. */
  readonly delayMs?: () => number;
  /** Runs or refuses a command when the server has time for it. By default, commands take no time. */
  readonly serve?: (run: (refusal?: Error) => void, command: Command) => void;
  /**
   * For how long the next request is held up on its way, so that later ones overtake it; 0 if it is not. In a
   * pool, its reply follows. Otherwise its connection breaks, and the next one overtakes it.
   */
  readonly holdUpMs?: () => number;
  /** For debugging a single run. */
  readonly log: (text: () => string) => void;
}

/**
 * Delivers in order in both directions, unless it stands for a pool, where each request in flight has its own
 * connection. Data in flight at a disconnect may or may not arrive.
 */
class Line {
  private epoch = 0;
  private up = 0;
  private down = 0;
  private silentUntil = 0;
  private repliesFrom = 0;

  constructor(
    private readonly network: Network,
    private readonly owner: Owner,
    private readonly isPool = false,
  ) {}

  toServer(run: () => void): void {
    const { time, random } = this.network;
    const { epoch } = this;
    const at = Math.max(time.now + this.delay(), this.silentUntil);
    this.up = Math.max(this.up, at);
    time.at(this.isPool ? at : this.up, 'arrival', undefined, () => {
      // The last bytes may still have been sent.
      if (epoch === this.epoch || random() < 0.5) run();
    });
  }

  toClient(run: () => void): void {
    const { time } = this.network;
    const { epoch } = this;
    const at = Math.max(time.now + this.delay(), this.silentUntil);
    this.down = Math.max(this.isPool ? 0 : this.down, this.repliesFrom, at);
    time.at(this.down, 'arrival', this.owner, () => epoch === this.epoch && run());
  }

  delayReplies(ms: number): void {
    this.repliesFrom = Math.max(this.repliesFrom, this.network.time.now + ms);
  }

  silence(ms: number): void {
    this.silentUntil = this.network.time.now + ms;
  }

  /** `after` runs on reconnect. */
  cut(after: () => void, forMs = this.network.random() * 100): void {
    const { time } = this.network;
    this.epoch++;
    this.silentUntil = 0;
    this.repliesFrom = 0;
    this.down = time.now;
    time.at(Math.max(this.up, time.now) + 1 + forMs, 'arrival', this.owner, after);
  }

  private delay(): number {
    const { random, delayMs } = this.network;
    if (delayMs !== undefined) return delayMs();
    return random() < 0.02 ? random() * 40 : 0.05 + random() * 0.3;
  }
}

interface Sent {
  readonly command: Command;
  readonly resolve: (reply: unknown) => void;
  readonly reject: (error: unknown) => void;
}

export class Connection implements Client {
  readonly kind = 'simulated';
  readonly keyPrefix = '';
  readonly cluster = false;
  readonly state = 'usable';
  /** Set for a client that does not show its reconnects, so that `drops` stays 0. */
  hidesDrops = false;
  drops = 0;
  reconnects = 0;
  /** In a pool, returns after how many ms a call of this script arrives, and when each further copy of it does. */
  arrivalsOf: ((script: string | undefined) => readonly number[] | undefined) | undefined;
  readonly subscribers: SubscriberConnection[] = [];
  private deafUntil = 0;
  private readonly line: Line;
  private readonly unanswered = new Set<Sent>();
  private isUp = true;
  private dropping: 'commands' | 'replies' | undefined;
  private refusing: { readonly until: number; readonly error: Error } | undefined;
  private offlineUntil = 0;
  /** The server that each kind of new connection reaches. */
  private readonly routes: Record<'client' | 'subscribers', ModelServer>;
  /** When the requests that contain each of these texts arrive, at the earliest. */
  private readonly heldUp = new Map<string, number>();

  /** @param resends whether in-flight commands are resent, as by ioredis, or rejected, as by node-redis */
  constructor(
    private readonly network: Network,
    private readonly owner: Owner,
    private readonly resends: boolean,
    private readonly isPool = false,
  ) {
    this.line = new Line(network, owner, isPool);
    this.routes = { client: network.server, subscribers: network.server };
    // That is how an adapter says that its client may change the order of commands.
    if (isPool) Object.assign(this, { sendPair: undefined });
  }

  send(command: Command): Promise<unknown> {
    if (this.network.time.now < this.offlineUntil) return Promise.reject(new Error('The client is offline'));
    return new Promise((resolve, reject) => {
      const sent = { command, resolve, reject };
      this.unanswered.add(sent);
      if (this.isUp) this.write(sent);
    });
  }

  sendPair(first: Command, second: Command): [Promise<unknown>, Promise<unknown>] {
    return [this.send(first), this.send(second)];
  }

  async openSubscriber(events: SubscriberEvents): Promise<Subscriber> {
    if (this.network.time.now < this.deafUntil) throw new Error('ERR max number of clients reached');
    const subscriber = new SubscriberConnection(
      this.network,
      this.owner,
      events,
      () => this.routes.subscribers,
    );
    this.subscribers.push(subscriber);
    return subscriber;
  }

  detach(): void {}

  silence(ms: number): void {
    this.line.silence(ms);
  }

  delayReplies(ms: number): void {
    this.line.delayReplies(ms);
  }

  /** Breaks the connections of that kind. From now on, they reach `server`. */
  lead(what: 'client' | 'subscribers', server: ModelServer): void {
    this.routes[what] = server;
    for (const one of what === 'client' ? [this] : this.subscribers) one.cut();
  }

  /** In a pool, holds up the requests that contain `text` until `ms` from now. */
  holdUp(text: string, ms: number): void {
    this.heldUp.set(text, this.network.time.now + ms);
  }

  /** Loses all packets in one direction. TCP delivers nothing after a gap, so it ends with a reconnect. */
  drop(what: 'commands' | 'replies', ms: number): void {
    const { time } = this.network;
    this.dropping = what;
    time.at(time.now + ms, 'arrival', undefined, () => {
      this.dropping = undefined;
      this.cut(0);
    });
  }

  /** Makes the server reply to every command with this error. */
  refuse(ms: number, error: Error): void {
    this.refusing = { until: this.network.time.now + ms, error };
  }

  /** Disconnects, and rejects new commands meanwhile, like a client without an offline queue. */
  goOffline(ms: number): void {
    this.offlineUntil = this.network.time.now + ms;
    this.cut(ms);
  }

  /** Drops the subscriber connection and blocks new ones for `ms`. */
  cutSubscribers(ms: number): void {
    this.deafUntil = this.network.time.now + ms;
    for (const subscriber of this.subscribers) subscriber.cut(ms);
  }

  cut(forMs?: number): void {
    if (!this.isUp) return;
    this.isUp = false;
    const lost = [...this.unanswered];
    this.line.cut(() => {
      this.reconnects++;
      if (!this.hidesDrops) this.drops++;
      this.isUp = true;
      for (const sent of this.unanswered) {
        // A resent request may have broken the new connection too.
        if (!this.isUp) return;
        if (this.resends || !lost.includes(sent)) this.write(sent);
        else this.settle(sent, () => sent.reject(new Error('Socket closed unexpectedly')));
      }
    }, forMs);
  }

  private write(sent: Sent): void {
    const { name, head = [], keys, tail = [] } = sent.command;
    const { time, serve = (now) => now() } = this.network;
    if (this.dropping === 'commands') return;
    const args = [...head, ...keys, ...tail];
    const [lateMs = 0, ...copies] = this.arrivalsOf?.(SCRIPTS.get(args[0])) ?? [];
    const heldUpMs = Math.max(this.network.holdUpMs?.() ?? 0, this.heldUpMsOf(tail), lateMs);
    const { reconnects } = this;
    const server = this.routes.client;
    const run = (refusal?: Error) => {
      const answer = refusal ? { error: refusal } : this.answer(server, name, args);
      this.network.log(
        () =>
          `${server.runId} ${heldUpMs > 0 ? `(${heldUpMs.toFixed()} ms late) ` : ''}${formatCommand(name, args)} -> ${'error' in answer ? answer.error : answer.reply}`,
      );
      if (this.dropping === 'replies' || (heldUpMs > 0 && (reconnects !== this.reconnects || !this.isUp)))
        return;
      this.line.toClient(() =>
        this.settle(sent, () => ('error' in answer ? sent.reject(answer.error) : sent.resolve(answer.reply))),
      );
    };
    const arrive = () => {
      const { refusing } = this;
      if (refusing !== undefined && time.now < refusing.until) run(refusing.error);
      else serve(run, sent.command);
    };
    for (const ms of copies)
      time.at(time.now + ms, 'arrival', undefined, () => {
        this.network.log(() => `${server.runId} (a copy) ${formatCommand(name, args)}`);
        this.answer(server, name, args);
      });
    if (heldUpMs === 0) {
      this.line.toServer(arrive);
      return;
    }
    // The requests before it on its connection still come first.
    this.line.toServer(() => time.at(time.now + heldUpMs, 'arrival', undefined, arrive));
    if (!this.isPool) this.cut();
  }

  private heldUpMsOf(args: readonly string[]): number {
    const { now } = this.network.time;
    for (const [text, until] of this.heldUp)
      if (until > now && args.some((arg) => arg.includes(text))) return until - now;
    return 0;
  }

  private answer(server: ModelServer, name: string, args: string[]): { reply: Reply } | { error: unknown } {
    try {
      return { reply: server.call(name, ...args) };
    } catch (error) {
      return { error };
    }
  }

  private settle(sent: Sent, how: () => void): void {
    if (this.unanswered.delete(sent)) how();
  }
}

const SCRIPTS = new Map<string | undefined, string>(
  Object.entries(scripts).flatMap(([name, script]) =>
    [script, tallied(script)].flatMap(({ sha, body }) => [[sha, name] as const, [body, name] as const]),
  ),
);

/** Formats a command for the log, showing scripts by name. */
function formatCommand(name: string, [first, ...rest]: readonly string[]): string {
  return `${SCRIPTS.get(first) ?? `${name} ${first}`} ${rest}`;
}

interface Channel {
  stop: () => void;
  /** Callbacks waiting for the server to confirm the subscription. */
  readonly unconfirmed: (() => void)[];
}

/** A subscriber connection. */
export class SubscriberConnection implements Subscriber {
  private readonly line: Line;
  private readonly channels = new Map<string, Channel>();
  private isClosed = false;
  private isUp = true;
  /** The number of disconnects. */
  private cuts = 0;

  constructor(
    private readonly network: Network,
    owner: Owner,
    private readonly events: SubscriberEvents,
    private readonly route: () => ModelServer,
  ) {
    this.line = new Line(network, owner);
  }

  subscribe(name: string): Promise<void> {
    const channel = { stop: () => {}, unconfirmed: [] };
    this.channels.set(name, channel);
    return new Promise((resolve) => this.listen(name, channel, resolve));
  }

  async unsubscribe(name: string): Promise<void> {
    this.channels.get(name)?.stop();
    this.channels.delete(name);
  }

  async close(): Promise<void> {
    this.isClosed = true;
    this.hangUp();
  }

  silence(ms: number): void {
    this.line.silence(ms);
  }

  /** The server briefly still counts it as subscribed, and messages published meanwhile are lost. */
  cut(forMs?: number): void {
    if (!this.isUp) return;
    this.isUp = false;
    this.cuts++;
    const { time, random } = this.network;
    const old = [...this.channels.values()].map(({ stop }) => stop);
    time.at(time.now + random() * 30, 'arrival', undefined, () => {
      for (const stop of old) stop();
    });
    this.line.cut(() => {
      this.isUp = true;
      let left = this.isClosed ? 0 : this.channels.size;
      const listens = () => --left === 0 && this.events.resubscribed();
      if (!this.isClosed) for (const [name, channel] of this.channels) this.listen(name, channel, listens);
    }, forMs);
  }

  /** Simulates the OS closing the sockets of a dead process. */
  hangUp(): void {
    for (const { stop } of this.channels.values()) stop();
  }

  private listen(name: string, channel: Channel, then: () => void): void {
    channel.unconfirmed.push(then);
    const { cuts } = this;
    const server = this.route();
    this.line.toServer(() => {
      if (this.isClosed) return;
      channel.stop();
      channel.stop = server.subscribe(name, (text) => {
        if (cuts !== this.cuts) return;
        this.line.toClient(() => {
          this.network.log(() => `  ${name} receives ${text}`);
          this.events.message(name, text);
        });
      });
      this.line.toClient(() => {
        for (const confirmed of channel.unconfirmed.splice(0)) confirmed();
      });
    });
  }
}
