import { useConnection } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import { useNetworkProbe } from './network-probe.ts';
import { isOffline } from '@parley/react/internal/status/status.ts';
import { StatusTab, type StatusTabProps } from '@parley/react/internal/status/status-tab.tsx';

/** Also finds out whether the network blocks WebSocket connections. */
export function ProbedStatusTab(props: StatusTabProps): ReactNode {
  const connection = useConnection();
  const reload = (
    <button type="button" className="link-button" onClick={() => location.reload()}>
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
