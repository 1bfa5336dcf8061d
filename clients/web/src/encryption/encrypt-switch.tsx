/** The toggle that enables encryption for a new group, along with an explanation. */
import type { User } from '@parley/sdk';
import { type ReactNode, useId, useState } from 'react';
import { strings } from '../i18n/strings.ts';
import { useEncryption } from './use-encryption.ts';
import { useMissingKeys } from './use-missing-keys.ts';

interface EncryptChoice {
  readonly encrypted: boolean;
  /** Why a group with these users cannot be encrypted. */
  readonly inTheWay: string | undefined;
  readonly field: ReactNode;
}

/** The choice is offered only if `isGroup` is true. */
export function useEncryptChoice(picked: readonly User[], isGroup: boolean): EncryptChoice {
  const mayChoose = useEncryption().phase === 'ready' && isGroup;
  const [isOn, setOn] = useState(false);
  const encrypted = mayChoose && isOn;
  const inTheWay = useMissingKeys(picked, encrypted);
  const field = mayChoose ? <EncryptSwitch isOn={isOn} onChange={setOn} /> : null;
  return { encrypted, inTheWay, field };
}

interface EncryptSwitchProps {
  readonly isOn: boolean;
  readonly onChange: (isOn: boolean) => void;
}

function EncryptSwitch({ isOn, onChange }: EncryptSwitchProps): ReactNode {
  const id = useId();
  return (
    <div className="setting">
      <span className="grow">
        {strings.encrypted}
        <span className="note" id={id}>
          {strings.encryptGroupNote}
        </span>
      </span>
      <button
        type="button"
        role="switch"
        className="switch"
        aria-checked={isOn}
        aria-label={strings.encrypted}
        aria-describedby={id}
        onClick={() => onChange(!isOn)}
      />
    </div>
  );
}
