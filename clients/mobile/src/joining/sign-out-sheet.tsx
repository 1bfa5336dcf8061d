/** Confirms a sign-out, and lists what it would lose. */
import { useHasOtherLinkedDevice } from '@parley/sdk/internal';
import { useConnection, useMe } from '@parley/sdk/react';
import { useAccountActions, useSession } from '../account/session-context.ts';
import { useEncryption, useHasEncryptedChats } from '../encryption/use-encryption.ts';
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

/** Also warns if the server could not confirm that another device has the keys. */
function KeyWarning({ onLeave }: { onLeave: () => void }) {
  const navigation = useRoutes();
  const { e2ee } = useSession();
  const { phase, hasRecovery } = useEncryption();
  const usesKeys = useHasEncryptedChats() && phase === 'ready';
  const hasOtherDevice = useHasOtherLinkedDevice(usesKeys && !hasRecovery ? e2ee : undefined);
  if (!usesKeys) return null;
  if (hasRecovery || hasOtherDevice) return <Label color="muted">{strings.linkAgain}</Label>;
  const createKey = (): void => {
    onLeave();
    navigation.navigate('encryption', { step: 'recovery' });
  };
  return (
    <>
      <ErrorText text={strings.signOutLosesKeys} />
      <Button label={strings.makeRecoveryCode} kind="primary" onPress={createKey} />
    </>
  );
}
