import type { Code } from './code.ts';

/** Every part of the code, the outer ones first; also what is in functions inside of it. */
export function walk(code: Code, visit: (code: Code) => void): void {
  visit(code);
  for (const part of parts(code)) walk(part, visit);
}

function parts(code: Code): readonly Code[] {
  return all(code).filter((part): part is Code => part !== undefined);
}

function all(code: Code): readonly (Code | undefined)[] {
  switch (code.is) {
    case 'member':
      return [code.of];
    case 'index':
      return [code.of, code.index];
    case 'text':
      return code.parts;
    case 'call':
      return [code.of, ...code.args.map(({ value }) => value)];
    case 'binary':
      return [code.left, code.right];
    case 'not':
    case 'return':
    case 'throw':
    case 'yield':
      return [code.value];
    case 'assign':
      return [code.target, code.value];
    case 'object':
      return code.entries.flat();
    case 'list':
    case 'block':
      return code.items;
    case 'function':
      return [code.fn.body];
    case 'if':
      return [code.test, code.then, code.else];
    case 'loop':
      return [code.test, code.body, code.after];
    case 'try':
      return [code.body, ...code.catches.map(({ body }) => body), code.otherwise, code.finally];
    case 'using':
      return [...code.resources.flatMap(({ name, value }) => [name, value]), code.body];
    case 'defer':
    case 'spawn':
      return [code.call];
    default:
      return [];
  }
}
