/** Creates the encrypted first chat of a workspace for friends and family. */
import type { Conversation } from '@parley/sdk';
import { createFamilyGroup, useConversationSearch } from '@parley/sdk/internal';
import { useClient, useConversations, useInfo, useStore } from '@parley/sdk/react';
import { type ReactNode, useEffect, useEffectEvent, useState } from 'react';
import { useEncryption } from '@parley/react/internal/encryption/use-encryption.ts';
import { describeReason } from '@parley/react/internal/text/reason-text.ts';
import { ErrorMessage } from '@parley/react/internal/ui/error-message.tsx';
import { InsecurePageNote } from '../account/https-note.tsx';
import { useEncryptionCode } from '../encryption/use-encryption-code.ts';
import { useUnlockIfUnused } from '../encryption/use-unused-keys.ts';
import { strings } from '../i18n/strings.ts';
import { useWorkspace } from '../workspace/workspace.ts';

const FEATURES = ['encryptByDefault', 'groups', 'invites'] as const;

export function useStartsEncrypted(): boolean {
  const features = useStore(useClient().features);
  const { isTeam } = useWorkspace();
  return isTeam !== true && FEATURES.every((name) => features?.has(name));
}

/** Returns undefined until the list has synced. */
function useHasGroups(): boolean | undefined {
  const [{ freshness }] = useConversations({ filter: 'all' }, 1);
  const hasGroups = useConversationSearch('').some(({ kind }) => kind === 'group');
  return freshness === 'live' ? hasGroups : undefined;
}

/** For an admin who skipped this step of setup, ran setup without HTTPS, or got the role in a shell. */
export function FirstGroupOffer(): ReactNode {
  const startsEncrypted = useStartsEncrypted();
  const hasGroups = useHasGroups();
  const [isAccepted, setAccepted] = useState(false);
  if (isAccepted) return <FirstGroup />;
  if (!startsEncrypted || hasGroups !== false || !isSecureContext) return null;
  return (
    <div className="section">
      <p className="note">{strings.firstGroup.offer}</p>
      <button type="button" className="button outline" onClick={() => setAccepted(true)}>
        {strings.firstGroup.create}
      </button>
    </div>
  );
}

/** Creates the group as soon as this device has its keys, and shows the progress. */
export function FirstGroup(): ReactNode {
  const client = useClient();
  const { name } = useWorkspace();
  const { phase } = useEncryption();
  const isLoaded = useEncryptionCode(isSecureContext);
  const isUnlocking = useUnlockIfUnused(isSecureContext);
  const isSynced = useHasGroups() !== undefined;
  const [group, setGroup] = useState<Conversation>();
  const create = useEffectEvent(() => setGroup(createFamilyGroup(client, name || strings.group)));
  const isDue = group === undefined && isLoaded && isSynced && phase === 'ready';
  useEffect(() => {
    if (isDue) create();
  }, [isDue]);
  if (!isSecureContext) return <InsecurePageNote />;
  if (phase === 'off') return <ErrorMessage text={strings.browserCannotEncrypt} />;
  if (phase === 'locked' && !isUnlocking) return <ErrorMessage text={strings.linkToEncrypt} />;
  return group ? <Progress group={group} /> : <p role="status">{strings.firstGroup.creating}</p>;
}

function Progress({ group }: { readonly group: Conversation }): ReactNode {
  const { failed, role } = useInfo(group);
  // The admin may have created the group earlier, and left it.
  const reason = failed ?? (role === undefined ? 'NOT_A_MEMBER' : undefined);
  if (reason !== undefined) return <ErrorMessage text={describeReason(reason)} />;
  return <p role="status">{strings.firstGroup.creating}</p>;
}
