/** The element that the address points at, such as a heading. */
/// <reference lib="dom" />
import { nextTick } from 'vue';

/** `:target` would miss the addresses that the router sets. */
export function linkTarget(): HTMLElement | null {
  try {
    return document.getElementById(decodeURIComponent(location.hash.slice(1)));
  } catch {
    // An anchor such as `#100%` cannot be decoded, so it names nothing.
    return null;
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
