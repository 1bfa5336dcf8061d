/**
 * The open conversation is stored in the URL fragment, so it never leaves the device and the Back button works. A
 * trailing number identifies the message to jump to. The full form is `#/c/ID/t/ROOT/SEQUENCE`, where `/t/ROOT` opens a
 * thread. The pages of the workspace layout have routes such as `#/threads`, `#/search` and `#/search/ID`.
 */
import type { Conversation } from '@parley/sdk';
import { useSyncExternalStore } from 'react';
import {
  formatConversationLink,
  parseConversationLink,
} from '@parley/sdk/portable/messages/conversation-link';
import { pushRoute } from './back-stack.ts';
import { hasMinWidth, TWO_REGIONS_PX } from '../layout/use-min-width.ts';

const PAGE =
  /^#\/(?:(unread|dms|threads|activity|later|channels|archive|search)|(search)\/(cnv_[0-9a-z]{26}))$/;
const LIST = '#/';

export type Page =
  'unread' | 'dms' | 'threads' | 'activity' | 'later' | 'channels' | 'archive' | 'search';

function parsePage(hash: string): Page | undefined {
  const match = PAGE.exec(hash);
  return (match?.[1] ?? match?.[2]) as Page | undefined;
}

function parseConversationId(hash: string): string | undefined {
  return parseConversationLink(hash)?.conversationId;
}

function subscribe(fn: () => void): () => void {
  addEventListener('hashchange', fn);
  return () => removeEventListener('hashchange', fn);
}

export function useRoute(): string | undefined {
  return useSyncExternalStore(subscribe, () => parseConversationId(location.hash));
}

export function usePageRoute(): Page | undefined {
  return useSyncExternalStore(subscribe, () => parsePage(location.hash));
}

/** Returns the conversation that the search page is limited to. */
export function useSearchRoute(): string | undefined {
  return useSyncExternalStore(subscribe, () => PAGE.exec(location.hash)?.[3]);
}

/** Returns the root of the open thread. */
export function useThreadRoute(): number | undefined {
  return useSyncExternalStore(subscribe, () => parseConversationLink(location.hash)?.root);
}

/** Returns the message that the URL points to, or 0. */
export function useLinkedSequence(): number {
  return useSyncExternalStore(subscribe, () => Number(/\/(\d+)$/.exec(location.hash)?.[1] ?? 0));
}

/** Closes any open thread. If `sequence` is a thread reply, its thread opens. */
export function openConversation(id: string, sequence?: number): void {
  navigate(formatConversationLink(id, undefined, sequence));
}

export function openThreadPanel(id: string, root: number, sequence?: number): void {
  navigate(formatConversationLink(id, root, sequence));
}

/** `chats` is the list itself. */
export function openPage(page: Page | 'chats'): void {
  navigate(page === 'chats' ? LIST : `#/${page}`);
}

export function openSearch(conversationId: string | undefined): void {
  navigate(conversationId === undefined ? '#/search' : `#/search/${conversationId}`);
}

/** Opens the conversation in place of the current history entry. */
export function replaceWithConversation(id: string): void {
  replace(formatConversationLink(id));
}

/** Opens the page in place of the current history entry. */
export function replaceWithPage(page: Page): void {
  replace(`#/${page}`);
}

function navigate(hash: string): void {
  if (location.hash === hash) return;
  if (isSameEntry(location.hash, hash)) return replace(hash);
  pushRoute(hash);
  dispatchEvent(new HashChangeEvent('hashchange'));
}

/** On a wide screen, each conversation and page has a history entry. On a phone, Back leads up to the list instead. */
function isSameEntry(from: string, to: string): boolean {
  const [fromId, toId] = [parseConversationId(from), parseConversationId(to)];
  const [fromPage, toPage] = [parsePage(from), parsePage(to)];
  if (hasMinWidth(TWO_REGIONS_PX)) return fromId === toId && fromPage === toPage;
  return to === LIST || Boolean((fromId && toId) || (fromPage && toPage));
}

/** Calls `go` once each time the URL points to a message, including on the initial page load. */
export function watchLinks(
  { id, threadRoot }: Conversation,
  go: (sequence: number) => void,
): () => void {
  const check = (): void => {
    const sequence = parseConversationLink(location.hash)?.target;
    if (!sequence || location.hash !== formatConversationLink(id, threadRoot, sequence)) return;
    replace(formatConversationLink(id, threadRoot));
    go(sequence);
  };
  check();
  return subscribe(check);
}

export function getMessageLink(id: string, sequence: number): string {
  return `${location.origin}/${formatConversationLink(id, undefined, sequence)}`;
}

export function closeConversation(): void {
  navigate(LIST);
}

function replace(hash: string): void {
  history.replaceState(history.state, '', hash);
  dispatchEvent(new HashChangeEvent('hashchange'));
}
