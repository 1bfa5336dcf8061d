/** Names the devices that an action depends on. Only the user knows whether they still exist. */
import type { LinkedDevice } from '@parley/sdk/internal';
import { View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { Button } from '../ui/controls.tsx';
import { Row } from '../ui/rows.tsx';
import { formatShort } from '../ui/time.ts';

interface LinkedDevicesProps {
  /** Undefined while the list is loading or unavailable. */
  readonly devices: readonly LinkedDevice[] | undefined;
  readonly onLost: () => void;
}

export function LinkedDevices({ devices = [], onLost }: LinkedDevicesProps) {
  const signedIn = devices.filter(({ isSignedIn }) => isSignedIn);
  return (
    <>
      <View style={{ marginHorizontal: -20 }}>
        {signedIn.map(({ deviceId, name, lastUsedMs }) => (
          <Row
            key={deviceId}
            icon="device"
            title={name || strings.aDevice}
            detail={lastUsedMs > 0 ? strings.lastUsed(formatShort(lastUsedMs)) : undefined}
          />
        ))}
      </View>
      <Button
        label={signedIn.length > 1 ? strings.devicesLost : strings.deviceLost}
        onPress={onLost}
      />
    </>
  );
}
