/** The conversations that the user has archived. */
import type { ReactNode } from 'react';
import { openConversation } from '../navigation/route.ts';
import { ConversationList } from '@parley/react/internal/list/conversation-list.tsx';
import '../styles/pages.css';

/** Only the full list uses the other actions. */
export function ArchivePage(): ReactNode {
  return <ConversationList filter="archived" onOpen={openConversation} />;
}
