/** The last step of setup, which needs the new admin's client. It creates the first chat and offers to invite people. */
import { createChannel } from '@parley/sdk';
import { useFamilyGroup } from '@parley/sdk/internal';
import { useClient, useMe, useStore } from '@parley/sdk/react';
import { type ReactNode, useEffect, useState } from 'react';
import { Sheet } from '@parley/react/internal/ui/sheet.tsx';
import { preferences } from '@parley/react/internal/ui/preferences.ts';
import { strings } from '../i18n/strings.ts';
import { FirstGroup, useStartsEncrypted } from './first-group.tsx';
import { InviteOptions } from './invite-people.tsx';
import { SETUP_KEY } from '../workspace/workspace.ts';

type Progress = 'creating' | 'created' | 'failed' | 'skipped' | 'encrypted';

export function FinishSetup(): ReactNode {
  const client = useClient();
  const { userId } = useMe();
  const hasChannels = useStore(client.features)?.has('channels');
  const startsEncrypted = useStartsEncrypted();
  const [progress, setProgress] = useState<Progress>();
  const [isClosed, setClosed] = useState(false);
  const [hasGroup, setHasGroup] = useState(false);
  if (useFamilyGroup() !== undefined && !hasGroup) setHasGroup(true);
  useEffect(() => {
    if (hasChannels === undefined || preferences.get(SETUP_KEY) !== userId) return;
    if (startsEncrypted) return setProgress('encrypted');
    endSetup();
    setProgress(hasChannels ? 'creating' : 'skipped');
    if (hasChannels)
      createChannel(client, { name: 'general', isDefault: true }).then(
        () => setProgress('created'),
        () => setProgress('failed'),
      );
  }, [client, userId, hasChannels, startsEncrypted]);
  // Closing the dialog must not cancel the first chat.
  if (isClosed && progress === 'encrypted' && !hasGroup)
    return (
      <div hidden>
        <FirstGroup />
      </div>
    );
  if (progress === undefined || isClosed) return null;
  const close = (): void => {
    endSetup();
    setClosed(true);
  };
  return (
    <Sheet title={strings.invitePeople} close={close}>
      <div className="sheet-body">
        {progress === 'encrypted' ? (
          <EncryptedStart hasGroup={hasGroup} />
        ) : (
          <>
            <p role="status">{strings.setupProgress[progress]}</p>
            {progress !== 'creating' && <InviteOptions isAdmin />}
          </>
        )}
      </div>
    </Sheet>
  );
}

/** Setup ends only once the group exists, so it continues after a reload. */
function EncryptedStart({ hasGroup }: { readonly hasGroup: boolean }): ReactNode {
  useEffect(() => {
    if (hasGroup) endSetup();
  }, [hasGroup]);
  if (!hasGroup) return <FirstGroup />;
  return (
    <>
      <p role="status">{strings.setupProgress.encrypted}</p>
      <InviteOptions isAdmin />
    </>
  );
}

function endSetup(): void {
  preferences.set(SETUP_KEY, null);
}
