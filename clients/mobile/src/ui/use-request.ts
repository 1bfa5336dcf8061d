import { type Request, useRequest as useSharedRequest } from '@parley/sdk/internal';
import { describeError } from './errors.ts';

/** Calls `load` whenever it changes, so pass a memoized function, or undefined to wait. */
export function useRequest<T>(load: (() => Promise<T>) | undefined, delayMs = 0): Request<T> {
  return useSharedRequest(describeError, load, delayMs);
}
