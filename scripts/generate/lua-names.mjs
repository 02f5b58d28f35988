// Checks which names a Lua file defines and uses, for generate-lua.mjs. Each function throws on a fault.
import luaparse from 'luaparse';

/** What Redis gives a script, and Lua 5.4 servers do too. Add a name when a script needs it. Only the scripts for
 * BullMQ, which needs it too, use `cjson`. */
export const BUILT_IN =
  'cjson ipairs math pcall redis select string table tonumber tostring type unpack'.split(' ');
export const INPUTS = ['KEYS', 'ARGV'];

/** Lists a syntax tree's nodes, each before its children. */
export function nodesOf(node, nodes = []) {
  if (node.type) nodes.push(node);
  for (const child of Object.values(node)) if (child?.type || Array.isArray(child)) nodesOf(child, nodes);
  return nodes;
}

export function parse(file, source) {
  try {
    return luaparse.parse(source, {
      scope: true,
      locations: true,
      ranges: true,
      comments: false,
      luaVersion: '5.1',
    });
  } catch (error) {
    throw new Error(`${file}: ${error.message}`);
  }
}

export function fail(file, node, message) {
  throw new Error(`${file}:${node.loc.start.line}: ${message}`);
}

/** The identifiers that a statement or function binds or assigns to. */
export const targetsOf = (node) =>
  [node.variable, node.identifier, ...(node.variables ?? []), ...(node.parameters ?? [])].filter(
    (target) => target?.type === 'Identifier' && node.type !== 'MemberExpression',
  );

/**
 * Returns the names that a part defines: functions, and variables without a value in which those cache
 * something. It may contain nothing else, so including it has no effect.
 */
export function functionsOf(file, source) {
  return parse(file, source).body.flatMap((statement) => {
    if (statement.type === 'LocalStatement' && statement.init.length === 0)
      return statement.variables.map(({ name }) => name);
    if (statement.type !== 'FunctionDeclaration' || !statement.isLocal)
      fail(file, statement, 'a part may only define local functions');
    return statement.identifier.name;
  });
}

/**
 * Checks one file on its own, and returns the names that it takes from outside.
 *
 * @param known the constants, and the functions of the file's own includes
 * @param hidden names that it may not declare, because its includes would then see its variable
 */
export function checkNames(file, source, { isPart, known, hidden = [] }) {
  const used = new Set();
  for (const node of nodesOf(parse(file, source).body)) {
    for (const target of targetsOf(node)) {
      if (!target.isLocal) fail(file, target, `assigns to the global ${target.name}`);
      if (hidden.includes(target.name)) fail(file, target, `${target.name} hides a name that a part may use`);
    }
    // The name of a field has no `isLocal`.
    if (node.type !== 'Identifier' || node.isLocal === undefined) continue;
    if (INPUTS.includes(node.name)) {
      if (isPart) fail(file, node, `a part may not use ${node.name}: pass the value as a parameter`);
    } else if (!node.isLocal && !BUILT_IN.includes(node.name)) {
      if (!known.includes(node.name)) fail(file, node, `${node.name} is not defined: is an include missing?`);
      used.add(node.name);
    }
  }
  return used;
}
