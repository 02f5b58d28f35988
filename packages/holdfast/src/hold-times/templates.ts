/**
 * Groups names: `order:4711:pay` belongs to `order:*:pay`, so that the locks of a million orders are one row in a table, and one series in
 * a chart.
 */

const UUID = '[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}';
const HEX = '(?=[a-f]*\\d)[0-9a-f]{8,}';
/** Ids that mix letters and digits, like `01ARZ3NDEKTSV4RRFFQ69G5FAV`, but not words with a number, like `customer42`. */
const MIXED = '(?=\\w{8})\\w*?\\d[a-z]\\w*';
/** A number, or a date with or without a time. */
const NUMBER = '\\d+(?:[-.]\\d+)*(?:T[\\d:.]+Z?)?';
const VARIABLE = new RegExp(`\\b(?:${UUID}|${HEX}|${MIXED})\\b|${NUMBER}`, 'gi');
/**
 * The bound on the number of groups. Names may differ in words, like `user:alice` and `user:bob`. After 100 groups, further names are
 * grouped by their first word, as `user:*`; after another 100, all further names are in the group `*`.
 */
const MOST = 100;

export class Templates {
  private readonly known = new Set<string>();
  /** A cache of one entry, since the same name mostly comes several times in a row. */
  private last = { name: '', template: '' };

  /** @param own the user's function that groups names; it takes precedence */
  constructor(private readonly own?: ((name: string) => string) | undefined) {}

  of(name: string): string {
    if (name !== this.last.name) this.last = { name, template: this.find(name) };
    return this.last.template;
  }

  private find(name: string): string {
    const template = this.ownOf(name) ?? name.replace(VARIABLE, '*');
    if (this.admits(template, MOST)) return template;
    const family = template.replace(/^([^:/.|#_-]*[:/.|#_-]?).*$/s, '$1*');
    return this.admits(family, 2 * MOST) ? family : '*';
  }

  private admits(template: string, most: number): boolean {
    if (this.known.has(template)) return true;
    if (this.known.size >= most) return false;
    this.known.add(template);
    return true;
  }

  /** What the user's function returns; `undefined` if that is the name itself. An error in it must not affect the lock. */
  private ownOf(name: string): string | undefined {
    try {
      const template = this.own?.(name);
      return typeof template === 'string' && template !== name ? template : undefined;
    } catch {
      return undefined;
    }
  }
}

const byInstance = new WeakMap<object, Templates>();

/** The groups of an instance, shared so that `advice()` and telemetry group its names alike. */
export function templatesOf(session: { template: ((name: string) => string) | undefined }): Templates {
  const templates = byInstance.get(session) ?? new Templates(session.template);
  byInstance.set(session, templates);
  return templates;
}
