/** A conversation's members. A large group shows them in pages, with a search field. */
import { type ReactNode, useState } from 'react';
import { strings } from '../i18n/strings.ts';
import { useQuery } from './admin-client.ts';
import { adminStrings } from './admin-strings.ts';
import { ErrorMessage } from './components.tsx';
import type { GetGroupResponse } from './contract.ts';
import { MemberRow } from './group-member.tsx';
import { useAdminRoute } from './route.ts';
import { SearchField } from './search-field.tsx';
import { UserRow } from './user-row.tsx';

export const MEMBERS_AT_ONCE = 50;
/** A longer list scrolls, so that the actions below it stay within reach. */
const MEMBERS_UNSCROLLED = 12;

interface MembersProps {
  readonly conversationId: string;
  /** The response with the first page of members. */
  readonly page: GetGroupResponse;
  readonly onChange: () => void;
}

export function GroupMembers({ conversationId, page, onChange }: MembersProps): ReactNode {
  const { member: search = '' } = useAdminRoute().query;
  const [shown, setShown] = useState({ search, limit: MEMBERS_AT_ONCE });
  const limit = shown.search === search ? shown.limit : MEMBERS_AT_ONCE;
  const isFirstPage = search === '' && limit === MEMBERS_AT_ONCE;
  const other = useQuery(
    'GetGroup',
    isFirstPage ? null : { conversationId, memberSearch: search, memberLimit: limit },
  );
  const current = isFirstPage ? page : other.answer;
  // The list keeps its rows, and its scroll position, while the next ones load.
  const [previous, setPrevious] = useState(current);
  if (current !== undefined && current !== previous) setPrevious(current);
  const { members = [], hasMoreMembers } = other.error === undefined ? (previous ?? {}) : {};
  const isDirect = page.group?.direct === true;
  // Owners are listed first.
  const [first] = page.members ?? [];
  const refetch = (): void => {
    onChange();
    other.refetch();
  };
  return (
    <>
      {!isDirect && first !== undefined && first.role !== 'owner' && (
        <p className="note">{adminStrings.noOwner}</p>
      )}
      {(page.hasMoreMembers === true || search !== '') && (
        <SearchField page="groups" name="member" label={strings.searchMembers} />
      )}
      <ErrorMessage text={other.error} onRetry={other.refetch} />
      {search !== '' && current !== undefined && members.length === 0 && (
        <p className="muted">{strings.noMemberMatches}</p>
      )}
      <ul
        className={members.length > MEMBERS_UNSCROLLED ? 'admin-rows admin-scroll' : 'admin-rows'}
        aria-busy={current === undefined && other.error === undefined}
      >
        {members.map((member) =>
          isDirect ? (
            <UserRow key={member.userId} user={{ ...member, role: '' }} />
          ) : (
            <MemberRow
              key={member.userId}
              conversationId={conversationId}
              member={member}
              onChange={refetch}
            />
          ),
        )}
      </ul>
      {hasMoreMembers === true && (
        <button
          type="button"
          className="button"
          onClick={() => setShown({ search, limit: members.length + MEMBERS_AT_ONCE })}
        >
          {adminStrings.more}
        </button>
      )}
    </>
  );
}
