/** Loads directory data, which is never cached, and shows the state of the request. */
import { useConnection } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import { describeChannelError } from './channel-errors.ts';
import { type Request, useRequest } from '../ui/use-request.ts';

type LiveRequest<T> = Request<T> & { readonly isOnline: boolean };

/** Calls `load` whenever it changes or the connection returns. The previous value stays until the next one arrives. */
export function useLiveRequest<T>(load: () => Promise<T>, delayMs = 0): LiveRequest<T> {
  const isOnline = ['live', 'catching-up'].includes(useConnection().phase);
  return { ...useRequest(isOnline ? load : undefined, delayMs), isOnline };
}

export function RequestStatus<T>({ value, error, isOnline, reload }: LiveRequest<T>): ReactNode {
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
