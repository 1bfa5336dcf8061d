/**
 * Runs `read` at most once at a time. Calls that arrive during a run share the next run, so no caller gets a result that
 * was read before its call.
 */
export function coalesce<T>(read: () => Promise<T>): () => Promise<T> {
  let last: Promise<unknown> = Promise.resolve();
  let next: Promise<T> | undefined;
  const start = (): Promise<T> => {
    next = undefined;
    return read();
  };
  return () => {
    next ??= last.then(start, start);
    last = next;
    return next;
  };
}
