/** Callers that the analysis did not follow, such as those behind an interface. Only their syntax is known. */
import { familyOf } from '../analysis/symbols/symbols.ts';
import type { Call, Code, Fn, Unit } from '../syntax/code.ts';
import { namesIn, walk } from '../syntax/walk.ts';
import { LOCK, RELEASE, words } from '../vocabulary.ts';

/** Whether a call that may be of this function, and is not at a `traced` `file:line`, ignores the result. */
export function hasUncheckedCall(units: readonly Unit[], fn: Fn, traced: ReadonlySet<string>): boolean {
  const mayCall = ({ name, of, args }: Call): boolean =>
    name === fn.name &&
    args.length <= fn.parameters.length &&
    (args.length > 0 || fn.parameters.every(({ byDefault }) => byDefault)) &&
    // Pools have an `acquire()` too.
    (args.length > 0 ? LOCK.test(words(name, ...namesIn(of), ...namesIn(args[0]?.value))) : of === undefined);
  return units
    .filter((unit) => familyOf(unit) === familyOf(fn.unit))
    .some(({ path, functions }) =>
      functions.some(({ body }) =>
        nodesOf(body).some(
          (code) =>
            code.is === 'call' &&
            mayCall(code) &&
            !traced.has(`${path}:${code.line}`) &&
            !isChecked(code, body),
        ),
      ),
    );
}

function nodesOf(code: Code | undefined): Code[] {
  const nodes: Code[] = [];
  if (code !== undefined) walk(code, (one) => nodes.push(one));
  return nodes;
}

/** The result is returned, or decides about more than the release. */
function isChecked(call: Call, body: Code): boolean {
  const nodes = nodesOf(body);
  const variables = nodes.flatMap((code) =>
    code.is === 'assign' && nodesOf(code.value).includes(call) ? namesIn(code.target) : [],
  );
  const uses = (code: Code | undefined): boolean =>
    nodesOf(code).some(
      (one) => one === call || ('name' in one && one.is !== 'call' && variables.includes(one.name)),
    );
  const matters = (code: Code): boolean =>
    /^(return|throw|continue|break)$/.test(code.is) ||
    (code.is === 'call' &&
      !RELEASE.test(words(code.name)) &&
      !/^(warn\w*|error|info|debug|log)$/i.test(code.name));
  return (
    (body.is !== 'block' && uses(body)) ||
    nodes.some(
      (code) =>
        (code.is === 'return' && uses(code.value)) ||
        (code.is === 'loop' && uses(code.test)) ||
        (code.is === 'if' && uses(code.test) && [...nodesOf(code.then), ...nodesOf(code.else)].some(matters)),
    )
  );
}
