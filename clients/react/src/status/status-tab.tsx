/** The status tab, which is attached to the edge of the header. */
import type { Client } from '@parley/sdk';
import { useClient, useConversations, useStore } from '@parley/sdk/react';
import { type ReactNode, useEffect, useState } from 'react';
import { strings } from '../i18n/strings.ts';
import {
  STATUS_AFTER_MS,
  type NetworkState,
  type Status,
  getStatusAdvice,
  computeStatus,
  statusText,
} from './status.ts';

export interface StatusTabProps {
  /** The result of `useIsLate`, which is called in a component that stays mounted when the tab moves to a different region. */
  readonly isLate: boolean;
  readonly takeOver?: () => void;
  readonly line?: NetworkState;
  /** Shown if storage has failed and no message is unsent. */
  readonly storageAction?: ReactNode;
}

export function StatusTab({
  isLate,
  takeOver,
  storageAction,
  line = { isBlocked: false },
}: StatusTabProps): ReactNode {
  const client = useClient();
  const connection = useStore(client.connection);
  const waiting = useUnsentCount();
  const status = computeStatus(connection, { waiting, isLate, line });
  return (
    <div className="status" role="status">
      {status !== undefined && (
        <div className="status-tab" data-status={status.is}>
          <StatusMessage status={status} />
          {status.is === 'not-saved' && waiting === 0 && storageAction}
          {status.is === 'passive' && takeOver && (
            <button type="button" className="link-button" onClick={takeOver}>
              {strings.useHere}
            </button>
          )}
        </div>
      )}
      {!connection.saved && status?.is !== 'not-saved' && (
        <div className="status-tab">{strings.keepsNothing}</div>
      )}
    </div>
  );
}

/** The advice is long, so clicking the first line collapses it. */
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

function useUnsentCount(): number {
  const [{ rows }] = useConversations({ filter: 'all' }, NEWEST);
  return rows.reduce((sum, row) => sum + row.waiting, 0);
}
