/** Resolves names, members and fields on a path. */

import type { Call, Class, Code, Fn, Parameter, Unit } from '../../syntax/code.ts';
import { DURATION, REDIS } from '../../vocabulary.ts';
import { scriptOf } from '../redis/script.ts';
import { ancestorNames, inheritsFrom } from '../symbols/ancestors.ts';
import { methodOf } from '../symbols/callee.ts';
import { derivationOf, mayBeReplaced, omittedDefault } from '../symbols/constructors.ts';
import { exitOf } from '../symbols/exits.ts';
import { alwaysThrows } from '../values/builtins.ts';
import { COLLECTION } from '../values/collection.ts';
import { amountOf, amountOfType, weakest, withAmount } from '../values/expiry-amount.ts';
import { isSettingsType, originOf, withOrigin } from '../values/expiry-origin.ts';
import { entry, memberOf } from '../values/operators.ts';
import type { Outcome } from '../values/outcome.ts';
import { get, type Scope, START, type State, set } from '../values/scope.ts';
import { isExternalObject, NULL, unknown, type Value } from '../values/value.ts';
import { assign } from './assignment.ts';
import { call } from './calls.ts';
import type { Interpreter } from './interpreter.ts';
import { bareCallAt, mayStop } from './stops.ts';

/** Languages in which a bare name may be a field. */
const IMPLICIT_SELF = new Set(['java', 'kotlin', 'csharp', 'ruby']);

/** Whether a `null` or `false` that its file never replaces is meant to stay, and is not set by other code. */
const isSetting = (name: string): boolean =>
  DURATION.test(name) || (name === name.toUpperCase() && !REDIS.test(name) && !/CLIENT|CONN|POOL/.test(name));

const MAY_NAME_SCRIPT = /script|lua|sha|lock|release|acquire/i;

export class Names {
  readonly #interpreter: Interpreter;
  readonly #constants = new Map<Code, Value>();
  readonly #making = new Set<Code>();

  constructor(interpreter: Interpreter) {
    this.#interpreter = interpreter;
  }

  /** The value of a parameter whose caller is not known. */
  argument(
    { name, type = '', byDefault, pattern, rest, configured }: Parameter,
    unit: Unit,
    owner?: Class,
  ): Value {
    const amount = byDefault
      ? amountOf(this.constant(byDefault, unit, owner))
      : rest || pattern || amountOfType(type) === 'optional'
        ? 'optional'
        : 'positive';
    const origin =
      configured || isSettingsType(type)
        ? 'setting'
        : /\bstring\b/.test(type)
          ? 'string'
          : byDefault && originOf(this.constant(byDefault, unit, owner));
    return withOrigin({ is: 'unknown', name: pattern ? 'options' : name, amount }, origin);
  }

  lookUp(name: string, line: number, state: State, scope: Scope): Outcome[] {
    const on = (value: Value): Outcome[] => [{ how: 'on', value, state }];
    const value = this.variable(name, state, scope);
    if (value !== undefined) return on(value);
    if (
      IMPLICIT_SELF.has(scope.unit.language) &&
      !(scope.unit.language === 'ruby' && scope.class?.methods.has(name))
    ) {
      const field = this.field(name, state, scope);
      if (field !== undefined) return on(field);
    }
    // In Ruby a name may be a call.
    const method =
      scope.unit.language === 'ruby'
        ? (methodOf(this.#interpreter.symbols, scope.class, name, scope) ??
          this.#interpreter.symbols.function(name, scope.unit))
        : undefined;
    const bare: Call = { is: 'call', name, args: [], line };
    if (method !== undefined || (scope.unit.language === 'ruby' && this.#leaves(bare, scope)))
      return call(this.#interpreter, bare, state, scope);
    const constant = this.constantNamed(name, scope);
    if (constant !== undefined) return on(constant);
    const fn = this.#interpreter.symbols.function(name, scope.unit);
    if (fn !== undefined && fn.owner === undefined)
      return on({ is: 'function', fn, scope: this.#interpreter.scope(fn, { unit: fn.unit }) });
    if (scope.unit.imports.has(name) && DURATION.test(name)) return on(withOrigin(unknown(name), 'constant'));
    const use = bareCallAt(name, line, scope);
    if (use === 'statement') return call(this.#interpreter, bare, state, scope);
    const next = use === 'result' ? mayStop(this.#interpreter, { name }, line, state, scope) : state;
    return [{ how: 'on', value: this.#typed(unknown(name), name, scope), state: next }];
  }

  #leaves(bare: Call, scope: Scope): boolean {
    return alwaysThrows(bare.name, 'ruby') || exitOf(bare, scope, this.#interpreter.symbols) !== undefined;
  }

  /** A field or a property that could not be resolved may still be declared as a number. */
  #typed(given: Value, name: string, { unit }: Scope): Value {
    if (given.is !== 'unknown' || given.amount !== undefined) return given;
    const types = this.#interpreter.symbols.fieldTypes(name, unit);
    // No reviewed code initialises it, so it may be injected.
    const isInjected =
      originOf(given) === undefined && types.some((type) => isSettingsType(type) || DURATION.test(name));
    const value = withOrigin(given, isInjected ? 'setting' : undefined);
    return types.length > 0 && types.every((type) => amountOfType(type) === 'number')
      ? withAmount(value, 'number')
      : value;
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
    return constant && this.#initial(name, this.constant(constant.code, constant.unit), constant.unit);
  }

  /**
   * An initial value such as `null` or `false` says nothing about a variable that is reassigned elsewhere.
   */
  #initial(name: string, value: Value | undefined, unit: Unit, owner?: Scope['class']): Value | undefined {
    const all = this.#interpreter.symbols.assignments(name, unit);
    // The initial value of a duration already accounts for what the constructor assigns.
    const isInitial = (code: Code): boolean =>
      code === owner?.fields.get(name) ||
      (owner !== undefined && derivationOf(owner, name)?.assigned.has(code) === true);
    const assigned =
      value !== undefined && DURATION.test(name) ? all.filter((code) => !isInitial(code)) : all;
    const values = (codes: readonly Code[]): Value[] => codes.map((code) => this.constant(code, unit, owner));
    const open = unknown(owner ? `self.${name}` : name);
    if (value?.is === 'unknown' ? value.amount : value?.is === 'constant' && Number(value.value) > 0) {
      const amount = weakest([value as Value, ...values(assigned)]);
      return amount === 'positive' ? value : withAmount(value?.is === 'unknown' ? value : open, amount);
    }
    const isPlaceholder =
      value === undefined || (value.is === 'constant' && (!value.value || value.value === true));
    if (!(isPlaceholder || isExternalObject(value))) return value;
    // Python and Ruby declare a variable by assigning to it.
    const isFixed = assigned.every(
      (code) => code.is === 'constant' && value?.is === 'constant' && code.value === value.value,
    );
    const isUnset = value?.is === 'constant' && (value.value === null || value.value === false);
    if (isFixed && (!isUnset || isSetting(name))) return value;
    const script = values(assigned.slice(0, 2)).find((one) => scriptOf(one));
    return script ?? (value !== undefined && isPlaceholder ? withAmount(open, 'optional') : value);
  }

  /** For a closure that runs later: by then the flags that it captured may have changed. */
  forgetMutable(state: State, unit: Unit): State {
    let next = state;
    for (let one = state.variables; one !== undefined; one = one.before) {
      const name = one.key.slice(one.key.indexOf('.') + 1);
      if (
        one.value.is === 'constant' &&
        !one.value.value &&
        this.#interpreter.symbols.assignments(name, unit).length > 0
      )
        next = set(next, one.key, unknown(name));
    }
    return next;
  }

  bind({ name, pattern }: Parameter, value: Value, state: State, scope: Scope): State {
    return pattern
      ? this.assign(pattern, value, state, scope, true)
      : set(state, `${scope.id}.${name}`, value);
  }

  /** Returns the state after `target = value`. `declares`: the target is a new variable of this scope. */
  assign(target: Code, value: Value, state: State, scope: Scope, declares = false): State {
    return assign({ interpreter: this.#interpreter, scope, declares }, target, value, state);
  }

  member(of: Value, code: Code & { is: 'member' }, state: State, scope: Scope): Value {
    const { symbols } = this.#interpreter;
    if (code.of.is === 'self' || of.is === 'instance' || (of.is === 'unknown' && of.name === 'self')) {
      const inside =
        of.is === 'instance' && code.of.is !== 'self' ? { ...scope, class: of.class, self: of } : scope;
      // Ruby's @name and PHP's $this->name are never the method of that name.
      const method = /^(ruby|php)$/.test(scope.unit.language)
        ? undefined
        : (inside.class?.methods.get(code.name) ?? methodOf(symbols, inside.class, code.name, scope));
      return (
        this.field(code.name, state, inside) ??
        entry(of, code.name) ??
        (method && { is: 'function', fn: method, scope: inside }) ??
        this.#property(code.name, scope) ??
        this.#typed(unknown(`self.${code.name}`), code.name, scope)
      );
    }
    const owner = code.of.is === 'name' ? symbols.class(code.of.name, scope.unit) : undefined;
    const constant = owner?.fields.get(code.name);
    const unit = owner && symbols.unitOf(owner);
    // Python's `enum.auto()`
    const isAuto = constant?.is === 'call' && constant.name === 'auto';
    if (owner && isAuto) return { is: 'unknown', name: `${owner.name}.${code.name}`, enum: owner.name };
    if (constant !== undefined && unit !== undefined)
      return this.#initial(code.name, this.constant(constant, unit, owner), unit, owner) ?? NULL;
    const value =
      entry(of, code.name) ??
      // `process.env.TTL` is not the project's constant `TTL`.
      (of.is === 'unknown' && !of.name.endsWith('.env') ? this.#property(code.name, scope) : undefined) ??
      this.#typed(memberOf(of, code.name), code.name, scope);
    const holder = 'name' in code.of ? code.of.name : '';
    return value.is === 'unknown' && symbols.isEnumMember(holder, code.name, scope.unit)
      ? { ...value, enum: holder }
      : value;
  }

  /**
   * A script or an upper-case constant of a module or object that is not resolved, found by its name alone.
   */
  #property(name: string, scope: Scope): Value | undefined {
    const value = this.constantNamed(name, scope);
    if (value !== undefined && (scriptOf(value) || /^[A-Z]/.test(name))) return value;
    return MAY_NAME_SCRIPT.test(name) ? this.#initial(name, undefined, scope.unit, scope.class) : undefined;
  }

  /** The value assigned on this path, or else the initial value from the class or its constructor. */
  field(name: string, state: State, scope: Scope): Value | undefined {
    const owner = scope.class;
    if (owner === undefined) return undefined;
    const now = get(state, `self ${owner.name}.${name}`);
    if (now !== undefined) return now;
    const built = scope.self && entry(scope.self, name);
    if (built !== undefined && DURATION.test(name)) return built;
    const declares = (one: Scope['class']): boolean =>
      one?.fields.has(name) === true || one?.types.has(name) === true;
    const parent = declares(owner)
      ? undefined
      : ancestorNames(owner)
          .map((one) => this.#interpreter.symbols.class(one, scope.unit))
          .find((one) => one && declares(one) && inheritsFrom(owner, one));
    if (parent !== undefined) return this.field(name, state, { ...scope, class: parent });
    if (owner.settings.has(name)) return { is: 'unknown', name, amount: 'number', origin: 'setting' };
    const type = owner.types.get(name);
    if (type !== undefined && COLLECTION.test(type))
      return { is: 'made', name: type, args: [], line: owner.line };
    const unit = this.#interpreter.symbols.unitOf(owner) ?? scope.unit;
    return this.#constructedField(name, unit, owner, instanceFor(name, owner, scope.self));
  }

  /** The value that the field's initialiser or the constructor gives it. */
  #constructedField(name: string, unit: Unit, owner: Class, self: Instance | undefined): Value | undefined {
    const derivation = derivationOf(owner, name);
    if (derivation !== undefined && !this.#making.has(derivation.code)) {
      const value = this.constant(derivation.code, unit, owner, self);
      return this.#initial(
        name,
        value.is === 'unknown' ? { ...value, name: `self.${name}` } : value,
        unit,
        owner,
      );
    }
    const code = owner.fields.get(name);
    const at = owner.parameters.findIndex((one) => one.name === (code?.is === 'name' ? code.name : name));
    const parameter = owner.parameters[at];
    const given =
      self?.args.find((one) => one.name === (parameter?.name ?? name)) ??
      self?.args.filter((one) => one.name === undefined)[at];
    // A data class takes its fields as keyword arguments.
    const isPassed = at >= 0 ? code === undefined || code.is === 'name' : owner.parameters.length === 0;
    if (given !== undefined && isPassed) return given.value;
    if (code !== undefined && (code.is !== 'name' || at < 0))
      return this.#initial(name, this.constant(code, unit, owner, self), unit, owner);
    if (parameter !== undefined) {
      const value = this.#omitted({ ...parameter, name: `self.${name}` }, unit, owner, self);
      return DURATION.test(name) ? this.#initial(name, value, unit, owner) : value;
    }
    return owner.types.has(name) ? this.#initial(name, undefined, unit, owner) : undefined;
  }

  /** The value of a constructor's parameter for which `self`, if it is known, has no argument. */
  #omitted(parameter: Parameter, unit: Unit, owner: Class | undefined, self: Value | undefined): Value {
    const byDefault = self?.is === 'instance' ? omittedDefault(parameter, self.args) : undefined;
    const isFinal = byDefault && !(owner && mayBeReplaced(owner, unit, this.#interpreter.symbols));
    return isFinal ? this.constant(byDefault, unit, owner) : this.argument(parameter, unit, owner);
  }

  /** Evaluates a constant once, without side effects. */
  constant(code: Code, unit: Unit, owner?: Scope['class'], self?: Value): Value {
    const known = self === undefined ? this.#constants.get(code) : undefined;
    if (known !== undefined) return known;
    // The definition may be recursive.
    if (this.#making.has(code)) return withOrigin(unknown('itself'), 'constant');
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
      (now, one, i) =>
        this.bind(
          one,
          (given.find((arg) => arg.name === one.name) ?? given.filter((arg) => !arg.name)[i])?.value ??
            this.#omitted(one, unit, owner, self),
          now,
          scope,
        ),
      START,
    );
    const value = this.#interpreter.evaluate(code, state, scope);
    this.#making.delete(code);
    if (self === undefined) this.#constants.set(code, value);
    return value;
  }
}

type Instance = Extract<Value, { is: 'instance' }>;

/** Returns `self` if its arguments went to the constructor of `owner`, so that they may decide the field. */
function instanceFor(field: string, owner: Class, self: Value | undefined): Instance | undefined {
  if (self?.is !== 'instance') return undefined;
  if (self.class === owner) return self;
  // A subclass without a constructor passes its arguments on.
  const hasConstructor = self.class.setUp !== undefined || self.class.parameters.length > 0;
  return DURATION.test(field) && !hasConstructor && inheritsFrom(self.class, owner) ? self : undefined;
}
