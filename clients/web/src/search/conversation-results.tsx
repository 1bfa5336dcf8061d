/** Search within one conversation, and the lists of its media, files, links and pinned messages. */
import { useClient, useStore } from '@parley/sdk/react';
import { type ReactNode, useMemo, useState } from 'react';
import { useTitle } from '@parley/react/internal/names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { MessageResults } from './message-results.tsx';
import { PinList } from './pin-list.tsx';
import { parseSearch } from './search-filters.ts';
import { useMessageSearch } from './use-message-search.ts';

interface ConversationResultsProps {
  readonly conversationId: string;
  readonly text: string;
  readonly isPage?: boolean | undefined;
  readonly onOpen: (id: string, sequence: number) => void;
}

const TABS = ['all', 'media', 'file', 'link', 'pins'] as const;

export function ConversationResults({
  conversationId,
  text,
  isPage,
  onOpen,
}: ConversationResultsProps): ReactNode {
  const client = useClient();
  const conversation = useMemo(() => client.conversation(conversationId), [client, conversationId]);
  const title = useTitle(conversation);
  const { pins, encrypted } = useStore(conversation.info);
  const [choice, setChoice] = useState({ tab: 'all', text });
  // Pinned messages cannot be filtered, so typing returns to the search.
  const tab = choice.tab === 'pins' && choice.text !== text ? 'all' : choice.tab;
  const query = tab === 'all' || parseSearch(text).kind === tab ? text : `has:${tab} ${text}`;
  const messages = useMessageSearch(tab === 'pins' ? '' : query, conversationId);
  const searchStatus =
    messages.status ??
    (messages.found?.hits.length === 0 &&
      (text.trim() === '' ? strings.nothingShared : strings.noResults));
  return (
    <>
      <h2 className="list-title clip">
        {strings.searchIn} <bdi>{title}</bdi>
      </h2>
      <div className="filters search-tabs" role="group" aria-label={strings.show}>
        {TABS.map((each) => (
          <button
            type="button"
            key={each}
            aria-pressed={tab === each}
            onClick={() => setChoice({ tab: each, text })}
          >
            {strings.searchTabs[each]}
          </button>
        ))}
      </div>
      {tab === 'pins' && <PinList conversation={conversation} onOpen={onOpen} />}
      <MessageResults {...messages} isPage={isPage} onOpen={onOpen} />
      <p className="list-note" role="status" data-settled={messages.phase !== 'pending'}>
        {tab === 'pins' ? pins.length === 0 && strings.noPins : searchStatus}
      </p>
      {encrypted && tab !== 'pins' && <p className="list-note">{strings.searchedLocally}</p>}
    </>
  );
}
