// Checks and inlines the names that a Lua script gives its inputs, for generate-lua.mjs. A script begins with
// declarations such as `local lockKey, fenceKey = KEYS[1], KEYS[2]`. It has to mean the same with and without
// inlining, because other clients run the files as they are.
import { fail, INPUTS, nodesOf, parse, targetsOf } from './lua-names.mjs';

const isElement = (node) => node.type === 'IndexExpression' && INPUTS.includes(node.base.name);
const isPosition = (node) => isElement(node) && node.index.type === 'NumericLiteral';
const positionOf = ({ base, index }) => `${base.name}[${index.value}]`;
const isDeclaration = ({ type, variables, init }) =>
  type === 'LocalStatement' && init.length === variables.length && init.every(isPosition);

/** Returns a map from each declared name to its position, such as `KEYS[1]`. */
function inputsOf(file, declarations) {
  const inputs = new Map();
  const counts = { KEYS: 0, ARGV: 0 };
  for (const { variables, init } of declarations)
    for (const [i, variable] of variables.entries()) {
      const { name } = variable;
      const table = init[i].base.name;
      const next = `${table}[${++counts[table]}]`;
      if (inputs.has(name) || INPUTS.includes(name)) fail(file, variable, `shadows the input ${name}`);
      if (positionOf(init[i]) !== next) fail(file, variable, `${name} is out of order: ${next} comes next`);
      inputs.set(name, next);
    }
  return inputs;
}

/** The header lists the same inputs as the declarations, in the same order, and then the replies. */
function checkHeader(file, header, inputs) {
  const listed = header.match(/(?<=^-- )(KEYS|ARGV)\[\d+\] \w+/gm) ?? [];
  const declared = [...inputs].map(([name, position]) => `${position} ${name}`);
  for (let i = 0; i < Math.max(listed.length, declared.length); i++)
    if (listed[i] !== declared[i])
      throw new Error(
        `${file}: the header has ${listed[i] ?? 'nothing'} where the script declares ${declared[i] ?? 'nothing'}`,
      );
  if (!/^-- Returns /m.test(header)) throw new Error(`${file}: the header has no "Returns" line`);
}

/** Refuses a node that would change what a name means, or that reads an input without its name. */
function checkNode(file, node, inputs) {
  const isAssignment = node.type === 'AssignmentStatement';
  for (const { name } of targetsOf(node))
    if (inputs.has(name) || INPUTS.includes(name))
      fail(file, node, `${isAssignment ? 'assigns to' : 'shadows'} the input ${name}`);
  const element = isAssignment && node.variables.find(isElement);
  if (element) fail(file, node, `assigns to an element of ${element.base.name}`);
  if (isPosition(node)) fail(file, node, `use a name for ${positionOf(node)}, declared below the header`);
}

/** Returns a script without its declarations, and with each name replaced by its position. */
export function inlineInputs(file, source) {
  const { body } = parse(file, source);
  const header = source.slice(0, body[0]?.range[0]);
  const declarations = [];
  while (body.length > 0 && isDeclaration(body[0])) declarations.push(body.shift());
  const inputs = inputsOf(file, declarations);
  checkHeader(file, header, inputs);

  const nodes = nodesOf(body);
  for (const node of nodes) checkNode(file, node, inputs);
  // The name of a field has no `isLocal`.
  const uses = nodes.filter((node) => node.isLocal && inputs.has(node.name));
  for (const name of inputs.keys())
    if (!uses.some((use) => use.name === name)) throw new Error(`${file}: does not use the input ${name}`);

  const edits = [
    ...declarations.map(({ range }) => [...range, '']),
    ...uses.map(({ range, name }) => [...range, inputs.get(name)]),
  ];
  return edits
    .sort(([a], [b]) => b - a)
    .reduce(
      (text, [start, end, replacement]) => text.slice(0, start) + replacement + text.slice(end),
      source,
    );
}
