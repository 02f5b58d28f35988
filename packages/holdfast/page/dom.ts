/** Builds elements without parsing HTML, so lock names are always text. */

type Child = Node | string | undefined | false;
type Properties = Readonly<Record<string, unknown>>;

export function h<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  properties: Properties = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[K] {
  return populate(document.createElement(tag), properties, children);
}

export function svg<K extends keyof SVGElementTagNameMap>(
  tag: K,
  properties: Properties = {},
  ...children: readonly Child[]
): SVGElementTagNameMap[K] {
  return populate(document.createElementNS('http://www.w3.org/2000/svg', tag), properties, children);
}

/** Properties that start with `on` are listeners; all others are attributes. */
function populate<E extends Element>(element: E, properties: Properties, children: readonly Child[]): E {
  for (const [name, value] of Object.entries(properties))
    if (name.startsWith('on')) Object.assign(element, { [name]: value });
    else if (value !== undefined && value !== false)
      element.setAttribute(name, value === true ? '' : String(value));
  for (const child of children) if (child) element.append(child);
  return element;
}

/** Writes only what has changed, so that a selection and a screen reader are not disturbed. */
export function setText(element: Element, text: string): void {
  if (element.textContent !== text) element.textContent = text;
}

/** Lets a name wrap after its colons, rather than in the middle of a word. */
export function breakable(name: string): (Node | string)[] {
  return name.split(/(?<=:)/).flatMap((part, i) => (i === 0 ? part : [h('wbr'), part]));
}
