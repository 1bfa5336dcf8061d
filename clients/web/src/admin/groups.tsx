/** The groups page: lists groups, and shows one group or direct conversation with its members. It does not show messages. */
import { type ReactNode, useEffect, useState } from 'react';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { Flag } from '@parley/react/internal/art/flag.tsx';
import { useTimes } from '@parley/react/internal/text/use-times.tsx';
import { strings } from '../i18n/strings.ts';
import type { GetGroupResponse, Group, ListGroupsResponse } from './contract.ts';
import { getErrorText, useQuery, useAdmin } from './admin-client.ts';
import { ActionButton, DetailList, ErrorMessage } from './components.tsx';
import { ExportData } from './export-data.tsx';
import { LegalHold, useHolds } from './legal-hold.tsx';
import { Retention } from './retention.tsx';
import { getDisplayName } from './user-row.tsx';
import { GroupMembers, MEMBERS_AT_ONCE } from './group-members.tsx';
import { buildLink, useAdminRoute } from './route.ts';
import { SearchField } from './search-field.tsx';
import { adminStrings } from './admin-strings.ts';

export function Groups(): ReactNode {
  const { id } = useAdminRoute();
  return id === '' ? <GroupList /> : <GroupDetails key={id} conversationId={id} />;
}

interface GroupResults {
  readonly groups: ReadonlyMap<string, Group>;
  /** Empty on the last page. */
  readonly next: string;
  readonly error?: string;
}

/** The server works for at most half a second per request, so a page is filled incrementally as responses arrive. */
const SHOWN_AT_ONCE = 50;
/** Counting reads every message, so a long conversation is counted further only on request. */
const COUNTED_AT_FIRST = 1_000;

function useGroups(search: string): {
  readonly found: GroupResults | undefined;
  readonly loadMore: () => void;
} {
  const operator = useAdmin();
  const [found, setFound] = useState<GroupResults | undefined>(undefined);
  const [wanted, setWanted] = useState(SHOWN_AT_ONCE);
  useEffect(() => setFound(undefined), [search]);
  const after = found?.next;
  const isEnough = found !== undefined && (found.next === '' || found.groups.size >= wanted);
  const isBroken = found?.error !== undefined;
  useEffect(() => {
    if (isEnough || isBroken) return undefined;
    let isGone = false;
    const add = (page: ListGroupsResponse, error?: string): void => {
      if (isGone) return;
      setFound((now) => {
        const groups = new Map(now?.groups);
        for (const group of page.groups) groups.set(group.conversationId, group);
        return {
          groups,
          next: page.next ?? '',
          ...(error === undefined ? {} : { error }),
        };
      });
    };
    operator
      .call('ListGroups', { search, after: after ?? '' })
      .then(add, (error: unknown) => add({ groups: [], next: after ?? '' }, getErrorText(error)));
    return () => {
      isGone = true;
    };
  }, [operator, search, after, isEnough, isBroken]);
  return { found, loadMore: () => setWanted((now) => now + SHOWN_AT_ONCE) };
}

function GroupList(): ReactNode {
  const { search = '' } = useAdminRoute().query;
  const { found, loadMore } = useGroups(search);
  const times = useTimes();
  const groups = [...(found?.groups.values() ?? [])].toSorted(
    (a, b) => (b.updateTimeMs ?? 0) - (a.updateTimeMs ?? 0),
  );
  return (
    <>
      <SearchField page="groups" name="search" label={adminStrings.findGroup} />
      <ErrorMessage text={found?.error} />
      {found?.next === '' && groups.length === 0 && (
        <p className="muted">{adminStrings.noGroups}</p>
      )}
      <ul className="admin-rows" aria-busy={found === undefined}>
        {groups.map((group) => (
          <li key={group.conversationId}>
            <a className="person pick" href={buildLink('groups', group.conversationId)}>
              <Flag
                id={group.conversationId}
                name={group.name ?? ''}
                group
                channel={group.channel}
              />
              <span className="stack grow">
                <span className="name clip" dir="auto">
                  {group.name || adminStrings.unnamed}
                </span>
                <span className="under clip">{formatSummary(group)}</span>
              </span>
              <span className="role">{times.formatShort(group.updateTimeMs ?? 0)}</span>
              <Icon name="next" size={18} />
            </a>
          </li>
        ))}
      </ul>
      {found !== undefined && found.next !== '' && found.error === undefined && (
        <button type="button" className="button" onClick={loadMore}>
          {adminStrings.more}
        </button>
      )}
    </>
  );
}

function formatSummary(group: Group): string {
  const { members = 0, channel, direct, archived, closed, encrypted } = group;
  const access = channel === true ? adminStrings.publicChannel : adminStrings.privateGroup;
  return [
    direct === true ? adminStrings.privacy.direct : access,
    adminStrings.members(members),
    archived === true ? adminStrings.archived : '',
    closed === true ? adminStrings.closed : '',
    encrypted === true ? adminStrings.encrypted : '',
  ]
    .filter((fact) => fact !== '')
    .join(' · ');
}

function MessageCount(props: { conversationId: string; first: GetGroupResponse }): ReactNode {
  const { conversationId, first } = props;
  const [isRequested, setRequested] = useState(false);
  const request = { conversationId, countMessages: true, allowDirect: true, memberLimit: 1 };
  const { answer, error, refetch } = useQuery('GetGroup', isRequested ? request : null);
  const { messageCount = 0, messageCountPartial = false } = answer ?? first;
  return (
    <>
      {`${messageCount.toLocaleString()}${messageCountPartial ? '+' : ''}`}{' '}
      {messageCountPartial && answer === undefined && error === undefined && (
        <button
          type="button"
          className="link-button"
          disabled={isRequested}
          onClick={() => setRequested(true)}
        >
          {adminStrings.countMore}
        </button>
      )}
      <ErrorMessage text={error} onRetry={refetch} />
    </>
  );
}

function GroupDetails({ conversationId }: { conversationId: string }): ReactNode {
  const times = useTimes();
  const operator = useAdmin();
  const { answer, error, refetch } = useQuery('GetGroup', {
    conversationId,
    countMessages: true,
    countLimit: COUNTED_AT_FIRST,
    memberLimit: MEMBERS_AT_ONCE,
    allowDirect: true,
  });
  const holds = useHolds();
  if (answer?.group === undefined) return <ErrorMessage text={error} onRetry={refetch} />;
  const { group, members } = answer;
  const isDirect = group.direct === true;
  const name = isDirect ? members.map(getDisplayName).join(', ') : group.name;
  return (
    <>
      <div className="admin-who">
        <Flag id={conversationId} name={name ?? ''} group channel={group.channel} size="large" />
        <span className="stack">
          <span className="part-title clip" dir="auto">
            {name || adminStrings.unnamed}
          </span>
          <span className="muted">{formatSummary(group)}</span>
        </span>
      </div>
      {group.description !== undefined && <p dir="auto">{group.description}</p>}
      <DetailList
        of={[
          [
            adminStrings.messageCount,
            <MessageCount key="count" conversationId={conversationId} first={answer} />,
          ],
          [adminStrings.made, times.formatDay(group.createTimeMs ?? 0)],
          [adminStrings.lastChange, times.formatDateTime(group.updateTimeMs ?? 0)],
          [adminStrings.groupId, <code key="id">{conversationId}</code>],
          [
            adminStrings.whatWasDone,
            <a key="audit" href={buildLink('audit', '', { about: conversationId })}>
              {adminStrings.pages.audit}
            </a>,
          ],
        ]}
      />
      <GroupMembers conversationId={conversationId} page={answer} onChange={refetch} />
      {!isDirect && group.closed !== true && (
        <ActionButton
          label={strings.closeGroup}
          isDestructive
          confirm={[strings.askCloseGroup, strings.askCloseGroupMore]}
          act={() => operator.call('CloseGroup', { conversationId }).then(refetch)}
        />
      )}
      <LegalHold of={conversationId} holds={holds} />
      <ExportData subject={{ conversationId }} holds={holds} />
      <Retention key={group.keepMs} group={group} onChange={refetch} />
    </>
  );
}
