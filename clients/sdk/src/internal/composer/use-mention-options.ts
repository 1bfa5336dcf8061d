/** Suggests the users and groups that match the text after an `@`. */
import { useEffect } from 'react';
import type { Conversation } from '../../conversation-interface.ts';
import type { User } from '../../protocol/contract.ts';
import type { UserGroup } from '../../people/user-groups.ts';
import { MENTION_START } from '../../markup.ts';
import { useClient, useStore } from '../../react.ts';
import { getMemberIds, useKnownMembers } from '../people/known-members.ts';
import { createMentionResolver, getMentionName } from './mention-resolver.ts';
import { suggest } from '../people/suggestions.ts';
import { useRestrictions } from '../permissions/use-restrictions.ts';
import { useSuggestions } from '../people/use-suggestions.ts';
import { useUserGroups } from '../people/user-groups.ts';

/** Matches a word that starts with `@` and ends at the caret. */
const BEGUN = new RegExp(`(?<!/)${MENTION_START.source}([\\p{L}\\p{M}\\p{N}._-]*)$`, 'u');

/** A user, a user group, or one of GROUP_NAMES. */
export type MentionOption = User | UserGroup | string;

interface MentionOptions {
  readonly options: readonly MentionOption[];
  readonly isOutsider: (user: User) => boolean;
  /** Returns the text that replaces what was typed after the `@`. */
  readonly getText: (option: MentionOption) => string;
}

/** Returns what follows the `@` of the mention that is being typed. */
export function findBegunMention(beforeCaret: string): string | undefined {
  return BEGUN.exec(beforeCaret)?.[1];
}

export function useMentionOptions(
  conversation: Conversation,
  begun: string | undefined,
): MentionOptions {
  const client = useClient();
  const { items, complete } = useKnownMembers(conversation);
  const { kind, encrypted } = useStore(conversation.info);
  const isSuggesting = begun !== undefined;
  useSuggestions(conversation, begun);
  useEffect(() => {
    // The server cannot resolve the names in an encrypted message, so the profiles must be here before it is sent.
    if (encrypted) for (const { userId } of items) client.people.get(userId);
  }, [client, encrypted, items]);
  const userGroups = useUserGroups(kind === 'group', isSuggesting);
  const canMentionAll = useCanMentionAll(conversation, isSuggesting);
  const options = (isSuggesting ? suggest(client, conversation, begun, userGroups) : []).filter(
    (option) => canMentionAll || typeof option !== 'string',
  );
  const isOutsider = ({ userId }: User): boolean =>
    (complete || kind === 'direct') && !getMemberIds(client, conversation).includes(userId);
  const getText = (option: MentionOption): string => {
    if (typeof option === 'string') return `${option} `;
    if ('handle' in option) return `${option.handle} `;
    return `${getMentionName(option, createMentionResolver(client, conversation)) ?? ''} `;
  };
  return { options, isOutsider, getText };
}

function useCanMentionAll(conversation: Conversation, isSuggesting: boolean): boolean {
  const { kind, groupDm, role, memberCount } = useStore(conversation.info);
  const isFree = kind !== 'group' || groupDm || role === 'owner' || role === 'admin';
  const { denied = [], mentionAllMembersMax } = useRestrictions(isSuggesting && !isFree);
  const isTooLarge = memberCount > (mentionAllMembersMax || Infinity);
  return isFree || !(isTooLarge || denied.includes('mention_all'));
}
