/** Finds the users whom a message mentions but did not notify. */
import type { Client, Conversation, Text, User } from '@parley/sdk';
import { foldName, parseMarkup, toMarkup } from '../markup/markup.ts';

export interface UnreachedUser {
  readonly user: User;
  readonly isMember: boolean;
}

/** The maximum number of usernames to search for per message. */
const LOOKUPS_MAX = 5;
const USERNAME = /^[a-z\d._-]+$/;

export async function findUnreachedUsers(
  client: Client,
  conversation: Conversation,
  text: Text,
): Promise<UnreachedUser[]> {
  const { peer, encrypted, id } = conversation.info.get();
  const mentioned = (text.entities ?? []).flatMap(({ type, userId }) =>
    type === 'mention' && userId ? [userId] : [],
  );
  const ids = new Set(mentioned);
  // The server must not see any text of an encrypted message.
  for (const name of encrypted ? [] : findUnresolvedNames(text).slice(0, LOOKUPS_MAX))
    for (const user of await client.people.search(name))
      if (user.username === name) ids.add(user.userId);
  ids.delete(client.me.get().userId);
  if (ids.size === 0) return [];
  const userIds = [...ids];
  const { users = [] } = await client.call<{ users?: User[] }>('Users.Search', { ids: userIds });
  const { members = [] } =
    peer === undefined
      ? await client.call<{ members?: { userId: string }[] }>('Conversations.ListMembers', {
          conversationId: id,
          pageSize: userIds.length,
          userIds,
        })
      : { members: [{ userId: peer }] };
  // A node that has not been upgraded ignores `userIds`.
  if (peer === undefined && members.some(({ userId }) => !ids.has(userId))) return [];
  return users
    .map((user) => ({ user, isMember: members.some(({ userId }) => userId === user.userId) }))
    .filter(({ user, isMember }) => !isMember || user.disabled);
}

/** Returns the words that would be mentions if the composer had known a user with that name. */
export function findUnresolvedNames(text: Text): string[] {
  const { body, entities } = parseMarkup(toMarkup(text), (name) =>
    USERNAME.test(name) && !/[._-]$/.test(name) ? { type: 'mention' } : undefined,
  );
  const isResolved = (at: number): boolean =>
    text.entities?.some(({ type, offset = 0 }) => type.startsWith('mention') && offset === at) ===
    true;
  const names = entities.flatMap(({ type, offset = 0, length = 0 }) =>
    type === 'mention' && !isResolved(offset)
      ? [foldName(body.slice(offset + 1, offset + length))]
      : [],
  );
  return [...new Set(names)];
}
