/**
 * A run that follows a script once, on its own servers and processes. It is for faults that cannot be shown
 * as an interleaving of commands on one server, such as a failover. The commands are really sent, and the
 * replies that are shown are those of the servers.
 */
import type { Actor, Line } from './scenario.ts';
import { textOf } from './values.ts';

export interface Script {
  readonly name: string;
  /** One sentence: who does what. */
  readonly about: string;
  /** The names of the actors. The lines of all other names are events. */
  readonly actors: readonly string[];
  readonly run: () => Promise<ScriptResult>;
  /** Says why this machine cannot run it, in which case it is skipped; `undefined` = it can. */
  readonly whyUnavailable?: () => Promise<string | undefined>;
  readonly expects: 'bug' | 'no bug';
}

export interface ScriptResult {
  readonly lines: readonly Line[];
  /** What went wrong, in one sentence; `undefined` = nothing did. */
  readonly why: string | undefined;
  /** The index of the line at which it went wrong. Default: the first line at which the limit is exceeded. */
  readonly moment?: number;
}

/** A server, and its name in the output. */
export interface NamedServer {
  readonly name: string;
  command(...args: (string | number)[]): Promise<unknown>;
}

type Look = () => Promise<Record<string, string>>;

export class Recorder {
  readonly lines: Line[] = [];
  readonly #look: Look;

  /** @param look reads what is shown after each line: keys on servers, or the state of a resource */
  constructor(look: Look) {
    this.#look = look;
  }

  /** Sends a command for an actor, and records it. Rejects if the server refuses it or does not reply. */
  async send(who: string, to: NamedServer, args: readonly (string | number)[]): Promise<unknown> {
    const reply = await to.command(...args).catch((error: Error) => error);
    await this.say(who, `${args.join(' ')} (to ${to.name})`, answerOf(reply));
    if (reply instanceof Error) throw reply;
    return reply;
  }

  /** Records anything else that is done or happens. Lines are in the order of the calls. */
  async say(who: string, what: string, reply = ''): Promise<void> {
    const at = this.#push(who, what, reply);
    const keys = await this.#look();
    this.lines[at] = { ...(this.lines[at] as Line), keys };
  }

  /** From its last line on, this actor believes that it may work. */
  enter(who: string): void {
    this.#since(who, (inside) => [...inside, who]);
  }

  /** This actor has stopped working with its last line. */
  leave(who: string): void {
    this.#since(who, (inside) => inside.filter((name) => name !== who));
  }

  /** An actor that uses the locks of the steps on this server. */
  actor(name: string, on: NamedServer): Actor {
    let ids = 0;
    return {
      name,
      send: (...args) => this.send(name, on, args),
      now: () => Date.now(),
      id: () => `${name.toLowerCase()}${++ids}`,
      enter: () => this.enter(name),
      leave: () => this.leave(name),
      note: (text) => void this.#push(name, text, ''),
    };
  }

  /** Returns the index of the new line. */
  #push(who: string, what: string, reply: string): number {
    const { keys = {}, inside = [] } = this.lines.at(-1) ?? {};
    return this.lines.push({ who, what, reply, keys, inside }) - 1;
  }

  #since(who: string, change: (inside: Line['inside']) => Line['inside']): void {
    const from = this.lines.findLastIndex((line) => line.who === who);
    for (const [i, line] of this.lines.entries())
      if (i >= from) this.lines[i] = { ...line, inside: change(line.inside) };
  }
}

/**
 * The reply as text. Errors of the connection become `no reply`, since their messages contain ports, which
 * differ from run to run.
 */
function answerOf(reply: unknown): string {
  return reply instanceof Error && reply.name !== 'ReplyError' ? 'no reply' : textOf(reply);
}
