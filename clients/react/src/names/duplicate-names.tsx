/** Shows the username next to the name when two users in a conversation have the same name. */
import type { Row, User } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import {
  createContext,
  type ReactNode,
  useCallback,
  useContext,
  useMemo,
  useSyncExternalStore,
} from 'react';
import { getHandle, getDisplayName, findNamesakes } from '../text/names.ts';
import { getNamedUsers } from '@parley/sdk/internal';

const DuplicateNamesContext = createContext<ReadonlySet<string>>(new Set());

/** Returns the user's name, adding the username if another user has the same name. */
export function useDistinctName(userId: string | undefined): string {
  const client = useClient();
  const user = useStore(userId === undefined ? undefined : client.people.get(userId));
  const isDoubtful = useContext(DuplicateNamesContext).has(userId ?? '');
  const name = getDisplayName(user);
  return isDoubtful && getHandle(user) !== '' ? `${name} ${getHandle(user)}` : name;
}

/** Provides the set of names that more than one user in these rows has in common. */
export function DuplicateNamesProvider(props: {
  readonly rows: readonly Row[];
  children: ReactNode;
}): ReactNode {
  const ids = useMemo(() => collectUserIds(props.rows), [props.rows]);
  return (
    <DuplicateNamesContext.Provider value={useDuplicateNames(ids)}>
      {props.children}
    </DuplicateNamesContext.Provider>
  );
}

function useDuplicateNames(ids: readonly string[]): ReadonlySet<string> {
  const { people: users } = useClient();
  const list = ids.join();
  const stores = useMemo(
    () => (list === '' ? [] : list.split(',').map((id) => users.get(id))),
    [users, list],
  );
  const subscribe = useCallback(
    (fn: () => void) => {
      const stops = stores.map((store) => store.subscribe(fn));
      return () => {
        for (const stop of stops) stop();
      };
    },
    [stores],
  );
  const found = useSyncExternalStore(subscribe, () =>
    [...findNamesakes(stores.map((store): User | undefined => store.get()))].join(),
  );
  return useMemo(() => new Set(found.split(',')), [found]);
}

function collectUserIds(rows: readonly Row[]): string[] {
  const ids = new Set<string>();
  for (const row of rows) {
    if (row.is === 'message') ids.add(row.sender);
    if (row.is === 'service') for (const id of getNamedUsers(row)) ids.add(id);
  }
  return [...ids].toSorted();
}
