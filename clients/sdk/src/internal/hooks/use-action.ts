/** Runs what a button or form does, and keeps its progress and error. */
import { useRef, useState } from 'react';

export interface Action<Problem> {
  /**
   * Ignores a call that repeats the one in progress, as in a double-click. Controls that share an action pass a `key`
   * that identifies their change, so that a different change is not ignored.
   */
  readonly run: (work: () => Promise<unknown>, key?: unknown) => void;
  readonly isBusy: boolean;
  readonly error: Problem | undefined;
  readonly setError: (error: Problem | undefined) => void;
}

/** The result of `onError` becomes the action's `error`. */
export function useAction<Problem>(onError: (thrown: unknown) => Problem): Action<Problem> {
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<Problem>();
  // A second event can arrive before React renders the busy state.
  const latest = useRef<{ readonly key: string | undefined }>(undefined);
  const run: Action<Problem>['run'] = (work, key) => {
    const call = { key: JSON.stringify(key) };
    if (latest.current !== undefined && latest.current.key === call.key) return;
    latest.current = call;
    setBusy(true);
    setError(undefined);
    void new Promise((resolve) => resolve(work()))
      .catch((thrown: unknown) => setError(onError(thrown)))
      .finally(() => {
        if (latest.current !== call) return;
        latest.current = undefined;
        setBusy(false);
      });
  };
  return { run, isBusy, error, setError };
}
