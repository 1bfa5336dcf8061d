/** The view that the sidebar shows. Selecting one of its items opens a conversation beside it. */
import { useSyncExternalStore } from 'react';

export type SidebarView = 'chats' | 'dms' | 'channels' | 'threads' | 'activity' | 'later';

let current: SidebarView = 'chats';
const revealed = new Set<SidebarView>(['chats', 'activity']);
const listeners = new Set<() => void>();

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export function showSidebarView(view: SidebarView): void {
  current = view;
  revealed.add(view);
  for (const listener of listeners) listener();
}

export function useSidebarView(): SidebarView {
  return useSyncExternalStore(subscribe, () => current);
}

/** Whether the messenger layout shows the view's tab even if the view is empty. A tab stays once it has been used. */
export function isRevealed(view: SidebarView): boolean {
  return revealed.has(view);
}
