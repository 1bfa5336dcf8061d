import { useEffect, useState } from 'react';

/** Returns true once the component has been mounted for the given time, so that a brief state does not flash. */
export function useDelay(delayMs: number): boolean {
  const [isLate, setLate] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setLate(true), delayMs);
    return () => clearTimeout(timer);
  }, [delayMs]);
  return isLate;
}
