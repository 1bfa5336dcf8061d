/**
 * Suggests creating a recovery key once the user has encrypted messages that could be lost, reports an invalidated key
 * until it is replaced, and offers to link a locked device. Otherwise renders its children, which contain the other prompts.
 */
import { useClient } from '@parley/sdk/react';
import { type ReactNode, useState } from 'react';
import { useConversationSearch } from '@parley/sdk/internal';
import { strings } from '../i18n/strings.ts';
import { isPromptDismissed, dismissPrompt } from './dismissed-prompts.ts';
import {
  useEncryption,
  useHasEncryptedChats,
} from '@parley/react/internal/encryption/use-encryption.ts';
import { useEncryptionSheet } from '@parley/react/internal/encryption/use-encryption-sheet.ts';

export function RecoveryPrompt({ children }: { children: ReactNode }): ReactNode {
  const { phase, hasRecovery, recoveryProblem } = useEncryption();
  const [isOff, setOff] = useState(() => isPromptDismissed('recovery'));
  const hasChats = useHasEncryptedChats();
  if (phase === 'locked' && hasChats) return <LockedPrompt />;
  if (phase === 'ready' && recoveryProblem === 'invalidated') return <InvalidatedBanner />;
  if (phase !== 'ready' || hasRecovery || isOff) return children;
  const postpone = (): void => {
    dismissPrompt('recovery');
    setOff(true);
  };
  return <RecoveryBanner onDismiss={postpone}>{children}</RecoveryBanner>;
}

function LockedPrompt(): ReactNode {
  const show = useEncryptionSheet();
  return (
    <div className="ask" role="group" aria-label={strings.encryption}>
      <p>{strings.lockedList}</p>
      <button type="button" className="button pill" onClick={() => show('unlock')}>
        {strings.linkNow}
      </button>
    </div>
  );
}

function InvalidatedBanner(): ReactNode {
  const show = useEncryptionSheet();
  return (
    <div className="ask" role="group" aria-label={strings.recoveryKey}>
      <p>
        {strings.codeEnded} <span className="ask-more">{strings.codeEndedMore}</span>
      </p>
      <button type="button" className="button pill" onClick={() => show('recovery')}>
        {strings.makeCode}
      </button>
    </div>
  );
}

function RecoveryBanner({
  onDismiss,
  children,
}: {
  onDismiss: () => void;
  children: ReactNode;
}): ReactNode {
  const client = useClient();
  const show = useEncryptionSheet();
  const hasSecrets = useConversationSearch('').some(
    ({ id, last }) => last !== undefined && client.conversation(id).info.get().encrypted,
  );
  if (!hasSecrets) return children;
  return (
    <div className="ask" role="group" aria-label={strings.recoveryKey}>
      <p>{strings.askRecovery}</p>
      <button type="button" className="link-button" onClick={onDismiss}>
        {strings.notNow}
      </button>
      <button type="button" className="button pill" onClick={() => show('recovery')}>
        {strings.makeCode}
      </button>
    </div>
  );
}
