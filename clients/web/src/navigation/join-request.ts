/** Lets search boxes and links in messages open the join sheet. */
import { useEffect } from 'react';

const EVENT = 'parley:join';

export function requestJoin(text: string): void {
  dispatchEvent(new CustomEvent(EVENT, { detail: text }));
}

export function useJoinRequests(onRequest: (text: string) => void): void {
  useEffect(() => {
    const listener = (e: Event): void => onRequest((e as CustomEvent<string>).detail);
    addEventListener(EVENT, listener);
    return () => removeEventListener(EVENT, listener);
  });
}
