/** Rotates the keys automatically after a device is signed out, and reports the outcome. */
import { useMe } from '@parley/sdk/react';
import { type ReactNode, useContext, useState } from 'react';
import { strings } from '../i18n/strings.ts';
import { type RemovedDevices, rotateKeys } from '@parley/sdk/internal';
import {
  EncryptionContext,
  useEncryption,
  useHasEncryptedChats,
} from '@parley/react/internal/encryption/use-encryption.ts';
import { useEncryptionSheet } from '@parley/react/internal/encryption/use-encryption-sheet.ts';
import { useAction } from '@parley/react/internal/ui/use-action.ts';

interface Rotation {
  readonly removed: RemovedDevices;
  readonly wasReady: boolean;
}

export function useKeyRotation(): [
  said: ReactNode,
  change: (removed: RemovedDevices) => void,
  isCodeMissing: boolean,
] {
  const endToEnd = useContext(EncryptionContext);
  const { userId } = useMe();
  const { hasRecovery, recoveryProblem, phase } = useEncryption();
  const hasChats = useHasEncryptedChats();
  const show = useEncryptionSheet();
  const [rotation, setRotation] = useState<Rotation>();
  const { run, isBusy, error } = useAction();
  const change = (removed: RemovedDevices): void => {
    if (endToEnd === undefined) return;
    const wasReady = phase === 'ready';
    setRotation({ removed, wasReady });
    // This fails on a locked device, but records the removed devices and leaves the rotation pending.
    run(() => rotateKeys(endToEnd, localStorage, userId, removed), removed);
  };
  const isCodeMissing =
    rotation?.wasReady === true && !isBusy && !error && recoveryProblem === 'invalidated';
  // Do not report the rotation to a user who has never used encryption.
  const isRelevant = hasChats || hasRecovery || recoveryProblem !== undefined;
  return [rotation && isRelevant ? renderStatus(rotation) : null, change, isCodeMissing];

  function renderStatus({ removed, wasReady }: Rotation): ReactNode {
    // This device may have only just discovered that it is missing the account's keys.
    if (!wasReady || (error && phase === 'locked')) {
      const isOwed = phase !== 'ready';
      return isOwed && <p role="status">{`${strings.keysNotChanged} ${strings.unlockWhy}`}</p>;
    }
    if (error) {
      return (
        <p className="error" role="alert">
          {strings.keysNotChanged} {error}{' '}
          <button type="button" className="link-button" onClick={() => change(removed)}>
            {strings.retry}
          </button>
        </p>
      );
    }
    const done = removed === 'others' ? strings.otherDevicesRemoved : strings.keysChanged;
    return (
      <>
        <p className="note" role="status">
          {isBusy ? strings.changingKeys : done}
          {isCodeMissing && ` ${strings.codeEnded}`}
        </p>
        {isCodeMissing && (
          <button
            type="button"
            className="button primary"
            autoFocus
            onClick={() => show('recovery')}
          >
            {strings.makeNewCode}
          </button>
        )}
      </>
    );
  }
}
