/**
 * Lists a group's members by role and name. The server searches a large group. The device searches a small one, which
 * works offline and includes the readers of an encrypted group whom the server does not list.
 */
import {
  type Conversation,
  matchesName,
  type Member,
  searchMembers,
  type User,
} from '../../index.ts';
import { useClient, useStore } from '../../react.ts';
import { useEffect, useReducer, useState } from 'react';
import { isLargeGroup } from './known-members.ts';
import { useUsers } from './use-users.ts';

export interface ListedMember extends Member {
  readonly user: User | undefined;
}

interface MemberSearch {
  readonly items: readonly ListedMember[];
  readonly status: 'loading' | 'loaded' | 'failed';
  readonly reload: () => void;
  readonly showMore?: (() => void) | undefined;
  readonly isPartial?: boolean;
  readonly former?: readonly string[] | undefined;
}

interface Found extends Pick<MemberSearch, 'items' | 'status'> {
  readonly query: string;
  readonly nextPageToken?: string | undefined;
}

type GetName = (user: User | undefined) => string;

const DEBOUNCE_MS = 200;
const ROLES = ['owner', 'admin', 'member', 'guest'];

export function useMemberSearch(
  conversation: Conversation,
  query: string,
  getDisplayName: GetName,
): MemberSearch {
  const isLarge = isLargeGroup(useStore(conversation.info));
  const remote = useServerSearch(conversation, query, isLarge);
  return useLocalSearch(conversation, query, !isLarge, getDisplayName) ?? remote;
}

function useLocalSearch(
  { info, members }: Conversation,
  query: string,
  isWanted: boolean,
  getDisplayName: GetName,
): MemberSearch | undefined {
  const { memberCount } = useStore(info);
  const list = useStore(isWanted ? members : undefined);
  const [, render] = useReducer((count: number) => count + 1, 0);
  useEffect(() => {
    // The cached members remain available if this fails.
    if (isWanted) members.load().catch(() => undefined);
  }, [members, memberCount, isWanted]);
  const users = useUsers(list?.items.map(({ userId }) => userId) ?? []);
  if (list === undefined) return undefined;
  const rank = ({ role = 'member' }: Member): number => ROLES.indexOf(role);
  const items = list.items
    .map((member, index) => ({ ...member, user: users[index] }))
    .filter(({ user }) => !query || matchesName(query, getDisplayName(user), user?.username ?? ''))
    .sort(
      (a, b) => rank(a) - rank(b) || getDisplayName(a.user).localeCompare(getDisplayName(b.user)),
    );
  return {
    items,
    status: 'loaded',
    reload: render,
    isPartial: !list.complete,
    former: list.former,
  };
}

function useServerSearch(
  { id, info }: Conversation,
  query: string,
  isWanted: boolean,
): MemberSearch {
  const client = useClient();
  const { memberCount } = useStore(info);
  const isLive = useStore(client.connection).phase === 'live';
  const [found, setFound] = useState<Found>({ query, items: [], status: 'loading' });
  const [reloads, reload] = useReducer((count: number) => count + 1, 0);
  const isCurrent = found.query === query;
  const fetchNext = async ({ items, nextPageToken: pageToken = '' }: Found): Promise<Found> => {
    try {
      const page = await searchMembers(client, { conversationId: id, query, pageToken });
      const added = page.members.map((member) => ({ ...member, userId: member.user.userId }));
      // A member who is renamed between two pages can appear in both.
      const unique = new Map([...items, ...added].map((member) => [member.userId, member]));
      const { nextPageToken } = page;
      return { query, items: [...unique.values()], status: 'loaded', nextPageToken };
    } catch {
      return { query, items: isCurrent ? found.items : [], status: 'failed' };
    }
  };
  useEffect(() => {
    if (!isWanted) return undefined;
    let isStale = false;
    const load = async (): Promise<void> => {
      let next = await fetchNext({ query, items: [], status: 'loading' });
      // A reload fetches as many members as are shown, so that the user keeps their place.
      while (isCurrent && next.nextPageToken && next.items.length < found.items.length) {
        if (isStale) return;
        next = await fetchNext(next);
      }
      if (!isStale) setFound(next);
    };
    const timer = setTimeout(() => void load(), found.status === 'loading' ? 0 : DEBOUNCE_MS);
    return () => {
      isStale = true;
      clearTimeout(timer);
    };
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- a result must not start another load
  }, [client, id, query, isWanted, isLive, memberCount, reloads]);
  const showMore = (): void =>
    void fetchNext(found).then((next) => setFound((now) => (now === found ? next : now)));
  return { ...found, reload, showMore: isCurrent && found.nextPageToken ? showMore : undefined };
}
