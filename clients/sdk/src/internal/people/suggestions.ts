/** Searches for what the composer suggests. */
import { foldMention } from '../../../../../core/portable/messages/mention-names.ts';
import type { Client } from '../../client-interface.ts';
import type { Conversation } from '../../conversation-interface.ts';
import type { User } from '../../protocol/contract.ts';
import { type MemberQuery, searchMembers } from '../../workspace/member-search.ts';
import type { UserGroup } from '../../people/user-groups.ts';
import { getTypedName, hasGeneratedUsername } from './typed-user.ts';
import { foundMembers, getGroupNames, getKnownMembers, isLargeGroup } from './known-members.ts';
import { foundUserIds, getOutsiders } from './outsiders.ts';
import { completesName } from './typed-name.ts';

const DEBOUNCE_MS = 200;
const FOUND_MAX = 200;
const SHOWN_MAX = 6;
const USER_GROUPS_MAX = 3;
const QUERY_MAX = 100;

/** Searches the server after a pause in typing. Returns a function that cancels the search. */
export function lookUpUsers(
  client: Client,
  conversation: Conversation,
  wanted: Pick<MemberQuery, 'query' | 'botsOnly'>,
  onFound: () => void,
): () => void {
  const info = conversation.info.get();
  const { query = '' } = wanted;
  let isCanceled = false;
  const search = async (): Promise<void> => {
    // Both results appear together, so that a non-member never takes the place of a member who is still loading.
    const [members, users] = await Promise.all([
      isLargeGroup(info) ? findMembers(client, conversation, wanted) : undefined,
      // Guests cannot search all users.
      query === '' ? [] : client.people.search(query).catch(() => []),
    ]);
    const ids = [...users.map(({ userId }) => userId), ...(foundUserIds.get(client) ?? [])];
    foundUserIds.set(client, [...new Set(ids)].slice(0, FOUND_MAX));
    if (isCanceled) return;
    if (members) foundMembers.set(conversation.members, members);
    onFound();
  };
  // The server must not see any text of an encrypted message. A new DM may turn out to be encrypted.
  const timer =
    info.encrypted || !info.onServer || query.length > QUERY_MAX
      ? undefined
      : setTimeout(() => void search(), query === '' ? 0 : DEBOUNCE_MS);
  return () => {
    isCanceled = true;
    clearTimeout(timer);
  };
}

async function findMembers(
  client: Client,
  { id, members }: Conversation,
  wanted: Pick<MemberQuery, 'query' | 'botsOnly'>,
): Promise<readonly User[] | undefined> {
  try {
    const page = await searchMembers(client, { conversationId: id, ...wanted });
    const users = page.members.map(({ user }) => user);
    // A command can contain mentions, so a search for a name keeps the bots.
    const bots = (wanted.botsOnly ? [] : (foundMembers.get(members) ?? [])).filter(
      ({ kind, userId }) => kind === 'bot' && !users.some((user) => user.userId === userId),
    );
    return [...users, ...bots];
  } catch {
    // Only known users are suggested.
    return undefined;
  }
}

/** Lists the users and groups that a mention would notify first, so that Enter selects them. */
export function suggest(
  client: Client,
  conversation: Conversation,
  begun: string,
  userGroups: readonly UserGroup[],
): (User | UserGroup | string)[] {
  const wanted = foldMention(begun);
  const fits = (text: string): boolean => foldMention(text).startsWith(wanted);
  const match = (users: readonly User[]): User[] =>
    users
      .filter(({ userId, username }) => userId !== client.me.get().userId && username !== undefined)
      .filter((user) =>
        completesName(
          begun,
          getTypedName(user),
          hasGeneratedUsername(user) ? '' : (user.username ?? ''),
        ),
      );
  const all = getKnownMembers(client, conversation);
  const members = match(all).slice(0, SHOWN_MAX);
  // The synonyms of `channel` appear only when the user starts to type them.
  const groups = getGroupNames(conversation)
    .filter(fits)
    .slice(0, 2)
    .filter((name) => !all.some(({ username }) => username === name));
  const others = match(wanted === '' ? [] : getOutsiders(client))
    .filter((user) => !all.some(({ userId }) => userId === user.userId))
    .slice(0, SHOWN_MAX - members.length);
  const teams = userGroups.filter(({ handle, name = '' }) => completesName(begun, handle, name));
  return [...members, ...teams.slice(0, USER_GROUPS_MAX), ...groups, ...others];
}
