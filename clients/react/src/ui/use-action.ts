/** Runs what a button or form does, and keeps its progress and error. */
import { type SubmitEvent, useRef, useState } from 'react';
import { describeError } from '../text/reason-text.ts';

export interface Action<Problem = string> {
  /**
   * Ignores a call that repeats the one in progress, as in a double-click. Controls that share an action pass a `key`
   * that identifies their change, so that a different change is not ignored.
   */
  readonly run: (work: () => Promise<unknown>, key?: unknown) => void;
  /** Returns an `onSubmit` handler that runs `work`. */
  readonly submit: (
    work: (form: HTMLFormElement) => Promise<unknown>,
  ) => (e: SubmitEvent<HTMLFormElement>) => void;
  readonly isBusy: boolean;
  readonly error: Problem | undefined;
  readonly setError: (error: Problem | undefined) => void;
}

/** The result of `onError` becomes the action's `error`. */
export function useAction(): Action;
export function useAction<Problem>(onError: (thrown: unknown) => Problem): Action<Problem>;
export function useAction(onError: (thrown: unknown) => string = describeError): Action {
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<string>();
  // A second event can arrive before React renders the busy state.
  const latest = useRef<{ readonly key: string | undefined }>(undefined);
  const run: Action['run'] = (work, key) => {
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
  const submit: Action['submit'] = (work) => (e) => {
    e.preventDefault();
    run(() => work(e.currentTarget));
  };
  return { run, submit, isBusy, error, setError };
}
