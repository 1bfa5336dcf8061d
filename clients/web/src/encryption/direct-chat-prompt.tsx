/**
 * On a server that encrypts new DMs, explains why the open DM waits for this device or started without encryption.
 * Otherwise renders its children.
 */
import { useClient, useInfo, useStore } from '@parley/sdk/react';
import { HTTPS_GUIDE_PATH } from '@parley/sdk/internal';
import { type ReactNode, useState } from 'react';
import { useEncryption } from '@parley/react/internal/encryption/use-encryption.ts';
import { useEncryptionSheet } from '@parley/react/internal/encryption/use-encryption-sheet.ts';
import { useRoute } from '../navigation/route.ts';
import { strings } from '../i18n/strings.ts';
import { dismissId, isIdDismissed } from './dismissed-prompts.ts';
import { useUnlockIfUnused } from './use-unused-keys.ts';

export function DirectChatPrompt({ children }: { children: ReactNode }): ReactNode {
  const id = useRoute();
  const isAutomatic = useStore(useClient().features)?.has('encryption');
  if (id === undefined || !isAutomatic) return children;
  return (
    <Prompt key={id} id={id}>
      {children}
    </Prompt>
  );
}

function Prompt({ id, children }: { id: string; children: ReactNode }): ReactNode {
  const { kind, encrypted, onServer, plainBecause } = useInfo(useClient().conversation(id));
  const { phase } = useEncryption();
  const show = useEncryptionSheet();
  const [isDismissed, setDismissed] = useState(() => isIdDismissed('chats', id));
  const isUnencrypted = kind === 'direct' && !encrypted;
  const needsKeys = isUnencrypted && !onServer && plainBecause === undefined && phase === 'locked';
  const isUnlocking = useUnlockIfUnused(needsKeys);
  if (needsKeys && !isUnlocking)
    return (
      <div className="ask" role="group" aria-label={strings.encryption}>
        <p>{strings.linkToStart}</p>
        <button type="button" className="button pill" onClick={() => show('unlock')}>
          {strings.unlock}
        </button>
      </div>
    );
  const isUnexpected = plainBecause !== undefined && plainBecause !== 'optional';
  if (!isUnencrypted || !onServer || !isUnexpected || isDismissed) return children;
  const dismiss = (): void => {
    dismissId('chats', id);
    setDismissed(true);
  };
  return (
    <div className="ask" role="group" aria-label={strings.encryption}>
      <p>
        {strings.chatNotEncrypted}{' '}
        <span className="ask-more">
          {isSecureContext ? strings.encryptInDetails : strings.pageNeedsHttps}
        </span>
      </p>
      {!isSecureContext && (
        <a className="link-button" href={HTTPS_GUIDE_PATH} target="_blank" rel="noreferrer">
          {strings.httpsSetup}
        </a>
      )}
      <button type="button" className="link-button" onClick={dismiss}>
        {strings.close}
      </button>
    </div>
  );
}
