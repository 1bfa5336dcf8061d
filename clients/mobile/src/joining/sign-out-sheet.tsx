/** Confirms a sign-out, and lists what it would lose. */
import { assessHistoryRisk, useKeySituation } from '@parley/sdk/internal';
import { useConnection, useMe } from '@parley/sdk/react';
import { useState } from 'react';
import { useAccountActions, useSession } from '../account/session-context.ts';
import { LinkedDevices } from '../encryption/linked-devices.tsx';
import { strings } from '../i18n/strings.ts';
import { useRoutes } from '../routes.ts';
import { Button, Label } from '../ui/controls.tsx';
import { ErrorText } from '../ui/screen.tsx';
import { Sheet } from '../ui/sheet.tsx';

export function SignOutSheet(props: { onSignOut?: () => void; onClose: () => void }) {
  const { signOut } = useAccountActions();
  const isGuest = useMe().kind === 'guest';
  const isLive = useConnection().phase === 'live';
  return (
    <Sheet title={strings.askSignOut} onClose={props.onClose}>
      <Label color="muted">{isGuest ? strings.askSignOutGuest : strings.signOutWarning}</Label>
      {!isLive && <Label color="muted">{strings.signOutOffline}</Label>}
      <KeyWarning onLeave={props.onClose} />
      <Button
        label={strings.signOutAndErase}
        kind="danger"
        onPress={() => {
          props.onSignOut?.();
          signOut();
        }}
      />
    </Sheet>
  );
}

function KeyWarning({ onLeave }: { onLeave: () => void }) {
  const navigation = useRoutes();
  const keys = useKeySituation(useSession().e2ee);
  const [areDevicesLost, setDevicesLost] = useState(false);
  const risk = assessHistoryRisk('sign-out', areDevicesLost ? { ...keys, devices: [] } : keys);
  if (risk === 'none') return null;
  if (risk === 'needs-key') return <Label color="muted">{strings.linkAgain}</Label>;
  if (risk === 'local-copy') return <Label color="muted">{strings.signOutLosesCopy}</Label>;
  const createKey = (): void => {
    onLeave();
    navigation.navigate('encryption', { step: 'recovery' });
  };
  return (
    <>
      <ErrorText text={risk === 'lost' ? strings.signOutLosesKeys : strings.signOutNeedsDevice} />
      {risk === 'needs-device' && (
        <LinkedDevices devices={keys.devices} onLost={() => setDevicesLost(true)} />
      )}
      <Button label={strings.makeRecoveryCode} kind="primary" onPress={createKey} />
    </>
  );
}
