/** Searches users by name on the server, and suggests known users before anything is typed. */
import { type ConversationRow, matchesName, type User } from '@parley/sdk';
import { useClient, useConversations, useStore } from '@parley/sdk/react';
import { useEffect, useMemo, useState } from 'react';
import { searchEveryone } from '@parley/react/internal/people/search-everyone.ts';

const FOUND_MAX = 20;
const DEBOUNCE_MS = 200;

export interface UserSearchResult {
  readonly users: readonly User[];
  readonly state: 'idle' | 'asking' | 'found' | 'failed';
}

const NONE: UserSearchResult = { users: [], state: 'idle' };

/**
 * Sends the query 200 ms after the last keystroke. An older response never replaces a newer one. Search `active` users
 * to add them to a conversation, and `everyone`, which includes disabled accounts, to find them or their messages.
 */
export function useUserSearch(text: string, scope: 'active' | 'everyone'): UserSearchResult {
  const client = useClient();
  const [found, setFound] = useState<UserSearchResult>(NONE);
  const wanted = text.trim().replace(/^@/, '');
  useEffect(() => {
    if (wanted === '') return setFound(NONE);
    let isStale = false;
    // Keep only the previous results that still match, so that the user cannot select someone they are no longer
    // searching for.
    setFound((before) => ({
      users: before.users.filter((user) => matchesQuery(user, wanted)),
      state: 'asking',
    }));
    const timer = setTimeout(() => {
      (scope === 'active' ? client.people.search(wanted) : searchEveryone(client, wanted)).then(
        (users) => {
          if (!isStale) setFound({ users: users.slice(0, FOUND_MAX), state: 'found' });
        },
        () => {
          if (!isStale) setFound({ users: [], state: 'failed' });
        },
      );
    }, DEBOUNCE_MS);
    return () => {
      isStale = true;
      clearTimeout(timer);
    };
  }, [client, wanted, scope]);
  return found;
}

export function matchesQuery(user: User, text: string): boolean {
  return matchesName(text, user.username ?? '', user.displayName ?? '');
}

export function useConversationSearch(text: string): readonly ConversationRow[] {
  return useConversations({ filter: 'all', text }, FOUND_MAX)[0].rows;
}

/**
 * Returns contacts and users from recent conversations, followed by any users that the server lists (a small server
 * lists everyone, and a large one does not list anyone). If `everyMs` is set, polls the server at that interval, which
 * is useful when the user is waiting for someone to sign up.
 */
export function useSuggestedUsers(everyMs?: number): readonly User[] {
  const client = useClient();
  const rows = useConversationSearch('');
  const contacts = useStore(client.people.contacts);
  const [allUsers, setAllUsers] = useState<readonly User[]>([]);
  useEffect(() => {
    let isGone = false;
    const fetchUsers = (): void => {
      client.people.search('').then(
        (users) => !isGone && setAllUsers(users),
        // While offline, only users from existing conversations are suggested.
        () => undefined,
      );
    };
    fetchUsers();
    const fetchIfVisible = (): void => {
      if (!document.hidden) fetchUsers();
    };
    const timer = everyMs === undefined ? undefined : setInterval(fetchIfVisible, everyMs);
    return () => {
      isGone = true;
      clearInterval(timer);
    };
  }, [client, everyMs]);
  return useMemo(() => {
    const users = new Map<string, User>();
    const known = [...contacts.keys(), ...rows.map(({ peer }) => peer)];
    for (const id of known) {
      const user = id === undefined ? undefined : client.people.get(id).get();
      if (user !== undefined) users.set(user.userId, user);
    }
    for (const user of allUsers) if (!users.has(user.userId)) users.set(user.userId, user);
    return [...users.values()].filter(({ userId }) => contacts.get(userId) !== 'blocked');
  }, [client, contacts, rows, allUsers]);
}
