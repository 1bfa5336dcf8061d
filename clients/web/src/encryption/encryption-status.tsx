/** Explains a conversation's encryption status: who can read it, what the server still sees, or why it is not encrypted. */
import type { Conversation, Info } from '@parley/sdk';
import { useClient, useInfo } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { useName } from '@parley/react/internal/names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { EnableEncryption } from './enable-encryption.tsx';
import { isKnownPlaintext, wouldStartPlaintext } from '@parley/sdk/internal';
import { SafetyNumber } from './safety-number.tsx';
import { useEncryption } from '@parley/react/internal/encryption/use-encryption.ts';

export function EncryptionStatus({ conversation }: { conversation: Conversation }): ReactNode {
  const info = useInfo(conversation);
  const me = useClient().me.get().userId;
  const name = useName(info.peer) || strings.someone;
  const { phase } = useEncryption();
  // The conversation does not have any messages yet and, as far as we know, nothing prevents it from being encrypted.
  const isOpen = !info.encrypted && !isKnownPlaintext(info, phase);
  // When encryption is turned off, this is the only reason that the client can detect.
  const found = info.plainBecause ?? (phase === 'off' ? 'server' : undefined);
  // Over plain HTTP, `EnableEncryption` names the cause.
  const reason = isSecureContext ? found : undefined;
  const outcome = wouldStartPlaintext(info) ? strings.firstDecides : strings.serverReads;
  const other = info.peer === me ? undefined : info.peer;
  return (
    <section className="section" aria-labelledby="encryption-title">
      <h3 id="encryption-title" className="with-icon">
        <Icon name={info.encrypted ? 'lock' : 'unlocked'} size={16} />
        {info.encrypted
          ? strings.encrypted
          : isOpen
            ? strings.encryption
            : strings.chatNotEncrypted}
      </h3>
      {info.encrypted ? (
        <>
          <p className="note">
            {describeReaders(info, other === undefined ? undefined : name)} {strings.serverSees}
          </p>
          {other !== undefined && phase !== 'off' && (
            <>
              <h4>{strings.safetyNumber}</h4>
              <SafetyNumber userId={other} asOf={info.head} />
            </>
          )}
        </>
      ) : (
        <>
          <p className="note">
            {isOpen
              ? strings.encryptedFromStart
              : `${explainUnencrypted(reason, name, info.onServer)} ${outcome}`}
          </p>
          {!isOpen && <EnableEncryption key={info.id} conversation={conversation} />}
        </>
      )}
    </section>
  );
}

function describeReaders({ kind }: Info, other: string | undefined): string {
  if (kind === 'group') return strings.membersRead;
  return other === undefined ? strings.onlyYouRead : strings.twoRead(other);
}

/** No explanation is needed for a group that was created unencrypted. */
function explainUnencrypted(reason: Info['plainBecause'], name: string, hasBegun: boolean): string {
  if (reason === undefined || reason === 'optional') return '';
  // Once the conversation has messages, linking devices does not encrypt it automatically.
  if (hasBegun && reason !== 'server') return strings.plainByAge;
  switch (reason) {
    case 'server':
      return strings.plainByServer;
    case 'here':
      return strings.plainByYou;
    case 'there':
      return strings.plainByOther(name);
    case 'older':
      return strings.plainByAge;
  }
}
