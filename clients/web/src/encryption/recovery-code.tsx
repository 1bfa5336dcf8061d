/**
 * Creates a recovery key and shows it only once. The key lets the user restore their encrypted messages if they lose
 * all of their devices.
 */
import { splitIntoGroups } from '@parley/sdk/internal';
import { useMe } from '@parley/sdk/react';
import { type ReactNode, useEffect, useState } from 'react';
import { useEffectEvent } from '@parley/react/internal/ui/use-effect-event.ts';
import { Sheet } from '@parley/react/internal/ui/sheet.tsx';
import { saveBlob } from '@parley/react/internal/media/save.ts';
import { useCopy } from '@parley/react/internal/ui/toasts.tsx';
import { strings } from '../i18n/strings.ts';
import { GroupedCode } from './grouped-code.tsx';
import { Unlock } from './unlock.tsx';
import { useEncryption, useEndToEnd } from '@parley/react/internal/encryption/use-encryption.ts';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { ErrorMessage } from '@parley/react/internal/ui/error-message.tsx';

export function RecoverySheet({ onClose }: { onClose: () => void }): ReactNode {
  const { phase } = useEncryption();
  return (
    <Sheet
      title={strings.recoveryKey}
      close={onClose}
      foot={
        <button type="button" className="button primary" onClick={onClose}>
          {strings.done}
        </button>
      }
    >
      {/* Another device may have reset the keys in the meantime, in which case this device must be linked first. */}
      <div className="sheet-body">{phase === 'locked' ? <Unlock /> : <NewRecoveryCode />}</div>
    </Sheet>
  );
}

/** Creates a code on mount, which invalidates any previous code. */
export function NewRecoveryCode(): ReactNode {
  const endToEnd = useEndToEnd();
  const [code, setCode] = useState('');
  const { run, error } = useAction();
  const create = useEffectEvent(() => run(() => endToEnd.newRecoveryCode().then(setCode)));
  useEffect(create, [create, endToEnd]);
  if (error !== undefined) return <ErrorMessage text={error} onRetry={create} />;
  return (
    <div className="section" aria-busy={code === ''}>
      <p>{strings.recoveryOnce}</p>
      <PrintableCode code={code} />
      <SaveActions code={code} />
    </div>
  );
}

/** The printed version also says what the code is and who it belongs to. */
function PrintableCode({ code }: { code: string }): ReactNode {
  const whose = useRecoveryLabel();
  return (
    <div className="printed">
      <p className="only-printed">{whose}</p>
      <GroupedCode text={code} size={4} columns={3} />
      <p className="only-printed">{strings.recoveryUse}</p>
    </div>
  );
}

function SaveActions({ code }: { code: string }): ReactNode {
  const copy = useCopy();
  const whose = useRecoveryLabel();
  const text = splitIntoGroups(code, 4).join(' ');
  const toFile = (): void => {
    const lines = [whose, '', text, '', strings.recoveryUse, ''].join('\n');
    saveBlob(new Blob([lines], { type: 'text/plain' }), 'parley-recovery-key.txt');
  };
  return (
    <div className="picked-actions alike">
      <button type="button" className="button" onClick={() => copy(text)}>
        {strings.copy}
      </button>
      <button type="button" className="button" onClick={() => print()}>
        {strings.print}
      </button>
      <button type="button" className="button" onClick={toFile}>
        {strings.saveFile}
      </button>
    </div>
  );
}

function useRecoveryLabel(): string {
  const { username = '' } = useMe();
  return strings.recoveryOf(username, location.host);
}
