/** What a name, a member or a field stands for on this path, and what an assignment changes. */
import type { Code, Fn, Unit } from '../syntax/code.ts';
import { call } from './calls.ts';
import type { Interpreter } from './interpreter.ts';
import { entry, ofMember, part } from './operators.ts';
import type { Outcome } from './outcome.ts';
import { get, type Scope, START, type State, set } from './scope.ts';
import { yesAfterError } from './tries.ts';
import { identity, NULL, unknown, type Value } from './value.ts';

export class Names {
  readonly #interpreter: Interpreter;
  readonly #constants = new Map<Code, Value>();
  readonly #making = new Set<Code>();

  constructor(interpreter: Interpreter) {
    this.#interpreter = interpreter;
  }

  lookUp(name: string, line: number, state: State, scope: Scope): Outcome[] {
    const on = (value: Value): Outcome[] => [{ how: 'on', value, state }];
    const value = this.variable(name, state, scope);
    if (value !== undefined) return on(value);
    if (scope.class?.fields.has(name) || scope.class?.parameters.some((one) => one.name === name)) {
      const field = this.field(name, state, scope);
      if (field !== undefined) return on(field);
    }
    // In Ruby a name may be a call.
    const method = scope.unit.language === 'ruby' ? scope.class?.methods.get(name) : undefined;
    if (method !== undefined)
      return call(this.#interpreter, { is: 'call', name, args: [], line }, state, scope);
    const constant = this.#interpreter.symbols.constant(name, scope.unit);
    if (constant !== undefined) return on(this.constant(constant.code, constant.unit));
    const fn = this.#interpreter.symbols.function(name, scope.unit);
    if (fn !== undefined && fn.owner === undefined)
      return on({ is: 'function', fn, scope: this.#interpreter.scope(fn, { unit: fn.unit }) });
    return on(unknown(name));
  }

  variable(name: string, state: State, scope: Scope): Value | undefined {
    for (let one: Scope | undefined = scope; one !== undefined; one = one.outer) {
      const value = get(state, `${one.id}.${name}`);
      if (value !== undefined) return value;
    }
    return undefined;
  }

  constantNamed(name: string, scope: Scope): Value | undefined {
    const constant = this.#interpreter.symbols.constant(name, scope.unit);
    return constant && this.constant(constant.code, constant.unit);
  }

  assign(target: Code, value: Value, state: State, scope: Scope, declares = false): State {
    if (target.is === 'list') {
      const items =
        value.is === 'answer' ? [value.value, value.error] : value.is === 'list' ? value.items : undefined;
      return target.items.reduce(
        (now, one, i) =>
          this.assign(one, items?.[i] ?? part(value, { is: 'constant', value: i }), now, scope, declares),
        state,
      );
    }
    if (target.is === 'object')
      return target.entries.reduce((now, [key, one]) => {
        const name = key.is === 'constant' ? String(key.value) : '';
        return this.assign(
          one,
          entry(value, name) ?? unknown(`${identity(value)}.${name}`),
          now,
          scope,
          declares,
        );
      }, state);
    if (target.is === 'member' && target.of.is === 'self')
      return set(state, `self ${scope.class?.name}.${target.name}`, value);
    if (target.is !== 'name') return state;
    const agreed = yesAfterError(
      this.#interpreter,
      value.is === 'constant' || value.is === 'reply' ? value : NULL,
      state,
      scope,
      target.line,
    );
    let at: Scope | undefined = declares ? undefined : scope;
    while (at !== undefined && get(state, `${at.id}.${target.name}`) === undefined) at = at.outer;
    if (at === undefined && !declares && scope.class?.types.has(target.name))
      return set(agreed, `self ${scope.class.name}.${target.name}`, value);
    return set(agreed, `${(at ?? scope).id}.${target.name}`, value);
  }

  member(of: Value, code: Code & { is: 'member' }, state: State, scope: Scope): Value {
    if (code.of.is === 'self' || (of.is === 'instance' && code.of.is !== 'name')) {
      const found = this.field(code.name, state, scope);
      if (found !== undefined) return found;
      const method = scope.class?.methods.get(code.name);
      if (method !== undefined) return { is: 'function', fn: method, scope };
      return unknown(`self.${code.name}`);
    }
    const owner =
      code.of.is === 'name' ? this.#interpreter.symbols.class(code.of.name, scope.unit) : undefined;
    const constant = owner?.fields.get(code.name);
    const unit = owner && this.#interpreter.symbols.unitOf(owner);
    if (constant !== undefined && unit !== undefined) return this.constant(constant, unit, owner);
    return entry(of, code.name) ?? ofMember(of, code.name);
  }

  /** What was assigned on this path, else what the class or its constructor says. */
  field(name: string, state: State, scope: Scope): Value | undefined {
    const owner = scope.class;
    if (owner === undefined) return undefined;
    const now = get(state, `self ${owner.name}.${name}`);
    if (now !== undefined) return now;
    const self = scope.self?.is === 'instance' && scope.self.class === owner ? scope.self : undefined;
    const code = owner.fields.get(name);
    const at = owner.parameters.findIndex((one) => one.name === (code?.is === 'name' ? code.name : name));
    const given =
      self?.args.find((one) => one.name === name) ?? self?.args.filter((one) => one.name === undefined)[at];
    if (at >= 0 && given !== undefined) return given.value;
    if (code !== undefined && (code.is !== 'name' || at < 0))
      return this.constant(code, scope.unit, owner, self);
    return at >= 0 ? unknown(`self.${name}`) : undefined;
  }

  /** What it is wherever it is used: computed once, and without effect. */
  constant(code: Code, unit: Unit, owner?: Scope['class'], self?: Value): Value {
    const known = self === undefined ? this.#constants.get(code) : undefined;
    if (known !== undefined) return known;
    // It may be made of itself.
    if (this.#making.has(code)) return unknown('itself');
    this.#making.add(code);
    const fn: Fn = {
      name: '',
      parameters: [],
      body: code,
      line: code.line,
      unit,
      decorators: [],
      ...(owner && { owner }),
    };
    const scope = this.#interpreter.scope(fn, { unit, ...(self && { self }) });
    const given = self?.is === 'instance' ? self.args : [];
    const state = (owner?.parameters ?? []).reduce(
      (now, one, i) => set(now, `${scope.id}.${one.name}`, given[i]?.value ?? unknown(one.name)),
      START,
    );
    const value = this.#interpreter.evaluate(code, state, scope);
    this.#making.delete(code);
    if (self === undefined) this.#constants.set(code, value);
    return value;
  }
}
