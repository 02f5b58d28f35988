/**
 * A minimal in-process Redis 7.0, for tests that control the clock. It runs the library's own Lua scripts,
 * and supports the commands that the library sends, with the options that it uses; no sharded channels, no
 * memory limits or ACLs.
 */
import { Channels } from './channels.ts';
import { hashCommands } from './hash-commands.ts';
import { type Command, keyCommands } from './key-commands.ts';
import { type Kept, Keyspace } from './keyspace.ts';
import { integer } from './numbers.ts';
import { type Answer, OK, type Reply, ReplyError, Status, syntaxError } from './reply.ts';
import { compile, runScript, sha1 } from './scripts.ts';
import { sortedSetCommands } from './sorted-set-commands.ts';
import { zrange } from './zrange.ts';

export type { Reply };

const onKeys: Readonly<Record<string, Command>> = {
  ...keyCommands,
  ...hashCommands,
  ...sortedSetCommands,
  ZRANGE: zrange,
};

let servers = 0;

export class ModelServer {
  private readonly keyspace = new Keyspace(() => Math.floor(this.nowUs / 1000));
  private readonly channels = new Channels();
  /** Maps the SHA of the script that was sent to the SHA of the one that runs. */
  private readonly scripts = new Map<string, string>();
  /** Identifies this server. */
  readonly runId = `model-${++servers}`;
  /** Set for a server that does not offer INFO, and so hides its `run_id`. */
  refusesInfo = false;
  /** Frozen while a command or a script runs. */
  private nowUs = 0;

  /**
   * @param nowMs the server's clock, ms since the epoch; fractions count as microseconds
   * @param edit rewrites a script before it runs, for mutation tests
   */
  constructor(
    private readonly nowMs: () => number,
    private readonly edit = (body: string) => body,
    /** The resolution of TIME. */
    private readonly stepMs = 0.001,
  ) {}

  /** Runs one command synchronously. The name is case-insensitive. Throws a ReplyError. */
  call(name: string, ...args: string[]): Reply {
    this.readClock();
    const answer = this.run(name, args);
    return answer instanceof Status ? answer.text : answer;
  }

  /**
   * Listens on a channel, until the returned function is called. Listeners are called synchronously within
   * PUBLISH.
   */
  subscribe(channel: string, listener: (text: string) => void): () => void {
    return this.channels.subscribe(channel, listener);
  }

  /** For checks: every key that exists now. */
  keys(): string[] {
    this.readClock();
    return this.keyspace.keys();
  }

  /** For checks: the value and the expiry of a key. */
  peek(key: string): Readonly<Kept> | undefined {
    this.readClock();
    return this.keyspace.find(key);
  }

  /** Flushes the script cache. */
  flushScripts(): void {
    this.scripts.clear();
  }

  /** Deletes all data (FLUSHALL). */
  flushAll(): void {
    this.keyspace.clear();
  }

  private readClock(): void {
    this.nowUs = Math.round(this.nowMs() * 1000);
  }

  private get toldUs(): number {
    const stepUs = Math.round(this.stepMs * 1000);
    return Math.floor(this.nowUs / stepUs) * stepUs;
  }

  private readonly run = (name: string, args: readonly string[]): Answer => {
    const command = name.toUpperCase();
    const onKey = onKeys[command];
    if (onKey !== undefined) return onKey(this.keyspace, ...args);
    const [first = '', second = '', ...rest] = args;
    switch (command) {
      case 'TIME':
        return [String(Math.floor(this.toldUs / 1e6)), String(this.toldUs % 1e6)];
      case 'PING':
        return new Status('PONG');
      case 'INFO':
        if (this.refusesInfo) throw new ReplyError(`ERR unknown command '${name}'`);
        return `run_id:${this.runId}\r\nserver_time_usec:${this.toldUs}\r\nmaxmemory_policy:noeviction\r\n`;
      case 'PUBLISH':
        return this.channels.publish(first, second);
      case 'PUBSUB':
        if (first.toUpperCase() !== 'NUMSUB') throw syntaxError();
        return args.slice(1).flatMap((channel) => [channel, this.channels.count(channel)]);
      case 'EVAL':
        return this.script(this.load(first), second, rest);
      case 'EVALSHA':
        return this.script(first.toLowerCase(), second, rest);
      case 'SCRIPT':
        if (first.toUpperCase() === 'LOAD') return this.load(second);
        if (first.toUpperCase() !== 'FLUSH') throw syntaxError();
        this.flushScripts();
        return OK;
      case 'FLUSHALL':
        this.flushAll();
        return OK;
      default:
        throw new ReplyError(`ERR unknown command '${name}'`);
    }
  };

  private load(body: string): string {
    const sha = sha1(body);
    const edited = this.edit(body);
    const runs = sha1(edited);
    compile(runs, edited);
    this.scripts.set(sha, runs);
    return sha;
  }

  private script(sha: string, keyCount: string, rest: readonly string[]): Reply {
    const runs = this.scripts.get(sha);
    if (runs === undefined) throw new ReplyError('NOSCRIPT No matching script. Please use EVAL.');
    const count = integer(keyCount);
    return runScript(runs, rest.slice(0, count), rest.slice(count), this.run);
  }
}
