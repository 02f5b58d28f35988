/** The input of the explorer, and its results. */

export type Command = readonly (string | number)[];

/** One participant of a scenario. Each of its commands is sent when the explorer gives it the turn. */
export interface Actor {
  readonly name: string;
  /** Sends one command on the actor's own connection. An error reply rejects. */
  send(...args: Command): Promise<unknown>;
  /** The actor's own clock, in ms. Each step of the interleaving takes 1 ms. */
  now(): number;
  /** A unique name, which is the same in every run of the same interleaving. */
  id(): string;
  /** Called when the actor believes that it may work now, with `weight` permits. */
  enter(weight?: number): void;
  leave(): void;
  /** Adds a remark to the output. */
  note(text: string): void;
}

/** Further calls, which only the actors of the explorer have. */
export interface ExploredActor extends Actor {
  /** Like `send`, but the output shows `text` instead of the arguments. */
  sendAs(text: string, ...args: Command): Promise<unknown>;
  /** Sends a command outside of the interleaving: at once, and without showing it. */
  sendUnscheduled(...args: Command): Promise<unknown>;
  /** Subscribes to a channel. That is a step of the interleaving, and so is the arrival of each message. */
  listen(channel: string, received: (text: string) => void): Promise<void>;
  /**
   * Sends MULTI, the commands and EXEC in one turn, and returns the replies. `make` is called when the turn
   * comes, so it reads the clock at the same moment. Only for keys that nobody watches.
   */
  transaction(make: () => readonly Command[]): Promise<readonly unknown[]>;
  /** Reads the actor's clock in a separate turn, so that others may act before the value is used. */
  readClock(): Promise<number>;
  /** A turn in which no command reaches the server. The output shows `text`. */
  takeTurn(text: string): Promise<void>;
}

/** An event that happens once in every interleaving, at any point of it. */
export type InjectedFault =
  /** The actor dies, and sends no further command. */
  | { readonly is: 'crash'; readonly actor: string }
  /** The key expires, if it has an expiry. With `of`, only if that is its value: the lease of one holder. */
  | { readonly is: 'expiry'; readonly key: string; readonly of?: string }
  /** An operator deletes the key, believing that it was left behind. With `of`, only if that is its value. */
  | { readonly is: 'removal'; readonly key: string; readonly of?: string };

export type Outcome =
  | { readonly is: 'done'; readonly value: unknown }
  | { readonly is: 'failed'; readonly error: Error }
  | { readonly is: 'crashed' }
  /** The actor waits for something that never comes. */
  | { readonly is: 'stuck' };

/** The state at the end of an interleaving. */
export interface FinalState {
  readonly outcomes: Readonly<Record<string, Outcome>>;
  /** Describes the first moment at which the limit was exceeded; `undefined` if there was none. */
  readonly overlap: string | undefined;
  /** Reads from the server, outside of the interleaving. */
  read(...args: readonly (string | number)[]): Promise<unknown>;
}

export interface Scenario {
  readonly name: string;
  /** One sentence: who does what. */
  readonly about: string;
  readonly actors: Readonly<Record<string, (actor: ExploredActor) => Promise<unknown>>>;
  /** Commands that set up the server's state before the interleaving. */
  readonly setup?: readonly (readonly (string | number)[])[];
  readonly faults?: readonly InjectedFault[];
  /** By how many ms an actor's clock is ahead of the true time. */
  readonly clockAheadMs?: Readonly<Record<string, number>>;
  /** How many permits may be in use at the same time. Default 1. */
  readonly limit?: number;
  /** If there are more interleavings than this, a sample is run. Default: the explorer's bound. */
  readonly maxOrders?: number;
  /** After at most this many ms, a waiting actor polls. Without it, only a message ends a wait. */
  readonly pollWithinMs?: number;
  /** The keys whose values the output shows. */
  readonly shows?: readonly string[];
  /**
   * Says in one sentence what went wrong; `undefined` = nothing did. Default: whether the limit was exceeded.
   */
  readonly verdict?: (end: FinalState) => Promise<string | undefined> | string | undefined;
  /**
   * A harmless call of a command that not every server has. If the server lacks it, the scenario is skipped.
   */
  readonly needs?: readonly string[];
  /** The first server that has this command, such as "Redis 8.4". */
  readonly since?: string;
  /** Whether there is an interleaving with a bug. */
  readonly expects: 'bug' | 'no bug';
}

/** One line of an interleaving in the output. */
export interface Line {
  /** The name of the actor, or the source of an event (`time`, `crash`, `operator`, `network`, …). */
  readonly who: string;
  /** The command, or what happened. */
  readonly what: string;
  /** The server's reply; `''` if this is not a command. */
  readonly reply: string;
  /** The values of the scenario's keys after this line. */
  readonly keys: Readonly<Record<string, string>>;
  /** The actors that are working after this line. */
  readonly inside: readonly string[];
}

export interface Exploration {
  readonly scenario: Scenario;
  /** How many different interleavings were run. */
  readonly orders: number;
  readonly bad: number;
  /** Why no interleaving was run: the server lacks a command. */
  readonly skipped?: string;
  /** Whether all interleavings were run. */
  readonly complete: boolean;
  /** The fraction of all interleavings that ran; an estimate if sampled. */
  readonly share: number;
  /** The shortest interleaving with a bug. */
  readonly shortest: { readonly why: string; readonly lines: readonly Line[] } | undefined;
  readonly tookMs: number;
}
