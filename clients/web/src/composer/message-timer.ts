/**
 * Stores this user's disappearing message timer for each conversation. Every message carries its own timer, so the
 * setting only needs to be stored on this device.
 */
import type { Content, ConversationId } from '@parley/sdk';
import { useSyncExternalStore } from 'react';

const KEY = 'parley.vanishing';
const listeners = new Set<() => void>();

/** Returns 0 if messages do not disappear. */
export function useMessageTimer(id: ConversationId): number {
  return useSyncExternalStore(subscribe, () => readTimers()[id] ?? 0);
}

export function setMessageTimer(id: ConversationId, afterMs: number): void {
  const { [id]: _, ...others } = readTimers();
  const next = afterMs > 0 ? { ...others, [id]: afterMs } : others;
  localStorage.setItem(KEY, JSON.stringify(next));
  for (const fn of listeners) fn();
}

/** Adds the conversation's disappearing message timer to the content, if one is set. */
export function applyMessageTimer(id: ConversationId, content: Content): Content {
  const expireAfterMs = readTimers()[id] ?? 0;
  return expireAfterMs > 0 ? { ...content, expireAfterMs } : content;
}

export function clearMessageTimers(): void {
  localStorage.removeItem(KEY);
}

function readTimers(): Readonly<Record<ConversationId, number>> {
  try {
    return JSON.parse(localStorage.getItem(KEY) ?? '{}') as Record<ConversationId, number>;
  } catch {
    return {};
  }
}

/** Other tabs can also change the setting. */
function subscribe(fn: () => void): () => void {
  listeners.add(fn);
  addEventListener('storage', fn);
  return () => {
    listeners.delete(fn);
    removeEventListener('storage', fn);
  };
}
