/** The banner above an encrypted conversation that this device cannot read yet. */
import type { Conversation } from '@parley/sdk';
import { useInfo } from '@parley/sdk/react';
import { type ReactNode, useContext } from 'react';
import { useHost } from '../ui/host.ts';
import { Icon } from '../ui/icons.tsx';
import { strings } from '../i18n/strings.ts';
import { EncryptionContext, useEncryption } from './use-encryption.ts';
import { useEncryptionSheet } from './use-encryption-sheet.ts';

export function LockedBanner({ conversation }: { conversation: Conversation }): ReactNode {
  const { encrypted } = useInfo(conversation);
  const { phase } = useEncryption();
  const show = useEncryptionSheet();
  const isOffered = useContext(EncryptionContext) !== undefined;
  const { httpsGuideUrl } = useHost();
  if (!encrypted) return null;
  if (phase === 'off' && isOffered && !isSecureContext)
    return (
      <div className="locked-here">
        <Icon name="lock" size={18} />
        <span className="grow">{strings.browserCannotEncrypt}</span>
        {httpsGuideUrl && (
          <a className="button pill" href={httpsGuideUrl} target="_blank" rel="noreferrer">
            {strings.httpsSetup}
          </a>
        )}
      </div>
    );
  if (phase !== 'locked') return null;
  return (
    <div className="locked-here">
      <Icon name="lock" size={18} />
      <span className="grow">{strings.lockedHere}</span>
      <button type="button" className="button pill" onClick={() => show('unlock')}>
        {strings.unlock}
      </button>
    </div>
  );
}
