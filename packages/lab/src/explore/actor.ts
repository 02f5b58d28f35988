/** One actor while an interleaving is running. */
import type { Command, ExploredActor, Outcome } from './scenario.ts';
import type { Connections } from './stage.ts';
import { Subscriptions } from './subscriptions.ts';
import { readsClock, sends, subscribes, transacts, type Wish } from './wish.ts';

/** The time at which the virtual clocks begin, in ms. It is a plausible time, so that scores look like times. */
export const EPOCH_MS = 1_700_000_000_000;

export class ActorOnStage implements ExploredActor {
  subscriptions: Subscriptions | undefined;
  outcome: Outcome | undefined;
  /** How many permits it believes to hold; 0 = it is not working. */
  weight = 0;
  /** How many commands outside of the interleaving have not been answered yet. */
  asides = 0;
  private notes: string[] = [];
  private ids = 0;
  /**
   * The commands that wait for their turn, in the order in which they were sent. A library may send the next command before the last one is
   * answered.
   */
  private readonly wishes: { readonly wish: Wish; readonly settle: (reply: unknown) => void }[] = [];

  constructor(
    readonly name: string,
    private readonly connections: Connections,
    private readonly clock: () => number,
  ) {}

  start(play: ((actor: ExploredActor) => Promise<unknown>) | undefined): void {
    play?.(this).then(
      (value) => this.end({ is: 'done', value }),
      (error: Error) => this.end({ is: 'failed', error }),
    );
  }

  get wants(): Wish | undefined {
    return this.wishes[0]?.wish;
  }

  /** Whether a message has arrived that waits for its turn. */
  get hears(): boolean {
    return this.outcome === undefined && this.subscriptions !== undefined && this.subscriptions.waiting > 0;
  }

  send(...command: Command): Promise<unknown> {
    return this.wish(sends(command, command.join(' ')));
  }

  sendAs(text: string, ...command: Command): Promise<unknown> {
    return this.wish(sends(command, text));
  }

  transaction(make: () => readonly Command[]): Promise<readonly unknown[]> {
    return this.wish(transacts(make)) as Promise<readonly unknown[]>;
  }

  readClock(): Promise<number> {
    return this.wish(readsClock(() => this.now())) as Promise<number>;
  }

  aside(...[command, ...args]: Command): Promise<unknown> {
    this.asides++;
    return this.connections.own.call(String(command), [...args]).finally(() => this.asides--);
  }

  async listen(channel: string, received: (text: string) => void): Promise<void> {
    this.subscriptions ??= new Subscriptions(this.connections.subscriberOf(this.name));
    await this.wish(subscribes(this.subscriptions, channel, received));
  }

  now(): number {
    return EPOCH_MS + this.clock();
  }

  id(): string {
    return `${this.name.toLowerCase()}${++this.ids}`;
  }

  enter(weight = 1): void {
    this.weight = weight;
  }

  leave(): void {
    this.weight = 0;
  }

  note(text: string): void {
    this.notes.push(text);
  }

  /** Settles the first waiting command with its reply. */
  answer(reply: unknown): void {
    this.wishes.shift()?.settle(reply);
  }

  takeNotes(): readonly string[] {
    return this.notes.splice(0);
  }

  crash(): void {
    this.wishes.length = 0;
    this.weight = 0;
    this.outcome ??= { is: 'crashed' };
  }

  private wish(wish: Wish): Promise<unknown> {
    if (this.outcome !== undefined) return new Promise(() => {});
    return new Promise((resolve, reject) => {
      const settle = (reply: unknown) => (reply instanceof Error ? reject(reply) : resolve(reply));
      this.wishes.push({ wish, settle });
    });
  }

  private end(outcome: Outcome): void {
    this.outcome ??= outcome;
    this.weight = 0;
  }
}
