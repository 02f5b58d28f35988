/** The names that `promisify` and `bind` give to the commands of a client. */
import type { Code, Unit } from '../../syntax/code.ts';
import { verbOf } from '../../syntax/verbs.ts';

export interface Alias {
  /** The file that defines it. */
  readonly unit: Unit;
  readonly command: string;
  /** The object whose method it is. */
  readonly client: Code;
}

const ADAPTS = /^(bind|promisify|denodeify|nbind|thunkify)$/;

/** Takes a file's definitions in order, since `raw = promisify(client.set)` may be bound later. */
export class AliasReader {
  readonly #unit: Unit;
  readonly #methods = new Map<string, Alias | undefined>();

  constructor(unit: Unit) {
    this.#unit = unit;
  }

  /** The alias that this makes. A bare `client.set` is only a step, since it may be any property. */
  define(name: string, code: Code): Alias | undefined {
    const method = this.#methodIn(code);
    this.#methods.set(name, method);
    return code.is === 'call' ? method : undefined;
  }

  /** `const { set } = client` */
  destructure(pattern: Code & { is: 'object' }, of: Code): void {
    for (const [key, local] of pattern.entries)
      if (key.is === 'constant' && local.is === 'name')
        this.define(local.name, { is: 'member', of, name: String(key.value), line: key.line });
  }

  #methodIn(code: Code | undefined): Alias | undefined {
    if (code?.is === 'call' && ADAPTS.test(code.name))
      return this.#methodIn(code.name === 'bind' ? code.of : code.args[0]?.value);
    if (code?.is === 'name' || (code?.is === 'member' && code.of.is === 'self'))
      return this.#methods.get(code.name);
    if (code?.is !== 'member' || verbOf(code.name) === undefined) return undefined;
    return { unit: this.#unit, command: code.name, client: code.of };
  }
}
