/** The conversations that the user has archived. */
import type { ReactNode } from 'react';
import { openConversation } from '../chat/route.ts';
import { ConversationList } from '../list/conversation-list.tsx';
import './pages.css';

/** Only the full list uses the other actions. */
const ignore = (): void => undefined;

export function ArchivePage(): ReactNode {
  return (
    <ConversationList
      filter="archived"
      ids={undefined}
      selected={undefined}
      onOpen={openConversation}
      onNewChat={ignore}
      onMessage={ignore}
      onFilter={ignore}
    />
  );
}
