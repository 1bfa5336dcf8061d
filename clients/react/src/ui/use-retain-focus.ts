/**
 * Keeps focus inside a section of the page when the focused control disappears after being used. Focus moves to the
 * control that replaces it instead of falling back to the body.
 */
import { type RefObject, useEffect } from 'react';

const CONTROLS = 'button:not(:disabled), input, textarea, a[href]';

/** If `box` does not contain any focusable elements, it takes focus itself (tabIndex -1). */
export function useRetainFocus(box: RefObject<HTMLElement | null>): void {
  useEffect(() => {
    const node = box.current;
    if (node === null) return;
    const controls = (): HTMLElement[] =>
      [...node.querySelectorAll<HTMLElement>(CONTROLS)].filter(
        (each) => each.offsetParent !== null,
      );
    let at = -1;
    const note = (e: FocusEvent): void => {
      at = controls().findIndex((each) => each === e.target);
    };
    // Clicking outside any control clears focus on purpose, so do not restore it.
    const leave = (): void => {
      at = -1;
    };
    const observer = new MutationObserver(() => {
      const isLost = document.activeElement === null || document.activeElement === document.body;
      if (at === -1 || !isLost) return;
      const all = controls();
      (all[Math.min(at, all.length - 1)] ?? node).focus();
    });
    node.addEventListener('focusin', note);
    document.addEventListener('pointerdown', leave, { capture: true });
    observer.observe(node, { childList: true, subtree: true });
    return () => {
      node.removeEventListener('focusin', note);
      document.removeEventListener('pointerdown', leave, { capture: true });
      observer.disconnect();
    };
  }, [box]);
}
