/**
 * A row is considered read once half of it has been visible for 500 ms while someone is using the page.
 */
import type { Conversation } from '@parley/sdk';
import { type RefObject, useEffect, useRef } from 'react';
import { isPageAttended, onPageAttended } from '../ui/attention.ts';
import { SeenRows } from './seen-rows.ts';

const HALF = 0.5;

export function useReadMarkers(
  conversation: Conversation,
  box: RefObject<HTMLElement | null>,
  /** Changes when rows are added to or removed from the DOM. */
  rows: unknown,
  isPaused: boolean,
): void {
  const watch = useRef<IntersectionObserver>(null);
  useEffect(() => {
    const root = box.current;
    if (root === null || isPaused) return;
    const seen = new SeenRows();
    let timer: number | undefined;
    let isOnScreen = true;
    const wait = (): void => {
      const atMs = seen.nextDueMs();
      if (timer !== undefined || atMs === undefined) return;
      timer = window.setTimeout(mark, Math.max(0, atMs - performance.now()));
    };
    const mark = (): void => {
      timer = undefined;
      // Do not mark anything as read while the user is not looking at the page. `again` restarts the timer when they
      // come back.
      if (!isPageAttended() || !isOnScreen) return;
      markReadThrough(conversation, seen.readThrough(performance.now()));
      wait();
    };
    const again = (): void => {
      seen.restart(performance.now());
      wait();
    };
    const observer = new IntersectionObserver(
      (entries) => {
        for (const entry of entries) {
          const sequence = getSequence(entry.target);
          if (isHalfVisible(entry, root)) seen.onEnter(sequence, performance.now());
          else seen.onLeave(sequence);
        }
        wait();
      },
      { root, threshold: [0, HALF, 1] },
    );
    watch.current = observer;
    // In another application's page, the whole timeline can be scrolled out of view.
    const onScreen = new IntersectionObserver((entries) => {
      const wasOnScreen = isOnScreen;
      isOnScreen = entries.at(-1)?.isIntersecting === true;
      if (isOnScreen && !wasOnScreen) again();
    });
    onScreen.observe(root);
    // The SDK makes a message unread again when it replaces a placeholder, and the message may be visible.
    let { readThrough } = conversation.info.get();
    const unsubscribe = conversation.info.subscribe(() => {
      const before = readThrough;
      ({ readThrough } = conversation.info.get());
      if (readThrough < before) again();
    });
    const stopWatching = onPageAttended(again);
    return () => {
      observer.disconnect();
      onScreen.disconnect();
      unsubscribe();
      watch.current = null;
      clearTimeout(timer);
      stopWatching();
    };
  }, [conversation, box, isPaused]);
  useEffect(() => {
    // Rows that are already being observed are unaffected. A row that was removed from the DOM is reported as out of
    // view.
    for (const row of box.current?.querySelectorAll('[data-sequence]') ?? [])
      watch.current?.observe(row);
  }, [conversation, box, rows, isPaused]);
}

/** Viewing a conversation that was manually marked as unread marks it as read, even if it has no new messages. */
function markReadThrough(conversation: Conversation, sequence: number): void {
  const { readThrough, markedUnread, unreadFrom } = conversation.info.get();
  const isMarked = markedUnread || unreadFrom !== undefined;
  if (sequence > readThrough || (sequence > 0 && isMarked)) conversation.markRead(sequence);
}

/** A row that is taller than the viewport is considered visible once it fills half of the viewport. */
function isHalfVisible(entry: IntersectionObserverEntry, root: HTMLElement): boolean {
  return (
    entry.intersectionRatio >= HALF || entry.intersectionRect.height >= root.clientHeight * HALF
  );
}

function getSequence(row: Element): number {
  return row instanceof HTMLElement ? Number(row.dataset['sequence'] ?? 0) : 0;
}
