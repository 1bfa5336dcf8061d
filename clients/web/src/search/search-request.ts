/** Lets the conversation header and the keyboard shortcut open the search box. */
import { useLayoutEffect } from 'react';
import { flushSync } from 'react-dom';

export interface SearchScope {
  /** If undefined, all conversations are searched. */
  readonly conversationId?: string | undefined;
}

const EVENT = 'parley:search';

export function requestSearch(conversationId?: string): void {
  // Render now, or the first characters that the user types would miss the field.
  flushSync(() =>
    dispatchEvent(new CustomEvent<SearchScope>(EVENT, { detail: { conversationId } })),
  );
}

export function useSearchRequests(onRequest: (scope: SearchScope) => void): void {
  useLayoutEffect(() => {
    const listener = (e: Event): void => onRequest((e as CustomEvent<SearchScope>).detail);
    addEventListener(EVENT, listener);
    return () => removeEventListener(EVENT, listener);
  });
}
