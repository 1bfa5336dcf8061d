/** Saves the top of the list for the next startup, periodically and whenever the page is hidden. */
import type { Client } from '@parley/sdk';
import { useClient } from '@parley/sdk/react';
import { type RefObject, useEffect } from 'react';
import { useLayout } from '@parley/react/internal/ui/layout.ts';
import { useIsReadOnly } from '@parley/react/internal/names/use-title.ts';
import { serializeElement, type CaptureMode } from './serialize-element.ts';
import { clearSnapshotText, saveSnapshot } from './save-snapshot.ts';
import type { SerializedNode } from './snapshot.ts';

/** This interval also limits how long deleted text can remain in the snapshot. */
const KEEP_EVERY_MS = 10_000;

/** Transient elements: presence, statuses, typing indicators, calls, connection status, and open menus and dialogs. */
const FLEETING = '.there, .sr-only, .live, .status, .menu, [data-mark], .status-emoji, dialog';

/** Matches the text in a row. For encrypted conversations, this text is never saved outside the client's own storage. */
const TEXT_SELECTOR = '.name, .preview, .flag b';

/** `isWanted` is true if the list shows all conversations, as it does at startup. */
export function useSnapshot(box: RefObject<HTMLElement | null>, isWanted: boolean): void {
  const client = useClient();
  const layout = useLayout();
  // Leave the snapshot to the tab that owns the data, because its state is more complete.
  const isReadOnly = useIsReadOnly();
  useEffect(() => {
    if (!isWanted || isReadOnly) return;
    const keep = (): void => {
      const parts = box.current === null ? undefined : captureTopRows(box.current, client);
      if (parts === undefined) clearSnapshotText();
      else saveSnapshot(client.me.get().userId, layout, parts);
    };
    const timer = setInterval(keep, KEEP_EVERY_MS);
    // Save now, because a hidden page can be closed without firing any more events.
    document.addEventListener('visibilitychange', keep);
    return () => {
      clearInterval(timer);
      document.removeEventListener('visibilitychange', keep);
      clearSnapshotText();
    };
  }, [box, client, layout, isReadOnly, isWanted]);
}

/** Returns the list pane with one screenful of rows, or undefined if the top of the list is not currently shown. */
function captureTopRows(box: HTMLElement, client: Client): readonly SerializedNode[] | undefined {
  const region = box.parentElement;
  const isAtTop = box.querySelector<HTMLElement>('.list-rows > li')?.dataset['index'] === '0';
  if (region === null || !isAtTop || region.querySelector('.find, [data-pinned]') !== null)
    return undefined;
  const getCaptureMode = (element: Element): CaptureMode => {
    if (element.matches(FLEETING) || isBelowFold(element)) return 'none';
    return element.matches(TEXT_SELECTOR) && isPrivate(element, client) ? 'empty' : 'whole';
  };
  return [...region.children].flatMap((part) => {
    const drawn = serializeElement(part, getCaptureMode);
    return part === box ? drawn : drawn.map(makeInert);
  });
}

/** A closed page cannot remove a disappearing message on time. Under a timer, that includes unsent messages and edits. */
function isPrivate(element: Element, client: Client): boolean {
  const id = element.closest<HTMLElement>('.list-row')?.dataset['conversation'];
  if (id === undefined) return false;
  const { encrypted, messageTimerMs } = client.conversation(id).info.get();
  return encrypted || element.matches(messageTimerMs > 0 ? '.preview' : '[data-expires]');
}

/** Returns true if a row is below the fold at the current screen size. */
function isBelowFold(element: Element): boolean {
  return element.matches('.list-rows > li') && (element as HTMLElement).offsetTop > innerHeight;
}

/** Disables an element. Until the client is ready, only the rows are interactive. */
function makeInert(drawn: SerializedNode): SerializedNode {
  if (typeof drawn === 'string') return drawn;
  const [name, attributes, ...inside] = drawn;
  return [name, { ...attributes, inert: '', 'aria-hidden': 'true' }, ...inside];
}
