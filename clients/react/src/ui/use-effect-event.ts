import { useCallback, useInsertionEffect, useRef } from 'react';

/** Returns a stable function that calls the latest `handler`. React has this hook only from version 19.2. */
export function useEffectEvent<Args extends unknown[], Result>(
  handler: (...args: Args) => Result,
): (...args: Args) => Result {
  const latest = useRef(handler);
  // Insertion effects run before the layout effects that may call the function.
  useInsertionEffect(() => {
    latest.current = handler;
  });
  return useCallback((...args) => latest.current(...args), []);
}
