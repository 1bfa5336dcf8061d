/** The toggle that enables encryption for a new group, along with an explanation. */
import type { User } from '@parley/sdk';
import { type ReactNode, useState } from 'react';
import { SettingSwitch } from '@parley/react/internal/ui/setting-switch.tsx';
import { InsecurePageNote, PlainHttpNote } from '../account/https-note.tsx';
import { strings } from '../i18n/strings.ts';
import {
  useEncryption,
  useHasEncryptedChats,
} from '@parley/react/internal/encryption/use-encryption.ts';
import { useEncryptionDefault } from '../account/encryption-default.ts';
import { useMissingKeys } from './use-missing-keys.ts';
import { useLockoutWarning } from './lockout-warning.tsx';
import { useEncryptionCode } from './use-encryption-code.ts';
import { useUnlockIfUnused } from './use-unused-keys.ts';

interface EncryptChoice {
  readonly encrypted: boolean;
  /** Why a group with these users cannot be encrypted. */
  readonly inTheWay: string | undefined;
  readonly field: ReactNode;
}

/** The choice is offered only if `isGroup` is true. */
export function useEncryptChoice(picked: readonly User[], isGroup: boolean): EncryptChoice {
  const { phase } = useEncryption();
  const hasChats = useHasEncryptedChats();
  const isDefault = useEncryptionDefault();
  const [chosen, setOn] = useState<boolean>();
  const isOn = chosen ?? (isDefault && phase !== 'off');
  const isLoaded = useEncryptionCode(isGroup);
  // The choice never disappears while it is on, which would create an unencrypted group.
  const mayChoose =
    isGroup &&
    (isLoaded || isOn) &&
    (isOn || phase === 'ready' || (phase === 'locked' && (isDefault || !hasChats)));
  const encrypted = mayChoose && isOn;
  const isUnlocking = useUnlockIfUnused(encrypted);
  const missing = useMissingKeys(picked, encrypted);
  const warning = useLockoutWarning(encrypted ? picked.map(({ userId }) => userId) : []);
  const obstacle = phase === 'locked' ? strings.linkToEncrypt : missing;
  const isWaiting = !isLoaded || (phase === 'locked' && isUnlocking);
  const advice = obstacle && `${obstacle} ${strings.orTurnOffEncryption}`;
  const inTheWay = encrypted ? (isWaiting ? strings.oneMoment : advice) : undefined;
  const field = mayChoose ? (
    <>
      <SettingSwitch
        label={strings.encrypted}
        note={strings.encryptGroupNote}
        isOn={isOn}
        onChange={setOn}
      />
      {warning}
      {missing !== undefined && <PlainHttpNote />}
    </>
  ) : (
    isGroup && isDefault && <InsecurePageNote />
  );
  return { encrypted, inTheWay, field };
}
