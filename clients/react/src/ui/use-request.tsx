/** Loads directory data, which is never cached, and shows the state of the request. */
import { useConnection } from '@parley/sdk/react';
import { type ReactNode, useEffect, useState } from 'react';
import { strings } from '../i18n/strings.ts';
import { describeChannelError } from '../channels/channel-errors.ts';

interface Request<T> {
  readonly value?: T;
  readonly error?: unknown;
  readonly isOnline: boolean;
  readonly reload: () => void;
}

/** Calls `load` whenever it changes or the connection returns. The previous value stays until the next one arrives. */
export function useRequest<T>(load: () => Promise<T>, delayMs = 0): Request<T> {
  const isOnline = ['live', 'catching-up'].includes(useConnection().phase);
  const [result, setResult] = useState<Pick<Request<T>, 'value' | 'error'>>({});
  const [attempt, setAttempt] = useState(0);
  useEffect(() => {
    let isCurrent = true;
    const timer = setTimeout(() => {
      if (isOnline)
        load().then(
          (value) => isCurrent && setResult({ value }),
          (error: unknown) => isCurrent && setResult({ error }),
        );
    }, delayMs);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [load, delayMs, isOnline, attempt]);
  return { ...result, isOnline, reload: () => setAttempt((count) => count + 1) };
}

export function RequestStatus({ value, error, isOnline, reload }: Request<unknown>): ReactNode {
  if (isOnline && error !== undefined)
    return (
      <p className="list-note" role="alert">
        {describeChannelError(error)}{' '}
        <button type="button" className="link-button" onClick={reload}>
          {strings.tryAgain}
        </button>
      </p>
    );
  if (isOnline && value !== undefined) return null;
  return (
    <p className="list-note" role="status">
      {isOnline ? strings.loading : strings.channelsOffline}
    </p>
  );
}
