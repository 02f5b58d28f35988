// Walks and edits syntax trees, of Lua and of JavaScript alike.

/** `node` and all that it contains. */
export function nodesOf(node, found = []) {
  if (node.type) found.push(node);
  for (const child of Object.values(node)) if (child && typeof child === 'object') nodesOf(child, found);
  return found;
}

/** @param {{ start: number, end: number, text: string }[]} edits They must not overlap. */
export function edited(source, edits) {
  return edits
    .toSorted((a, b) => b.start - a.start)
    .reduce((result, { start, end, text }) => result.slice(0, start) + text + result.slice(end), source);
}
