/** Translates a parser's tree into `Code` by the rules of its language, one rule for each type of node. */
import type { Class, Code, Fn, Language, Parameter, Unit } from './code.ts';
import { enumMembersOf } from './enums.ts';
import { named, type Tree } from './tree.ts';

export type Rule = (tree: Tree, reader: Reader) => Code;
export type Rules = Readonly<Record<string, Rule>>;

interface NewFunction {
  readonly name: string;
  readonly line: number;
  readonly parameters: readonly Parameter[];
  readonly body: Tree | undefined;
  readonly isAsync?: boolean;
  readonly decorators?: readonly string[];
  readonly decoratedBy?: readonly Code[];
  /** Marks a constructor, whose assignments initialise the fields. */
  readonly constructs?: boolean;
  /** The receiver type of a method declared outside its class (Go). */
  readonly owner?: Class;
}

const SPREAD =
  /^(spread_(element|expression)|(list|dictionary)_splat|(hash_)?splat_argument|variadic_unpacking)$/;

const COMPUTES = new Set<Code['is']>(['call', 'binary', 'text', 'member']);

export class Reader {
  readonly unit: Unit;
  readonly #rules: Rules;
  #owner: Class | undefined;
  /** The receiver's name, in languages where a method chooses it. */
  selfName: string | undefined;
  /** The names of the current function's results (Go). */
  results: readonly string[] = [];

  constructor(path: string, language: Language, source: string, rules: Rules) {
    this.#rules = rules;
    this.unit = {
      path,
      language,
      text: source,
      constants: new Map(),
      functions: [],
      nested: [],
      imports: new Map(),
      modules: new Map(),
      renamed: new Set(),
      classes: [],
      enumMembers: new Set(),
      top: { is: 'nothing', line: 1 },
    };
  }

  get owner(): Class | undefined {
    return this.#owner;
  }

  get inFunction(): boolean {
    return this.#depth > 0;
  }

  text(tree: Tree | undefined): string {
    return tree === undefined ? '' : this.unit.text.slice(tree.start, tree.end);
  }

  /** A node type without a rule becomes the sequence of its children. */
  code(tree: Tree | undefined): Code {
    if (tree === undefined) return { is: 'nothing', line: 0 };
    for (const member of enumMembersOf(tree, (one) => this.text(one))) this.unit.enumMembers.add(member);
    const code = this.#translate(tree);
    if (COMPUTES.has(code.is) && code.start === undefined) [code.start, code.end] = [tree.start, tree.end];
    return SPREAD.test(tree.type) ? { ...code, spread: true } : code;
  }

  #translate(tree: Tree): Code {
    const rule = this.#rules[tree.type];
    if (rule !== undefined) return rule(tree, this);
    const parts = named(tree);
    if (parts.length === 1 && parts[0] !== undefined) return this.code(parts[0]);
    return this.block(parts, tree.line);
  }

  block(trees: readonly Tree[], line: number): Code {
    return { is: 'block', items: trees.map((tree) => this.code(tree)), line };
  }

  /** The function as a value. */
  fn(declared: NewFunction): Code {
    const owner = declared.owner ?? this.#owner;
    // A function nested in a method shares its class, but is not a method.
    const outer = this.#owner;
    this.#owner = owner;
    this.#depth++;
    const body = this.code(declared.body);
    this.#depth--;
    this.#owner = outer;
    const { name, line, parameters, isAsync = false, decorators = [], decoratedBy = [] } = declared;
    const fn: Fn = {
      name,
      line,
      parameters,
      body,
      isAsync,
      decorators,
      decoratedBy,
      unit: this.unit,
      ...(owner && { owner }),
    };
    if (this.#depth === 0 || declared.owner !== undefined) {
      this.unit.functions.push(fn);
      if (owner !== undefined && !owner.methods.has(name)) owner.methods.set(name, fn);
    } else if (name !== '') this.unit.nested.push(fn);
    if (declared.constructs && owner !== undefined) {
      if (parameters.length >= owner.parameters.length) [owner.parameters, owner.setUp] = [parameters, body];
      fieldsFrom(body, owner);
    }
    return { is: 'function', fn, line };
  }
  #depth = 0;

  /** Declares a named function. */
  declare(declared: NewFunction): Code {
    const value = this.fn(declared);
    if (this.#owner !== undefined && this.#depth === 0) return { is: 'nothing', line: declared.line };
    return {
      is: 'assign',
      declares: true,
      target: { is: 'name', name: declared.name, line: declared.line },
      value,
      line: declared.line,
    };
  }

  class(
    name: string,
    line: number,
    about: Partial<Pick<Class, 'path' | 'parents' | 'mixins' | 'parameters'>>,
    body: () => void,
  ): Code {
    const { path = [name], parents = [], mixins = [], parameters = [] } = about;
    const declared: Class = {
      name,
      line,
      path: [...(this.#owner?.path ?? []), ...path],
      parents,
      mixins,
      parameters,
      fields: new Map(),
      types: new Map(),
      settings: new Set(),
      methods: new Map(),
    };
    for (const { name: field, type } of parameters) if (type) declared.types.set(field, type);
    this.unit.classes.push(declared);
    const [owner, depth] = [this.#owner, this.#depth];
    this.#owner = declared;
    this.#depth = 0;
    body();
    this.#owner = owner;
    this.#depth = depth;
    return { is: 'nothing', line };
  }

  /** The class of a method that is declared outside it (Go, `X.prototype.f`), created on first use. */
  classNamed(name: string, line: number): Class {
    const known = this.unit.classes.find((one) => one.name === name);
    if (known !== undefined) return known;
    this.class(name, line, {}, () => {});
    return this.classNamed(name, line);
  }

  /** Declares a constant or field in the enclosing class, or else in the file. */
  declareField(name: string, value: Code | undefined, type?: string): void {
    if (value !== undefined) (this.#owner?.fields ?? this.unit.constants).set(name, value);
    if (type) this.#owner?.types.set(name, type);
  }
}

function fieldsFrom(body: Code, owner: Class): void {
  if (body.is === 'block') for (const item of body.items) fieldsFrom(item, owner);
  if (body.is !== 'assign') return;
  const { target, value } = body;
  const isField =
    (target.is === 'member' && target.of.is === 'self') ||
    (target.is === 'name' && owner.types.has(target.name));
  if (isField) owner.fields.set(target.name, value);
}
