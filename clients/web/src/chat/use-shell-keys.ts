/** Keyboard shortcuts that work anywhere in the shell. */
import type { Client } from '@parley/sdk';
import { type RefObject, useLayoutEffect } from 'react';
import { getKeyName } from '@parley/react/internal/keys/keys.ts';
import { requestSearch } from '../search/search-request.ts';
import type { ListedConversation } from '../list/list-pane-props.ts';
import { openConversation } from '../navigation/route.ts';
import { isImeKey } from '@parley/react/internal/ui/ime.ts';

interface ShellKeysOptions {
  readonly client: Client;
  readonly selected: string | undefined;
  /** The conversations in the order of the sidebar, if it has its own. */
  readonly listed: RefObject<readonly ListedConversation[] | undefined>;
  readonly help: () => void;
}

export function useShellKeys(shell: ShellKeysOptions): void {
  // The shortcuts must work as soon as the shell is visible.
  useLayoutEffect(() => {
    const onKeyDown = (e: KeyboardEvent): void => {
      if (isImeKey(e) || document.querySelector('dialog[open]') !== null) return;
      if (runShortcut(getKeyName(e), shell)) e.preventDefault();
    };
    addEventListener('keydown', onKeyDown);
    return () => removeEventListener('keydown', onKeyDown);
  });
}

function runShortcut(name: string, shell: ShellKeysOptions): boolean {
  switch (name) {
    case 'Ctrl+K':
      requestSearch();
      return true;
    case 'Ctrl+/':
      shell.help();
      return true;
    case 'Ctrl+F6':
      return focusNextRegion(1);
    case 'Ctrl+Shift+F6':
      return focusNextRegion(-1);
    case 'Alt+ArrowDown':
      return switchConversation(shell, 1, 'all');
    case 'Alt+ArrowUp':
      return switchConversation(shell, -1, 'all');
    case 'Alt+Shift+ArrowDown':
      return switchConversation(shell, 1, 'unread');
    case 'Alt+Shift+ArrowUp':
      return switchConversation(shell, -1, 'unread');
    default:
      return false;
  }
}

/** Selectors for the element that receives focus in each region, in navigation order. */
const STOPS = [
  '.region-list :is(.list-row, .side-section)[tabindex="0"]',
  '.page-body, .region-main .find input',
  '.column [data-key][tabindex="0"]',
  '.composer textarea',
  '.region-info button',
  '.region-thread [data-key][tabindex="0"]',
  '.region-thread textarea',
];

function focusNextRegion(by: number): boolean {
  const stops = STOPS.map((stop) => document.querySelector<HTMLElement>(stop)).filter(
    (stop) =>
      stop !== null && stop.offsetParent !== null && getComputedStyle(stop).visibility !== 'hidden',
  );
  const at = stops.findIndex((stop) => findRegion(stop) === findRegion(document.activeElement));
  const next = at === -1 ? 0 : (at + by + stops.length) % stops.length;
  stops[next]?.focus();
  return stops.length > 0;
}

function findRegion(node: Element | null): Element | null {
  return node?.closest('.composer, .timeline, [data-region]') ?? null;
}

/** In the messenger layout, the Alt+arrow shortcuts can only reach this many conversations from the top of the list. */
const WALK_MAX = 200;

function listRecent(client: Client): readonly ListedConversation[] {
  const list = client.conversations({ filter: 'all' });
  list.show(0, WALK_MAX);
  list.close();
  return list.get().rows.map(({ id, unread }) => ({ id, isUnread: unread > 0 }));
}

function switchConversation(
  shell: ShellKeysOptions,
  by: number,
  filter: 'all' | 'unread',
): boolean {
  const rows = shell.listed.current ?? listRecent(shell.client);
  const from = rows.findIndex((row) => row.id === shell.selected);
  for (
    let i = from === -1 && by < 0 ? rows.length - 1 : from + by;
    rows[i] !== undefined;
    i += by
  ) {
    const row = rows[i];
    if (row === undefined || (filter === 'unread' && !row.isUnread)) continue;
    openConversation(row.id);
    return true;
  }
  return true;
}
