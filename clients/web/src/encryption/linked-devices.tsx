/** Names the devices that an action depends on. Only the user knows whether they still exist. */
import type { LinkedDevice } from '@parley/sdk/internal';
import type { ReactNode } from 'react';
import { useTimes } from '@parley/react/internal/text/use-times.tsx';
import { strings } from '../i18n/strings.ts';

interface LinkedDevicesProps {
  /** Undefined while the list is loading or unavailable. */
  readonly devices: readonly LinkedDevice[] | undefined;
  readonly onLost: () => void;
}

export function LinkedDevices({ devices = [], onLost }: LinkedDevicesProps): ReactNode {
  const times = useTimes();
  const signedIn = devices.filter(({ isSignedIn }) => isSignedIn);
  return (
    <div className="section">
      <ul className="card-list linked-devices" aria-label={strings.linkedDevices}>
        {signedIn.map(({ deviceId, name, lastUsedMs }) => (
          <li key={deviceId} className="person">
            <span className="stack">
              <span className="name clip" dir="auto">
                {name || strings.aDevice}
              </span>
              {lastUsedMs > 0 && (
                <span className="under">{strings.lastUsed(times.formatShort(lastUsedMs))}</span>
              )}
            </span>
          </li>
        ))}
      </ul>
      <button type="button" className="button" onClick={onLost}>
        {signedIn.length > 1 ? strings.devicesLost : strings.deviceLost}
      </button>
    </div>
  );
}
