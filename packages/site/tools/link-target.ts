/** The element that the address points at, such as a heading. */
/// <reference lib="dom" />
import { nextTick } from 'vue';

/** `:target` would miss the addresses that the router sets. */
export const linkTarget = (): HTMLElement | null =>
  document.getElementById(decodeURIComponent(location.hash.slice(1)));

/** An anchor such as `#100%` cannot be decoded, which would make `linkTarget` and VitePress's outline throw. */
export function dropMalformedAnchor(): void {
  try {
    linkTarget();
  } catch {
    history.replaceState(history.state, '', location.pathname + location.search);
  }
}

/** Makes a change to the page's height, and scrolls so that a target on the screen does not move. */
export async function keepingTargetInPlace(change: () => void): Promise<void> {
  // The router scrolls in the next frame, to a position that it has already measured.
  await new Promise(requestAnimationFrame);
  const target = linkTarget();
  const before = target?.getBoundingClientRect().top ?? -1;
  change();
  await nextTick();
  if (target && before >= 0 && before < innerHeight) scrollBy(0, target.getBoundingClientRect().top - before);
}
