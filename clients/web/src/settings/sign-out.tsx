/** Signs out of this device. Shows a warning first if signing out could delete the only copy of the encryption keys. */
import { type ReactNode, useState } from 'react';
import { InlineConfirm } from '@parley/react/internal/ui/inline-confirm.tsx';
import {
  useEncryption,
  useHasEncryptedChats,
} from '@parley/react/internal/encryption/use-encryption.ts';
import { useEncryptionSheet } from '@parley/react/internal/encryption/use-encryption-sheet.ts';
import { hasUsedProvider } from '../account/provider.ts';
import { useHasOtherLinkedDevice } from '../encryption/use-linked-device.ts';
import { strings } from '../i18n/strings.ts';

export function SignOut(props: { isGuest: boolean; signOut: () => void }): ReactNode {
  const [isConfirming, setConfirming] = useState(false);
  const show = useEncryptionSheet();
  const { phase, hasRecovery } = useEncryption();
  const usesKeys = useHasEncryptedChats() && phase === 'ready';
  const needsOtherDevice = usesKeys && !hasRecovery;
  const hasOtherDevice = useHasOtherLinkedDevice(needsOtherDevice);
  const cancel = (): void => setConfirming(false);
  if (!isConfirming) {
    return (
      <button type="button" className="button danger" onClick={() => setConfirming(true)}>
        {strings.signOutHere}
      </button>
    );
  }
  // Also show the warning if we couldn't check with the server.
  if (needsOtherDevice && hasOtherDevice !== true) {
    return (
      <InlineConfirm
        question={strings.askSignOutLosesKeys}
        follows={strings.askSignOutLosesKeysMore}
        yes={strings.signOutAnyway}
        onCancel={cancel}
        onConfirm={props.signOut}
      >
        <button type="button" className="button primary" onClick={() => show('recovery')}>
          {strings.makeRecoveryCode}
        </button>
      </InlineConfirm>
    );
  }
  const follows = [
    strings.askSignOutMore,
    usesKeys && strings.linkAgain,
    hasUsedProvider() && strings.askSignOutSso,
  ]
    .filter(Boolean)
    .join(' ');
  return (
    <InlineConfirm
      question={strings.askSignOut}
      follows={props.isGuest ? strings.askLeaveGuest : follows}
      yes={strings.signOut}
      no={strings.stay}
      onCancel={cancel}
      onConfirm={props.signOut}
    />
  );
}
