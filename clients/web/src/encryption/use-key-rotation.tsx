/** Rotates the keys automatically after a device is signed out, and reports the outcome. */
import { useMe } from '@parley/sdk/react';
import { type ReactNode, useContext, useRef, useState } from 'react';
import { strings } from '../i18n/strings.ts';
import { rotateKeys, type RemovedDevices } from './key-rotation.ts';
import {
  EncryptionContext,
  useEncryption,
  useHasEncryptedChats,
} from '@parley/react/internal/encryption/use-encryption.ts';
import { useEncryptionSheet } from '@parley/react/internal/encryption/use-encryption-sheet.ts';
import { describeError } from '@parley/react/internal/text/reason-text.ts';

type RotationState =
  | { readonly is: 'going' | 'owed' }
  | RotationDone
  | { readonly is: 'failed'; readonly why: string };
interface RotationDone {
  readonly is: 'done';
  /** True if the rotation invalidated a recovery key. */
  readonly endedCode: boolean;
}

export function useKeyRotation(): [
  said: ReactNode,
  change: (removed: RemovedDevices) => void,
  isCodeMissing: boolean,
] {
  const endToEnd = useContext(EncryptionContext);
  const { userId } = useMe();
  const { hasRecovery, phase } = useEncryption();
  const hasChats = useHasEncryptedChats();
  const show = useEncryptionSheet();
  const [state, setState] = useState<RotationState | undefined>(undefined);
  const last = useRef<RemovedDevices>([]);
  const change = (removed: RemovedDevices): void => {
    if (endToEnd === undefined) return;
    last.current = removed;
    if (phase !== 'ready') {
      // This fails on a locked device, but records the removed devices and leaves the rotation pending.
      rotateKeys(endToEnd, userId, removed).catch(() => undefined);
      return setState({ is: 'owed' });
    }
    setState({ is: 'going' });
    rotateKeys(endToEnd, userId, removed).then(
      () => setState({ is: 'done', endedCode: hasRecovery }),
      (error: unknown) => setState({ is: 'failed', why: describeError(error) }),
    );
  };
  // Do not report the rotation to a user who has never used encryption.
  const isRelevant = hasChats || hasRecovery || (state?.is === 'done' && state.endedCode);
  const isCodeMissing = state?.is === 'done' && state.endedCode && !hasRecovery;
  return [state === undefined || !isRelevant ? null : renderStatus(state), change, isCodeMissing];

  function renderStatus(now: RotationState): ReactNode {
    // This device may have only just discovered that it is missing the account's keys.
    if (now.is === 'owed' || (now.is === 'failed' && phase === 'locked')) {
      const isOwed = phase !== 'ready';
      return isOwed && <p role="status">{`${strings.keysNotChanged} ${strings.unlockWhy}`}</p>;
    }
    if (now.is === 'failed') {
      return (
        <p className="error" role="alert">
          {strings.keysNotChanged} {now.why}{' '}
          <button type="button" className="link-button" onClick={() => change(last.current)}>
            {strings.retry}
          </button>
        </p>
      );
    }
    const done = last.current === 'others' ? strings.otherDevicesRemoved : strings.keysChanged;
    return (
      <>
        <p className="note" role="status">
          {now.is === 'going' ? strings.changingKeys : done}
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
