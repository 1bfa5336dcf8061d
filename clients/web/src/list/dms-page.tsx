/** The DMs tab of a phone: DMs and group DMs, most recently active first. */
import { conversationSummaries } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import { type ReactNode, useMemo } from 'react';
import { ConversationList } from '@parley/react/internal/list/conversation-list.tsx';
import { openConversation } from '../navigation/route.ts';
import { strings } from '../i18n/strings.ts';
import '../styles/pages.css';

export function DmsPage(): ReactNode {
  const client = useClient();
  const summaries = useStore(useMemo(() => conversationSummaries(client), [client]));
  // A new array would reopen the list.
  const key = summaries.flatMap(({ id, isDirect }) => (isDirect ? id : [])).join();
  const ids = useMemo(() => key.split(','), [key]);
  return (
    <ConversationList
      filter="all"
      ids={ids}
      empty={<p className="list-note">{strings.noDms}</p>}
      onOpen={openConversation}
    />
  );
}
