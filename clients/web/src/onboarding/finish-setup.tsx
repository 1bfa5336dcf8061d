/** The last step of setup, which needs the new admin's client. It creates #general and offers to invite people. */
import { createChannel } from '@parley/sdk';
import { useClient, useMe, useStore } from '@parley/sdk/react';
import { type ReactNode, useEffect, useState } from 'react';
import { Sheet } from '@parley/react/internal/ui/sheet.tsx';
import { preferences } from '@parley/react/internal/ui/preferences.ts';
import { strings } from '../i18n/strings.ts';
import { InviteOptions } from './invite-people.tsx';
import { SETUP_KEY } from '../workspace/workspace.ts';

type Progress = 'creating' | 'created' | 'failed' | 'skipped';

export function FinishSetup(): ReactNode {
  const client = useClient();
  const { userId } = useMe();
  const hasChannels = useStore(client.features)?.has('channels');
  const [progress, setProgress] = useState<Progress>();
  const [isClosed, setClosed] = useState(false);
  useEffect(() => {
    if (hasChannels === undefined || preferences.get(SETUP_KEY) !== userId) return;
    preferences.set(SETUP_KEY, null);
    setProgress(hasChannels ? 'creating' : 'skipped');
    if (hasChannels)
      createChannel(client, { name: 'general', isDefault: true }).then(
        () => setProgress('created'),
        () => setProgress('failed'),
      );
  }, [client, userId, hasChannels]);
  if (progress === undefined || isClosed) return null;
  return (
    <Sheet title={strings.invitePeople} close={() => setClosed(true)}>
      <div className="sheet-body">
        <p role="status">{strings.setupProgress[progress]}</p>
        {progress !== 'creating' && <InviteOptions isAdmin />}
      </div>
    </Sheet>
  );
}
