/** The search box results: conversations from this device, and users and messages from the server. */
import { useMe } from '@parley/sdk/react';
import type { KeyboardEvent, ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import { FlagAvatar } from '../art/flag.tsx';
import { DirectoryRow } from '../channels/channel-directory.tsx';
import { useChannelSearch } from '../channels/use-channel-search.ts';
import { useHasEncryptedChats } from '../encryption/use-encryption.ts';
import { getKeyName } from '../keys/keys.ts';
import { getDisplayName } from '../text/names.ts';
import { ConversationResults } from './conversation-results.tsx';
import { parseSearch } from './search-filters.ts';
import { useMessageSearch } from './use-message-search.ts';
import { MessageResults } from './message-results.tsx';
import { ListRow, findDuplicateTitles } from './list-row.tsx';
import { type UserSearchResult, useConversationSearch, useUserSearch } from './user-search.ts';
import { UserLabel } from './user-label.tsx';

export interface SearchResultsProps {
  readonly text: string;
  readonly conversationId?: string | undefined;
  readonly onOpen: (id: string, sequence?: number) => void;
  readonly onMessage: (userId: string) => void;
}

export function SearchResults(props: SearchResultsProps): ReactNode {
  const { conversationId } = props;
  return (
    <div className="list-box" onKeyDown={moveFocus}>
      {conversationId === undefined ? (
        <AllResults {...props} />
      ) : (
        <ConversationResults key={conversationId} {...props} conversationId={conversationId} />
      )}
    </div>
  );
}

function AllResults(props: SearchResultsProps): ReactNode {
  const me = useMe();
  const { hasFilters } = parseSearch(props.text);
  const rows = useConversationSearch(props.text);
  const users = useUserSearch(hasFilters ? '' : props.text);
  const messages = useMessageSearch(props.text);
  const messageCount = messages.found?.hits.length ?? 0;
  const hasEncryptedChats = useHasEncryptedChats();
  const doubtful = findDuplicateTitles(rows);
  const known = new Set(rows.map((row) => row.peer));
  const strangers = users.users.filter((user) => !known.has(user.userId));
  const hasNotes = me.kind !== 'guest' && !known.has(me.userId) && matchesNotes(props.text);
  const channels = useChannelSearch(hasFilters ? '' : props.text).filter(
    ({ conversationId }) => !rows.some(({ id }) => id === conversationId),
  );
  const chatCount = rows.length + channels.length + Number(hasNotes);
  return (
    <>
      {chatCount > 0 && <h2 className="list-title">{strings.conversations}</h2>}
      <ul>
        {rows.map((row) => (
          <li key={row.id}>
            <ListRow
              row={row}
              isSelected={false}
              isActive
              isDoubtful={doubtful.has(row.id)}
              onOpen={props.onOpen}
            />
          </li>
        ))}
        {channels.map((channel) => (
          <DirectoryRow key={channel.conversationId} listed={channel} onOpen={props.onOpen} />
        ))}
        {hasNotes && (
          <li>
            <button type="button" className="list-row" onClick={() => props.onMessage(me.userId)}>
              <FlagAvatar id={me.userId} name={getDisplayName(me)} />
              <span className="stack">
                <span className="name">{strings.notesToSelf}</span>
              </span>
            </button>
          </li>
        )}
      </ul>
      {strangers.length > 0 && <h2 className="list-title">{strings.peopleTitle}</h2>}
      <ul>
        {strangers.map((user) => (
          <li key={user.userId}>
            <button
              type="button"
              className="list-row"
              data-user={user.userId}
              onClick={() => props.onMessage(user.userId)}
            >
              <FlagAvatar id={user.userId} name={getDisplayName(user)} />
              <UserLabel user={user} />
            </button>
          </li>
        ))}
      </ul>
      <MessageResults {...messages} onOpen={props.onOpen} />
      <p className="list-note" role="status">
        {getStatusText(chatCount + strangers.length + messageCount, users.state, messages.status)}
      </p>
      {hasEncryptedChats && <p className="list-note">{strings.searchReachesServer}</p>}
    </>
  );
}

function getStatusText(
  count: number,
  state: UserSearchResult['state'],
  messageStatus: string | undefined,
): string {
  if (state === 'failed') return strings.cannotLookUp;
  if (messageStatus === strings.searchFailed || messageStatus === strings.searchIncomplete)
    return messageStatus;
  if (count > 0) return '';
  if (state === 'asking') return strings.looking;
  return messageStatus ?? strings.noResults;
}

function matchesNotes(text: string): boolean {
  const keywords = strings.notesKeywords.split(' ');
  const words = text.trim().toLowerCase().split(/\s+/);
  return (
    text.trim().length > 2 && words.every((word) => keywords.some((each) => each.startsWith(word)))
  );
}

function moveFocus(e: KeyboardEvent<HTMLElement>): void {
  const step = { ArrowDown: 1, ArrowUp: -1 }[getKeyName(e)];
  if (step === undefined) return;
  const rows = [...e.currentTarget.querySelectorAll<HTMLElement>('.list-row')];
  const at = rows.findIndex((row) => row === document.activeElement);
  e.preventDefault();
  rows[Math.min(Math.max(0, at + step), rows.length - 1)]?.focus();
}
