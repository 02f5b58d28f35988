/** The language-independent intermediate representation that each parse tree is translated into. */

interface Node {
  /** The first line, 1-based. */
  readonly line: number;
  /** Offsets in the file's text, for an expression that computes a value. */
  start?: number;
  end?: number;
  /** `...items`, `*items`, `**options` */
  readonly spread?: true;
  /** It is the operand of `await`. */
  readonly awaited?: true;
  /** It is the operand of a cast in PHP, which changes the value's type. */
  readonly isConverted?: true;
  /** `null`: Kotlin's `value!!` and `value as Type`. `falsy`: the condition of an `assert` statement. */
  readonly throwsIf?: 'null' | 'falsy';
}

export interface Argument {
  readonly name?: string;
  /** A Ruby block that follows a known number of arguments, so that any further ones were left out. */
  readonly isBlock?: true;
  readonly value: Code;
}

export interface Catch {
  /** The names of the types that it catches; none = all. */
  readonly types: readonly string[];
  readonly name?: string;
  readonly body: Code;
  readonly line: number;
}

export interface Resource {
  readonly name?: Code;
  readonly value: Code;
}

/** A Redis command in the arguments of a call: `run('SET', key, token, 'NX')`. */
export interface SpelledCommand {
  readonly name: string;
  readonly operands: readonly Code[];
}

export type Code =
  | (Node & {
      readonly is: 'constant';
      readonly value: string | number | boolean | null;
      /** JavaScript's `undefined`, whose value here is `null`. */
      readonly isUndefined?: true;
    })
  | (Node & { readonly is: 'name'; readonly name: string })
  | (Node & { readonly is: 'self' })
  | (Node & { readonly is: 'member'; readonly of: Code; readonly name: string })
  | (Node & { readonly is: 'index'; readonly of: Code; readonly index: Code })
  | (Node & { readonly is: 'text'; readonly parts: readonly Code[] })
  | (Node & {
      readonly is: 'call';
      readonly of?: Code;
      readonly name: string;
      readonly args: readonly Argument[];
      /** `new X(…)` */
      readonly makes?: boolean;
      /** `receiver?.name(…)` in JavaScript */
      readonly isOptional?: true;
      /** Set by `markSpelledCommands`, once all files are parsed. */
      spells?: SpelledCommand;
      /** Set by the interpreter once it has found the function that is called. An `iterator` is also `async`. */
      callee?: 'async' | 'iterator' | 'plain';
    })
  | (Node & {
      readonly is: 'binary';
      readonly op: string;
      readonly left: Code;
      readonly right: Code;
      /** It is written `===` or `!==`. */
      readonly isStrict?: true;
    })
  | (Node & { readonly is: 'not'; readonly value: Code })
  | (Node & {
      readonly is: 'assign';
      readonly target: Code;
      readonly value: Code;
      readonly declares?: boolean;
    })
  | (Node & { readonly is: 'object'; readonly entries: readonly (readonly [Code, Code])[] })
  | (Node & { readonly is: 'list'; readonly items: readonly Code[] })
  | (Node & { readonly is: 'function'; readonly fn: Fn })
  /** A sequence, which evaluates to its last expression. */
  | (Node & { readonly is: 'block'; readonly items: readonly Code[] })
  | (Node & { readonly is: 'if'; readonly test: Code; readonly then: Code; readonly else?: Code })
  /** Without a test it ends by `break` or `return` alone. */
  | (Node & {
      readonly is: 'loop';
      readonly test?: Code;
      readonly body: Code;
      readonly after?: Code;
      readonly testLast?: boolean;
      /** The variable whose items a for-each loop visits. */
      readonly over?: string;
    })
  | (Node & {
      readonly is: 'try';
      readonly body: Code;
      readonly catches: readonly Catch[];
      readonly otherwise?: Code;
      readonly finally?: Code;
    })
  | (Node & { readonly is: 'using'; readonly resources: readonly Resource[]; readonly body: Code })
  | (Node & { readonly is: 'return'; readonly value?: Code })
  | (Node & { readonly is: 'throw'; readonly value?: Code })
  | (Node & { readonly is: 'break' | 'continue' | 'retry' })
  | (Node & { readonly is: 'yield'; readonly value?: Code })
  /** Runs when the function ends (Go). */
  | (Node & { readonly is: 'defer'; readonly call: Code })
  /** Runs concurrently (a goroutine, a thread). */
  | (Node & { readonly is: 'spawn'; readonly call: Code })
  /** `unset`: the variable of a declaration without a value, as in `let lock;`. */
  | (Node & { readonly is: 'nothing'; readonly unset?: Code });

export interface Parameter {
  readonly name: string;
  readonly type?: string;
  readonly byDefault?: Code;
  /** It has a default that is not translated, as is the case for the functions of Kotlin. */
  readonly optional?: true;
  /** The destructuring pattern, if the parameter is one. */
  readonly pattern?: Code;
  /** Collects the remaining positional (`...args`) or keyword (`**kwargs`) arguments. */
  readonly rest?: 'positional' | 'keyword';
  /** Spring injects it from the configuration. */
  readonly configured?: boolean;
}

export interface Fn {
  readonly name: string;
  readonly parameters: readonly Parameter[];
  readonly body: Code;
  readonly line: number;
  readonly owner?: Class;
  readonly unit: Unit;
  /** It is declared `async` (JavaScript, Python, C#). */
  readonly isAsync?: boolean;
  /** Decorators and annotations: `@contextmanager`, `@Scheduled`. */
  readonly decorators: readonly string[];
  /** The same as expressions, in Python and JavaScript, where a decorator is a function that may take a lock. */
  readonly decoratedBy?: readonly Code[];
  /** Set by `markForwarder` if it hands a command from its arguments to a Redis client. */
  forwards?: {
    /** Its calls of the client. There are none if it goes through another forwarder. */
    readonly calls: ReadonlySet<Call>;
    /** It sends the command as it was given. */
    readonly verbatim: boolean;
  };
}

export interface Class {
  readonly name: string;
  readonly line: number;
  /** The names of the enclosing classes and modules, and then its own. */
  readonly path: readonly string[];
  readonly parents: readonly string[];
  /** Ruby's included modules as they are written, in the order of method lookup. */
  readonly mixins: readonly string[];
  /** Constants and field initialisers, including assignments in the constructor. */
  readonly fields: Map<string, Code>;
  readonly types: Map<string, string>;
  /** The fields that Spring injects from the configuration. */
  readonly settings: Set<string>;
  readonly methods: Map<string, Fn>;
  /** The constructor's parameters. */
  parameters: readonly Parameter[];
  /** The constructor's body. */
  setUp?: Code;
}

export type Language =
  | 'javascript'
  | 'typescript'
  | 'tsx'
  | 'python'
  | 'java'
  | 'kotlin'
  | 'go'
  | 'php'
  | 'ruby'
  | 'csharp'
  | 'lua';

/** One file. */
export interface Unit {
  readonly path: string;
  readonly language: Language;
  readonly text: string;
  readonly constants: Map<string, Code>;
  readonly functions: Fn[];
  /** Named functions that are declared inside other functions. */
  readonly nested: Fn[];
  readonly classes: Class[];
  /** `Enum.Member`, for each member that differs from the others of its enum. */
  readonly enumMembers: Set<string>;
  /** For a name that is imported from a relative path, that path without its extension (JavaScript). */
  readonly imports: Map<string, string>;
  /** For a name that is imported from any module, that module as it is written (JavaScript, Python). */
  readonly modules: Map<string, string>;
  /** The original names of what is imported with `as` (JavaScript, Python). */
  readonly renamed: Set<string>;
  /** The top-level code. */
  top: Code;
}

export type Call = Extract<Code, { is: 'call' }>;

export const isJavaScript = (language: Language): boolean => isJsOrTs(language) || language === 'tsx';

/** JavaScript or TypeScript, but not TSX. */
export const isJsOrTs = (language: Language): boolean =>
  language === 'javascript' || language === 'typescript';
