/** All files together: which function, class or constant a name means. */
import type { Class, Code, Fn, Unit } from '../syntax/code.ts';
import { walk } from '../syntax/walk.ts';
import { verbOf } from './command.ts';

export class SymbolTable {
  readonly units: readonly Unit[];
  readonly #functions = new Map<string, Fn[]>();
  readonly #classes = new Map<string, Class[]>();
  readonly #constants = new Map<string, { readonly unit: Unit; readonly code: Code }[]>();
  /** Commands that a client was taught: `defineCommand("unlock", { lua })`. */
  readonly taught = new Map<string, { readonly unit: Unit; readonly code: Code }>();

  constructor(units: readonly Unit[]) {
    this.units = units;
    for (const unit of units) {
      for (const fn of unit.functions) push(this.#functions, fn.name, fn);
      for (const one of unit.classes) push(this.#classes, one.name, one);
      for (const [name, code] of unit.constants) push(this.#constants, name, { unit, code });
    }
    this.#learn();
  }

  /** Of this file if there is one, else the only one there is. */
  function(name: string, unit: Unit): Fn | undefined {
    const all = this.#functions.get(name) ?? [];
    const near = all.filter((fn) => fn.unit === unit);
    const fits = near.length > 0 ? near : all.filter((fn) => alike(fn.unit, unit));
    return fits.length === 1 || near.length > 0 ? fits[0] : undefined;
  }

  class(name: string, unit: Unit): Class | undefined {
    const all = this.#classes.get(name) ?? [];
    return all.find((one) => unit.classes.includes(one)) ?? (all.length === 1 ? all[0] : undefined);
  }

  constant(name: string, unit: Unit): { readonly unit: Unit; readonly code: Code } | undefined {
    const own = unit.constants.get(name);
    if (own !== undefined) return { unit, code: own };
    const others = this.#constants.get(name) ?? [];
    return others.length === 1 && others[0] && alike(others[0].unit, unit) ? others[0] : undefined;
  }

  unitOf(wanted: Class): Unit | undefined {
    return this.units.find((unit) => unit.classes.includes(wanted));
  }

  /** Whether it may have to do with a lock: it takes one, or stands beside code that does and sends commands, or calls it. */
  isEntryPoint(fn: Fn): boolean {
    const about = this.#about(fn);
    if (about.takes) return true;
    if (this.#taking.has(fn.unit) && about.sends) return true;
    return [...about.calls].some((name) => this.#takers.has(name));
  }

  /** Whether it is worth to go into it when it is called: it sends something, or it is short and makes a name or a token. */
  shouldInline(fn: Fn): boolean {
    const about = this.#about(fn);
    return (
      about.sends ||
      about.takes ||
      about.size < SHORT ||
      [...about.calls].some((name) => this.#senders.has(name))
    );
  }

  #about(fn: Fn): About {
    const known = this.#abouts.get(fn);
    if (known !== undefined) return known;
    const about = { takes: false, sends: false, size: 0, calls: new Set<string>() };
    walk(fn.body, (one) => {
      about.size++;
      if (one.is === 'constant' && typeof one.value === 'string' && one.value.includes('redis.call'))
        about.takes = true;
      if (one.is === 'yield') about.sends = true;
      if (one.is !== 'call') return;
      about.calls.add(one.name);
      about.takes ||= takes(one, fn.unit);
      about.sends ||= about.takes || SENDS.test(one.name) || verbOf(one.name) !== undefined;
    });
    this.#abouts.set(fn, about);
    return about;
  }

  /** Names of functions that take a lock or send commands, also through a few others. */
  #learn(): void {
    const all: { readonly fn: Fn; readonly about: About }[] = [];
    for (const unit of this.units) {
      walk(unit.top, (one) => {
        const [name, about] = one.is === 'call' && one.name === 'defineCommand' ? one.args : [];
        if (name?.value.is === 'constant' && about)
          this.taught.set(String(name.value.value), { unit, code: about.value });
      });
      const top: Fn = { name: '', parameters: [], body: unit.top, line: 1, unit, decorators: [] };
      for (const fn of [top, ...unit.functions]) {
        const about = this.#about(fn);
        all.push({ fn, about });
        if (about.takes) this.#taking.add(unit);
      }
    }
    const spread = (names: Set<string>, first: (about: About) => boolean) => {
      for (let far = 0; far <= FAR; far++) {
        const more = all.filter(({ fn, about }) => {
          // A name that many functions have says too little.
          if (names.has(fn.name) || USUAL.test(fn.name) || (this.#functions.get(fn.name)?.length ?? 0) > FEW)
            return false;
          return far === 0 ? first(about) : [...about.calls].some((name) => names.has(name));
        });
        for (const { fn } of more) names.add(fn.name);
      }
    };
    spread(this.#takers, (about) => about.takes);
    spread(this.#senders, (about) => about.sends);
  }
  readonly #abouts = new Map<Fn, About>();
  readonly #taking = new Set<Unit>();
  readonly #takers = new Set<string>();
  readonly #senders = new Set<string>();
}

interface About {
  readonly takes: boolean;
  readonly sends: boolean;
  readonly size: number;
  readonly calls: ReadonlySet<string>;
}

const FEW = 3;
/** So many calls may lie between the code that needs a lock and the command. */
const FAR = 2;
const USUAL =
  /^(|.|..|run|get|set|add|call|execute|main|start|init|create|open|handle|process|close|end|test|next|then|push|log)$/i;
const SHORT = 60;
const TAKES =
  /^(setnx|h?setifabsent|putifabsent|hsetnx|locktake|incr|incrby|increment|stringincrement|decr|decrement|stringdecrement|hincrby|zadd|sortedsetadd|sadd|setadd|b?[lr]pop|(left|right)pop|getlock|get\w*lock|createlock|newmutex)(async)?$/i;
/** Of libraries whose locks may have no expiry. */
const LIBRARY = /^(lock|Lock)$/;
/** Commands that take a lock only when they are told to. */
const MAY_TAKE =
  /^(set|stringset|add|write|do|call|command|rawcommand|execute_?command|send_?command|executeraw|execute|setargs)(async)?$/i;
const TOLD =
  /^'?(nx|set_?nx|set_?if_?absent|incr|decr|zadd|sadd|\w*not_?exists?|if_?absent|unless_exist)'?$/i;

function takes(call: Code & { readonly is: 'call' }, { language }: Unit): boolean {
  if (TAKES.test(call.name)) return true;
  if (LIBRARY.test(call.name)) return language === 'python' || language === 'php';
  if (!MAY_TAKE.test(call.name)) return false;
  if (call.name === 'add')
    return call.args.length > 1 && language !== 'javascript' && language !== 'typescript';
  let told = false;
  for (const { name, value } of call.args) {
    told ||= name !== undefined && TOLD.test(name);
    walk(value, (one) => {
      if (one.is === 'constant') told ||= typeof one.value === 'string' && TOLD.test(one.value);
      // An object or a constant that is made elsewhere.
      else if (one.is === 'name' || one.is === 'member' || one.is === 'call')
        told ||=
          TOLD.test(one.name) || (call.args.length > 2 && /option|param|args|mode|when/i.test(one.name));
    });
  }
  return told;
}

const SENDS =
  /lock|mutex|semaphore|^(do|call|add|sendcommand|execute_?command|rawcommand|run|eval|execute)$/i;

/** JavaScript and TypeScript call each other; Java and Kotlin, too. */
const FAMILY: Readonly<Record<string, string>> = {
  typescript: 'javascript',
  tsx: 'javascript',
  kotlin: 'java',
};
const alike = (one: Unit, other: Unit) =>
  (FAMILY[one.language] ?? one.language) === (FAMILY[other.language] ?? other.language);

function push<Key, Item>(map: Map<Key, Item[]>, key: Key, item: Item): void {
  const list = map.get(key);
  if (list === undefined) map.set(key, [item]);
  else list.push(item);
}
