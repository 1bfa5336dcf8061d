/** The unsent mark: shown once a message has stayed on this device for 1.5 s, or at once without a connection. */
import type { Row } from '@parley/sdk';
import { useCallback, useEffect, useMemo, useState, useSyncExternalStore } from 'react';
import { isWaiting, pendingStatesOf } from './items.ts';

const AFTER_MS = 1_500;

/** The number of own rows that wait on this device; 0 while the mark is not to be shown. */
export function useUnsentMark(rows: readonly Row[], isLive: boolean): number {
  const count = useWaiting(rows);
  const [isLate, setLate] = useState(false);
  const hasPending = count > 0;
  useEffect(() => {
    setLate(false);
    if (!hasPending) return;
    const timer = setTimeout(() => setLate(true), AFTER_MS);
    return () => clearTimeout(timer);
  }, [hasPending]);
  return isLate || !isLive ? count : 0;
}

function useWaiting(rows: readonly Row[]): number {
  const states = useMemo(() => pendingStatesOf(rows), [rows]);
  const subscribe = useCallback(
    (fn: () => void) => {
      const stops = states.map((state) => state.subscribe(fn));
      return () => {
        for (const stop of stops) stop();
      };
    },
    [states],
  );
  return useSyncExternalStore(
    subscribe,
    () => states.filter((state) => isWaiting(state.get())).length,
  );
}
