/** Mount points for saved messages and folders, which the host provides. */
import { useStore } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { useHost } from '../ui/host.ts';
import type { LoadedUserData, SaveControl } from '../ui/host-user-data.ts';

/** Returns undefined until the code and the device's copy of the data have loaded. */
export function useUserData(): LoadedUserData | undefined {
  return useStore(useHost().userData);
}

export function MessageSlot(props: {
  readonly name: SaveControl;
  readonly conversationId: string;
  readonly sequence: number | undefined;
  readonly close?: () => void;
  readonly tabIndex?: number;
}): ReactNode {
  const userData = useUserData();
  if (userData === undefined || props.sequence === undefined) return null;
  const Component = userData[props.name];
  return <Component {...props} sequence={props.sequence} saved={userData.data.saved} />;
}

export function FolderMenuSlot(props: { conversationId: string; close: () => void }): ReactNode {
  const userData = useUserData();
  return userData && <userData.MoveItem {...props} />;
}
