/** The search box results: conversations from this device, and users and messages from the server. */
import type { KeyboardEvent, ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import { FlagAvatar } from '../art/flag.tsx';
import { useHasEncryptedChats } from '../encryption/use-encryption.ts';
import { getKeyName } from '../keys/keys.ts';
import { getDisplayName } from '../text/names.ts';
import { MessageResults, useMessageSearch } from './message-results.tsx';
import { ListRow, findDuplicateTitles } from './list-row.tsx';
import { type UserSearchResult, useConversationSearch, useUserSearch } from './user-search.ts';
import { UserLabel } from './user-label.tsx';

export interface SearchResultsProps {
  readonly text: string;
  readonly onOpen: (id: string, sequence?: number) => void;
  readonly onMessage: (userId: string) => void;
}

export function SearchResults(props: SearchResultsProps): ReactNode {
  const rows = useConversationSearch(props.text);
  const users = useUserSearch(props.text);
  const messages = useMessageSearch(props.text);
  const messageCount = messages?.found.hits.length ?? 0;
  const hasEncryptedChats = useHasEncryptedChats();
  const doubtful = findDuplicateTitles(rows);
  const known = new Set(rows.map((row) => row.peer));
  const strangers = users.users.filter((user) => !known.has(user.userId));
  return (
    <div className="list-box" onKeyDown={moveFocus}>
      {rows.length > 0 && <h2 className="list-title">{strings.conversations}</h2>}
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
      {messages !== undefined && messageCount > 0 && (
        <MessageResults {...messages} onOpen={props.onOpen} />
      )}
      <p className="list-note" role="status">
        {getStatusText(rows.length + strangers.length + messageCount, users.state)}
      </p>
      {hasEncryptedChats && <p className="list-note">{strings.searchReachesServer}</p>}
    </div>
  );
}

function getStatusText(count: number, state: UserSearchResult['state']): string {
  if (state === 'failed') return strings.cannotLookUp;
  if (count > 0) return '';
  if (state === 'asking') return strings.looking;
  return strings.nobodyFound;
}

function moveFocus(e: KeyboardEvent<HTMLElement>): void {
  const step = { ArrowDown: 1, ArrowUp: -1 }[getKeyName(e)];
  if (step === undefined) return;
  const rows = [...e.currentTarget.querySelectorAll<HTMLElement>('.list-row')];
  const at = rows.findIndex((row) => row === document.activeElement);
  e.preventDefault();
  rows[Math.min(Math.max(0, at + step), rows.length - 1)]?.focus();
}
