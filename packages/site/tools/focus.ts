/** Keeps the keyboard's place, which VitePress's router and its search dialog would lose. */
/// <reference lib="dom" />
import type { Router } from 'vitepress';
import { nextTick } from 'vue';
import { linkTarget } from './link-target.ts';

const DIALOG = '.VPLocalSearchBox';

/** After a link or a result, Tab continues at its target; after a cancelled search, where it was before. */
export function keepFocus(router: Router): void {
  /** What gets the focus once the search has closed. */
  let place: HTMLElement | null = null;

  function focusPlace(): void {
    const element = place?.isConnected ? place : document.getElementById('VPContent');
    if (!element || document.querySelector(DIALOG)) return;
    if (element.tabIndex < 0) element.tabIndex = -1;
    element.focus({ preventScroll: true });
  }

  async function follow(): Promise<void> {
    await nextTick();
    place = linkTarget();
    if (place) focusPlace();
  }
  router.onAfterRouteChange = follow;
  addEventListener('hashchange', follow);

  addEventListener('focusin', ({ target, relatedTarget }) => {
    if (isInDialog(target) && !isInDialog(relatedTarget)) place = relatedTarget as HTMLElement | null;
  });
  new MutationObserver((changes) => {
    // The dialog's focus trap moves the focus in a timer, so this has to come later.
    if (changes.some(({ removedNodes }) => [...removedNodes].some(isInDialog))) setTimeout(focusPlace);
  }).observe(document.body, { childList: true });
}

const isInDialog = (node: EventTarget | null): boolean => node instanceof Element && !!node.closest(DIALOG);
