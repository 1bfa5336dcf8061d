/** Loads data for a component, and ignores a response that a later request has replaced. */
import { useCallback, useEffect, useState } from 'react';

interface Result<T> {
  readonly value?: T;
  readonly error?: unknown;
  readonly errorText?: string;
  /** True from a `reload` until its result. */
  readonly isReloading?: true;
}

export interface Request<T> extends Result<T> {
  /** False until the current `load` has a result. The previous result stays until then. */
  readonly isCurrent: boolean;
  readonly reload: () => void;
  /** Applies a change that the server has confirmed. */
  readonly update: (change: (value: T | undefined) => T) => void;
}

/** Calls `load` whenever it changes, so pass a memoized function, or undefined to wait. */
export function useRequest<T>(
  describeError: (error: unknown) => string,
  load: (() => Promise<T>) | undefined,
  delayMs = 0,
): Request<T> {
  const [{ source, ...result }, setResult] = useState<Result<T> & { source?: unknown }>({});
  const [attempt, setAttempt] = useState(0);
  useEffect(() => {
    let isWanted = true;
    const finish = (next: Result<T>): unknown => isWanted && setResult({ ...next, source: load });
    const start = (): undefined =>
      void load?.().then(
        (value) => finish({ value }),
        (error: unknown) => finish({ error, errorText: describeError(error) }),
      );
    const timer = delayMs === 0 ? start() : setTimeout(start, delayMs);
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [load, delayMs, attempt]);
  return {
    ...result,
    isCurrent: load !== undefined && source === load,
    reload: useCallback(() => {
      setResult((now) => ({ ...now, isReloading: true }));
      setAttempt((count) => count + 1);
    }, []),
    update: (change) => setResult((now) => ({ ...now, value: change(now.value) })),
  };
}
