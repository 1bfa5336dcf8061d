import { hasUnsentContent } from '@parley/sdk';
import { useClient, useConnection } from '@parley/sdk/react';
import { type ReactNode, useEffect, useRef } from 'react';
import { strings } from '../i18n/strings.ts';
import { useNetworkProbe } from './network-probe.ts';
import { isOffline } from '@parley/react/internal/status/status.ts';
import { StatusTab, type StatusTabProps } from '@parley/react/internal/status/status-tab.tsx';

/** Also finds out whether the network blocks WebSocket connections. */
export function ProbedStatusTab(props: StatusTabProps): ReactNode {
  const connection = useConnection();
  const reloadPage = useUnloadGuard(connection.saved);
  const reload = (
    <button type="button" className="link-button" onClick={reloadPage}>
      {strings.reloadPage}
    </button>
  );
  return (
    <StatusTab
      {...props}
      storageAction={reload}
      line={useNetworkProbe(props.isLate && isOffline(connection))}
    />
  );
}

/** Warns before the page discards text that it could not store. Returns a function that reloads the page. */
function useUnloadGuard(isSaved: boolean): () => void {
  const client = useClient();
  const isConfirmed = useRef(false);
  useEffect(() => {
    if (isSaved) return;
    const warn = (event: Event): void => {
      if (!isConfirmed.current && hasUnsentContent(client)) event.preventDefault();
      isConfirmed.current = false;
    };
    addEventListener('beforeunload', warn);
    return () => removeEventListener('beforeunload', warn);
  }, [client, isSaved]);
  return () => {
    // Safari on iOS shows no `beforeunload` prompt.
    isConfirmed.current = !hasUnsentContent(client) || confirm(strings.askReload);
    if (isConfirmed.current) location.reload();
  };
}
