/** Resolves the names that follow an `@` to users. */
import { foldMention } from '../../../../../core/portable/messages/mention-names.ts';
import type { Client } from '../../client-interface.ts';
import type { Conversation } from '../../conversation-interface.ts';
import type { User } from '../../protocol/contract.ts';
import { type MentionResolver, parseMarkup } from '../../markup.ts';
import { getGroupNames, getKnownMembers, GROUP_NAMES } from '../people/known-members.ts';
import { getOutsiders } from '../people/outsiders.ts';
import { getTypedName, hasGeneratedUsername } from '../people/typed-user.ts';

export function createMentionResolver(client: Client, conversation: Conversation): MentionResolver {
  let find: MentionResolver | undefined;
  return (name) =>
    (find ??= createMemberResolver(
      getKnownMembers(client, conversation),
      getOutsiders(client),
      getGroupNames(conversation),
    ))(name);
}

/**
 * Usernames of members take precedence, then group mentions, then display names that are unique among the members, and
 * then the usernames of `others`.
 */
export function createMemberResolver(
  members: readonly User[],
  others: readonly User[] = [],
  groupNames: readonly string[] = GROUP_NAMES,
): MentionResolver {
  const byName = new Map<string | undefined, User | undefined>();
  for (const user of members) {
    const name = foldMention(getTypedName(user));
    byName.set(name, byName.has(name) ? undefined : user);
  }
  for (const user of others) if (!byName.has(user.username)) byName.set(user.username, user);
  for (const name of GROUP_NAMES) byName.delete(name);
  for (const user of members) byName.set(user.username, user);
  return (name) => {
    const user = name === '' ? undefined : byName.get(name);
    if (user !== undefined)
      return { type: 'mention', userId: user.userId, name: getTypedName(user) };
    if (!groupNames.includes(name)) return undefined;
    return { type: name === 'here' ? 'mention_here' : 'mention_all' };
  };
}

/** Returns the name to type for a user. A display name replaces a generated username, unless it is ambiguous. */
export function getMentionName(user: User, find: MentionResolver): string | undefined {
  const name = getTypedName(user);
  const isResolved = parseMarkup(`@${name}`, find).entities[0]?.userId === user.userId;
  return hasGeneratedUsername(user) && isResolved ? name : user.username;
}
