/**
 * The open conversation is stored in the URL fragment, so it never leaves the device and the Back button works. A
 * trailing number identifies the message to jump to. The full form is `#/c/ID/t/ROOT/SEQUENCE`, where `/t/ROOT` opens a
 * thread.
 */
import type { Conversation } from '@parley/sdk';
import { useEffect, useSyncExternalStore } from 'react';

const CONVERSATION = /^#\/c\/(cnv_[0-9a-z]{26})(?:\/t\/([1-9]\d{0,14}))?(?:\/(\d{1,15}))?$/;

function parseConversationId(hash: string): string | undefined {
  return CONVERSATION.exec(hash)?.[1];
}

function subscribe(fn: () => void): () => void {
  addEventListener('hashchange', fn);
  return () => removeEventListener('hashchange', fn);
}

export function useRoute(): string | undefined {
  return useSyncExternalStore(subscribe, () => parseConversationId(location.hash));
}

/** Returns the root of the open thread. */
export function useThreadRoute(): number | undefined {
  return useSyncExternalStore(
    subscribe,
    () => Number(CONVERSATION.exec(location.hash)?.[2]) || undefined,
  );
}

/** Returns the message that the URL points to, or 0. */
export function useLinkedSequence(): number {
  return useSyncExternalStore(subscribe, () => Number(/\/(\d+)$/.exec(location.hash)?.[1] ?? 0));
}

function toHash(id: string, root?: number, sequence?: number): string {
  return `#/c/${id}${root ? `/t/${root}` : ''}${sequence ? `/${sequence}` : ''}`;
}

/** Closes any open thread. If `sequence` is a thread reply, its thread opens. */
export function openConversation(id: string, sequence?: number): void {
  navigate(toHash(id, undefined, sequence));
}

export function openThreadPanel(id: string, root: number, sequence?: number): void {
  navigate(toHash(id, root, sequence));
}

function navigate(hash: string): void {
  if (location.hash === hash) return;
  // Switching conversations replaces the history entry, so that Back always returns to the list.
  if (parseConversationId(location.hash) === undefined) location.hash = hash;
  else replace(hash);
}

/** Calls `go` once each time the URL points to a message, including on the initial page load. */
export function useLinkedMessage(
  { id, threadRoot }: Conversation,
  go: (sequence: number) => void,
): void {
  const sequence = useSyncExternalStore(subscribe, () => {
    const named = Number(CONVERSATION.exec(location.hash)?.[3]);
    return named > 0 && location.hash === toHash(id, threadRoot, named) ? named : undefined;
  });
  useEffect(() => {
    if (sequence === undefined) return;
    replace(toHash(id, threadRoot));
    go(sequence);
  }, [id, threadRoot, sequence, go]);
}

export function closeConversation(): void {
  replace('#/');
}

function replace(hash: string): void {
  history.replaceState(history.state, '', hash);
  dispatchEvent(new HashChangeEvent('hashchange'));
}
