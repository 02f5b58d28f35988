/**
 * Redraws in place. The browser drops a click if its element is replaced between the press and the release,
 * and the focus and the scroll position would be lost as well.
 */

type Drawn = HTMLElement | SVGElement;

/**
 * Like `replaceChildren`, but updates the nodes that are already there. An element with a `data-key` is kept
 * wherever it moves, and never stands for another key. A wanted node that is already there is left as it is.
 */
export function patchChildren(parent: Element, ...wanted: readonly Node[]): void {
  const old = [...parent.childNodes];
  const keyed = new Map(old.map((node) => [keyOf(node), node]));
  const unkeyed = old.filter((node) => keyOf(node) === undefined);
  const nodes = wanted.map((node) => {
    const kept = keyOf(node) === undefined ? unkeyed.shift() : keyed.get(keyOf(node));
    if (kept === node || kept?.nodeName !== node.nodeName) return node;
    if (kept instanceof Element) patchElement(kept as Drawn, node as Drawn);
    else if (kept.nodeValue !== node.nodeValue) kept.nodeValue = node.nodeValue;
    return kept;
  });
  const staying = new Set(nodes);
  for (const node of old) if (!staying.has(node)) node.remove();
  // Moving an element takes its focus away, so the others move around the one that has it.
  const focused = nodes.findIndex(
    (node) => node.parentNode === parent && node.contains(document.activeElement),
  );
  let next = parent.firstChild;
  for (const [i, node] of nodes.entries()) {
    if (node === next || i === focused) next = node.nextSibling;
    else parent.insertBefore(node, next);
  }
}

/** Like `patchChildren`. If the element with the focus goes, the view around it takes the focus. */
export function patchView(parent: Element, ...wanted: readonly Node[]): void {
  const focused = document.activeElement;
  patchChildren(parent, ...wanted);
  if (focused?.isConnected === false) parent.closest('section')?.focus({ preventScroll: true });
}

function keyOf(node: Node): string | undefined {
  return (node as Partial<Drawn>).dataset?.key;
}

function patchElement(kept: Drawn, wanted: Drawn): void {
  for (const name of kept.getAttributeNames()) if (!wanted.hasAttribute(name)) kept.removeAttribute(name);
  for (const { name, value } of wanted.attributes) {
    if (kept.getAttribute(name) === value) continue;
    // The content security policy forbids setting this one as an attribute.
    if (name === 'style') kept.style.cssText = value;
    else kept.setAttribute(name, value);
  }
  kept.onclick = wanted.onclick;
  kept.onkeydown = wanted.onkeydown;
  patchChildren(kept, ...wanted.childNodes);
}
