/** Makes a long press act like a right click, including in browsers that do not do so natively (iOS). */
import { type RefObject, useEffect } from 'react';

const PRESS_MS = 450;
const MOVED_PX = 10;

/** Calls `press` when an element that matches the `pick` selector is long-pressed. */
export function useLongPress(
  box: RefObject<HTMLElement | null>,
  pick: string,
  press: (what: HTMLElement) => void,
): void {
  useEffect(() => {
    const node = box.current;
    if (node === null) return;
    let timer: ReturnType<typeof setTimeout> | undefined;
    let from = { x: 0, y: 0 };
    let isPressed = false;
    const end = (): void => clearTimeout(timer);
    const begin = (e: PointerEvent): void => {
      end();
      isPressed = false;
      const what = (e.target as Element).closest<HTMLElement>(pick);
      if (e.pointerType !== 'touch' || what === null) return;
      from = { x: e.clientX, y: e.clientY };
      timer = setTimeout(() => {
        isPressed = true;
        press(what);
      }, PRESS_MS);
    };
    const move = (e: PointerEvent): void => {
      if (Math.hypot(e.clientX - from.x, e.clientY - from.y) > MOVED_PX) end();
    };
    // Suppress the click that fires when the finger is lifted.
    const click = (e: MouseEvent): void => {
      if (!isPressed) return;
      isPressed = false;
      e.preventDefault();
      e.stopPropagation();
    };
    const handlers = [
      ['pointerdown', begin],
      ['pointermove', move],
      ['pointerup', end],
      ['pointercancel', end],
      ['click', click],
    ] as const;
    for (const [name, handler] of handlers)
      node.addEventListener(name, handler as EventListener, { capture: true });
    return () => {
      end();
      for (const [name, handler] of handlers)
        node.removeEventListener(name, handler as EventListener, { capture: true });
    };
  }, [box, pick, press]);
}
