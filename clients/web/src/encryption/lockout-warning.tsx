/** Warns about the users who may be unable to read a chat once it is encrypted. */
import { callMethod, type Client } from '@parley/sdk';
import { useClient, usePerson } from '@parley/sdk/react';
import { type ReactNode, useCallback } from 'react';
import { getDisplayName } from '@parley/react/internal/text/names.ts';
import { strings } from '../i18n/strings.ts';
import { useRequest } from '@parley/react/internal/ui/use-request.ts';

interface KeyStatus {
  readonly userId: string;
  readonly ready?: boolean;
  readonly stranded?: boolean;
}

const PAGE_SIZE = 200;
/** A larger group cannot be encrypted. */
const PAGES_MAX = 2;

/** `of` is a list of users or a group's ID. Returns undefined while it checks, and then the warning or null. */
export function useLockoutWarning(of: readonly string[] | string): ReactNode {
  const client = useClient();
  const key = JSON.stringify(of);
  const { value: accounts, isCurrent } = useRequest(
    useCallback(() => findUsersAtRisk(client, JSON.parse(key) as string[] | string), [client, key]),
  );
  if (!isCurrent) return undefined;
  if (accounts === undefined) return <p role="alert">{strings.lockoutUnknown}</p>;
  return accounts.length === 0 ? null : <Warning accounts={accounts} />;
}

function Warning({ accounts }: { accounts: readonly KeyStatus[] }): ReactNode {
  const first = accounts.find(({ stranded }) => stranded) ?? accounts[0];
  const name = getDisplayName(usePerson(first?.userId)) || strings.someone;
  return (
    <p className="error" role="alert">
      {first?.stranded ? strings.lockoutStranded(name) : strings.lockoutUnlinked(name)}{' '}
      {accounts.length > 1 && strings.lockoutOthers(accounts.length - 1)}
    </p>
  );
}

async function findUsersAtRisk(client: Client, of: string[] | string): Promise<KeyStatus[]> {
  const all = typeof of === 'string' ? await listMembers(client, of) : of;
  const others = all.filter((id) => id !== client.me.get().userId);
  const found: KeyStatus[] = [];
  while (others.length > 0) {
    const ids = others.splice(0, PAGE_SIZE);
    const [{ accounts = [] }, { users = [] }] = await Promise.all([
      callMethod(client, 'Keys.Get', { userIds: ids }),
      callMethod(client, 'Users.Search', { ids }),
    ]);
    // The server never reports a bot as ready.
    const bots = new Set(users.filter(({ kind }) => kind === 'bot').map(({ userId }) => userId));
    found.push(
      ...accounts.filter(
        ({ userId, ready, stranded }) => (stranded || !ready) && !bots.has(userId),
      ),
    );
  }
  return found;
}

async function listMembers(client: Client, conversationId: string): Promise<string[]> {
  const ids: string[] = [];
  let pageToken = '';
  for (let page = 0; page < PAGES_MAX; page++) {
    const request = { conversationId, pageSize: PAGE_SIZE, pageToken };
    const { members = [], nextPageToken } = await callMethod(
      client,
      'Conversations.ListMembers',
      request,
    );
    ids.push(...members.map(({ userId }) => userId));
    if (!nextPageToken) break;
    pageToken = nextPageToken;
  }
  return ids;
}
