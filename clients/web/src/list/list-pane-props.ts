/** The interface between the shell and the list pane of either layout. */
import type { Auth } from '@parley/sdk/auth';
import type { ReactNode, RefObject } from 'react';

export interface ListedConversation {
  readonly id: string;
  readonly isUnread: boolean;
}

export interface ListPaneProps {
  readonly auth: Auth;
  readonly selected: string | undefined;
  /** A pane with its own order stores its visible conversations here, for the shortcuts that switch between them. */
  readonly listed: RefObject<readonly ListedConversation[] | undefined>;
  /** Offers to link a device or to turn on notifications. */
  readonly prompts: ReactNode;
  readonly onOpen: (id: string, sequence?: number) => void;
  readonly onMessage: (userId: string) => void;
  readonly onNewChat: () => void;
  readonly settings: () => void;
  readonly help: () => void;
}
