/** Synchronizes drafts, saved messages and folders while it is mounted, and supplies the components that show them. */
import { syncUserData, type UserData } from '@parley/sdk';
import { useClient } from '@parley/sdk/react';
import { type ReactNode, useEffect, useState } from 'react';
import { createPortal } from 'react-dom';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { useIsReadOnly } from '@parley/react/internal/names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { useToast } from '@parley/react/internal/ui/toasts.tsx';
import { describeReason } from '@parley/react/internal/text/reason-text.ts';
import { FolderBar } from './folder-bar.tsx';
import { MoveSheet } from './folder-sheets.tsx';
import { SaveButton, SavedMark, SaveItem } from './save-controls.tsx';
import type { LoadedUserData } from '@parley/react/internal/ui/host-user-data.ts';

interface MoveItemProps {
  readonly conversationId: string;
  readonly close: () => void;
}

export interface LoadedComponents extends LoadedUserData {
  readonly FolderBar: typeof FolderBar;
}

interface UserDataSyncProps {
  readonly publish: (loaded: LoadedComponents | undefined) => void;
}

export function UserDataSync({ publish }: UserDataSyncProps): ReactNode {
  const data = useSync();
  const isReadOnly = useIsReadOnly();
  const [moving, setMoving] = useState<string>();
  useEffect(() => {
    if (data === undefined) return;
    const MoveItem = (props: MoveItemProps): ReactNode => (
      <MoveButton {...props} open={setMoving} />
    );
    publish({ data, FolderBar, SavedMark, SaveItem, SaveButton, MoveItem });
    // A user who leaves this page may continue on another device at once.
    const flush = (): void => void data.flush();
    document.addEventListener('visibilitychange', flush);
    return () => {
      document.removeEventListener('visibilitychange', flush);
      publish(undefined);
    };
  }, [data, publish]);
  if (data === undefined || moving === undefined || isReadOnly) return null;
  // On a phone, the sidebar is hidden while a conversation is open.
  return createPortal(
    <MoveSheet folders={data.folders} conversationId={moving} close={() => setMoving(undefined)} />,
    document.body,
  );
}

function useSync(): UserData | undefined {
  const client = useClient();
  const showToast = useToast();
  const [data, setData] = useState<UserData>();
  useEffect(() => {
    const starting = syncUserData(client, {
      // If the server rejects the position of an unread mark, the conversation is still marked.
      onRejected: ({ reason }, kind) =>
        kind !== 'unread' &&
        showToast(
          (reason === 'QUOTA_EXCEEDED' && strings.userDataLimits[kind]) || describeReason(reason),
        ),
    }).catch(() => undefined);
    void starting.then(setData);
    return () => void starting.then((started) => started?.stop());
  }, [client, showToast]);
  return data;
}

function MoveButton(props: MoveItemProps & { open: (conversationId: string) => void }): ReactNode {
  const open = (): void => {
    props.close();
    props.open(props.conversationId);
  };
  return (
    <button type="button" role="menuitem" disabled={useIsReadOnly()} onClick={open}>
      <Icon name="folder" />
      {strings.moveToFolder}
    </button>
  );
}
