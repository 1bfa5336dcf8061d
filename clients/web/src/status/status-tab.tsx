/** The status tab, which is attached to the edge of the header. */
import type { Client } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import { type ReactNode, useEffect, useMemo, useState } from 'react';
import { strings } from '../i18n/strings.ts';
import { useNetworkProbe } from './network-probe.ts';
import {
  isOffline,
  STATUS_AFTER_MS,
  type Status,
  getStatusAdvice,
  computeStatus,
  statusText,
} from './status.ts';

interface StatusTabProps {
  /** The result of `useIsLate`, which is called in a component that stays mounted when the tab moves to a different region. */
  readonly isLate: boolean;
  readonly takeOver: () => void;
}

export function StatusTab({ isLate, takeOver }: StatusTabProps): ReactNode {
  const client = useClient();
  const connection = useStore(client.connection);
  const line = useNetworkProbe(isLate && isOffline(connection));
  const status = computeStatus(connection, { waiting: useUnsentCount(client), isLate, line });
  return (
    <div className="status" role="status">
      {status !== undefined && (
        <div className="status-tab" data-status={status.is}>
          <StatusMessage status={status} />
          {status.is === 'passive' && (
            <button type="button" className="link-button" onClick={takeOver}>
              {strings.useHere}
            </button>
          )}
        </div>
      )}
    </div>
  );
}

/** The advice is long and covers other content, so clicking the first line collapses it. */
function StatusMessage({ status }: { status: Status }): ReactNode {
  const advice = getStatusAdvice(status);
  if (advice === undefined) return <span>{statusText(status)}</span>;
  return (
    <details open>
      <summary>{statusText(status)}</summary>
      {advice}
    </details>
  );
}

/** True once the connection has been continuously down for 5 s. */
export function useIsLate(client: Client): boolean {
  const isDown = useStore(client.connection).phase !== 'live';
  const [isLate, setLate] = useState(false);
  useEffect(() => {
    setLate(false);
    if (!isDown) return;
    const timer = setTimeout(() => setLate(true), STATUS_AFTER_MS);
    return () => clearTimeout(timer);
  }, [isDown]);
  return isDown && isLate;
}

// Conversations with unsent messages are always near the top of the list.
const NEWEST = 50;

function useUnsentCount(client: Client): number {
  const list = useMemo(() => {
    const made = client.conversations({ filter: 'all' });
    made.show(0, NEWEST);
    return made;
  }, [client]);
  useEffect(() => () => list.close(), [list]);
  let count = 0;
  for (const row of useStore(list).rows) count += row.waiting;
  return count;
}
