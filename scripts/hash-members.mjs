// A bundler plugin that turns TypeScript's `private` members into `#` members, which an application's
// minifier can shorten. The source keeps `private`, which allows parameter properties and destructuring.
import { readFileSync } from 'node:fs';
import { parseSync } from 'rolldown/utils';
import { edited, nodesOf } from './syntax.mjs';

/** Users get instances of these, and may wrap them in a Proxy, through which `#` members do not work. */
const HANDED_OUT = /[\\/]dist[\\/](integrations[\\/]|clients[\\/]subscriptions\.js)/;

export const hashMembers = {
  name: 'hash-members',
  transform: {
    filter: { id: { include: /[\\/]dist[\\/]/, exclude: HANDED_OUT } },
    handler(code, id) {
      const sourceFile = id.replace(/^(.*[\\/])dist([\\/].*)\.js$/, '$1src$2.ts');
      return withHashMembers(code, readFileSync(sourceFile, 'utf8'));
    },
  },
};

/** @param source the TypeScript from which `code` was compiled, since only that says what is private */
export function withHashMembers(code, source) {
  if (!source.includes('private ')) return code;
  const declared = classesOf('source.ts', source);
  const edits = classesOf('code.js', code).flatMap((one, i) => editsOf(one, privateNamesOf(declared[i])));
  return edited(code, edits);
}

const classesOf = (file, text) =>
  nodesOf(parseSync(file, text).program).filter(({ type }) => type === 'ClassBody');

function privateNamesOf({ body }) {
  const ownConstructor = body.find(({ kind }) => kind === 'constructor');
  return [...body.filter((member) => member !== ownConstructor), ...(ownConstructor?.value.params ?? [])]
    .filter(({ accessibility }) => accessibility === 'private')
    .map(({ key, parameter }) => (key ?? parameter.left ?? parameter).name);
}

const isThis = (node) => node?.type === 'ThisExpression';
const isPlain = ({ computed, value }) => !computed && value?.type === 'Identifier';
const hasItsOwnThis = ({ type }) => type === 'FunctionExpression' || type === 'FunctionDeclaration';

/**
 * Only `this.name` and `const { name } = this` are rewritten. Without types, any other property of that name
 * in the class might be the member of an instance, so such a member stays as it is.
 */
function editsOf(classBody, privateNames) {
  const nodes = nodesOf(classBody);
  const methods = classBody.body.map(({ value }) => value);
  const nested = nodes.filter((node) => hasItsOwnThis(node) && !methods.includes(node));
  const foreign = new Set(nested.flatMap((node) => nodesOf(node)));
  const isInstance = (node) => isThis(node) && !foreign.has(node);

  const accesses = nodes.filter(({ type, computed }) => type === 'MemberExpression' && !computed);
  const destructurings = nodes.filter(({ id, init }) => isInstance(init) && id.properties?.every(isPlain));
  const ownKeys = [
    ...classBody.body.map(({ key }) => key),
    ...accesses.filter(({ object }) => isInstance(object)).map(({ property }) => property),
  ];
  const otherKeys = [
    ...accesses.filter(({ object }) => !isInstance(object)).map(({ property }) => property),
    ...nodes
      .filter((node) => node.type === 'ObjectPattern' && !destructurings.some(({ id }) => id === node))
      .flatMap(({ properties }) => properties.map(({ key }) => key)),
  ];
  const names = privateNames.filter((name) => !otherKeys.some((key) => key?.name === name));
  const isHashed = (key) => key?.type === 'Identifier' && names.includes(key.name);

  const read = ({ key, value }) => `${value.name} = this.${isHashed(key) ? '#' : ''}${key.name}`;
  return [
    ...ownKeys.filter(isHashed).map((key) => ({ ...key, text: `#${key.name}` })),
    ...destructurings
      .filter(({ id }) => id.properties.some(({ key }) => isHashed(key)))
      .map((node) => ({ ...node, text: node.id.properties.map(read).join(', ') })),
  ];
}
