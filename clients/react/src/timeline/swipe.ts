/** Detects a swipe in the reading direction on a message. The browser cancels the pointer if the user scrolls instead. */
import { getFlip } from '../i18n/direction.ts';

interface Swipe {
  readonly row: HTMLElement;
  readonly startX: number;
  readonly run: () => void;
}

const START_PX = 12;
const TRIGGER_PX = 48;
const OFFSET_PX_MAX = 72;

/** `findAction` returns undefined for a row that cannot be swiped. */
export function watchSwipes(
  timeline: HTMLElement,
  findAction: (row: HTMLElement) => (() => void) | undefined,
  signal: AbortSignal,
): void {
  let swipe: Swipe | undefined;
  const reset = (): void => {
    swipe?.row.removeAttribute('data-swipe');
    swipe = undefined;
  };
  const start = (e: PointerEvent): void => {
    reset();
    const target = e.target as Element;
    // The photo viewer and the media players have their own horizontal gestures.
    if (e.pointerType !== 'touch' || !e.isPrimary || target.closest('dialog, video, input')) return;
    const row = target.closest<HTMLElement>('.row');
    const run = row && findAction(row);
    if (run) swipe = { row, run, startX: e.clientX };
  };
  const move = (e: PointerEvent): void => {
    if (swipe === undefined || swipe.row.hasAttribute('data-pressed')) return;
    const distance = (e.clientX - swipe.startX) * getFlip(swipe.row);
    const offset = Math.max(0, Math.min(distance - START_PX, OFFSET_PX_MAX));
    swipe.row.style.setProperty('--swipe', String(offset));
    swipe.row.dataset['swipe'] = offset >= TRIGGER_PX ? 'ready' : 'moving';
  };
  const finish = (): void => {
    if (swipe?.row.dataset['swipe'] === 'ready') swipe.run();
    reset();
  };
  timeline.addEventListener('pointerdown', start, { signal });
  timeline.addEventListener('pointermove', move, { signal });
  timeline.addEventListener('pointerup', finish, { signal });
  timeline.addEventListener('pointercancel', reset, { signal });
}
