/** Mentions in the composer. Suggests users who match the text after an `@`, and resolves names in the text to users. */
import type { Client, Conversation, User, UserGroup } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import { type RefObject, useEffect, useState } from 'react';
import { type MentionResolver, foldName, MENTION_START, parseMarkup } from '@parley/sdk/markup';
import {
  getGroupNames,
  getKnownMembers,
  getMemberIds,
  GROUP_NAMES,
  useKnownMembers,
} from './known-members.ts';
import { getOutsiders } from './outsiders.ts';
import { useSuggestions } from './use-suggestions.ts';
import { useUserGroups } from './user-groups.ts';
import { getDisplayName, hasGeneratedUsername } from '../text/names.ts';
import { useRestrictions } from '../channels/use-restrictions.ts';
import { suggest } from './suggestions.ts';

/** Matches a word that starts with `@` and ends at the caret. */
const BEGUN = new RegExp(`(?<!/)${MENTION_START.source}([\\p{L}\\p{M}\\p{N}._-]*)$`, 'u');

/** A user, a user group, or one of GROUP_NAMES. */
type MentionOption = User | UserGroup | string;

export interface Mentions {
  /** The suggestions that match the input. Empty if no mention is being typed. */
  readonly options: readonly MentionOption[];
  readonly active: number;
  /** Whether the user is known not to be a member, and so would not be notified. */
  readonly isOutsider: (user: User) => boolean;
  readonly select: (option: MentionOption) => void;
  /** Returns true if the list handled the key. */
  readonly onKey: (key: string) => boolean;
  /** Call this when the text or caret changes. */
  readonly update: () => void;
}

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
    const name = foldName(getDisplayName(user));
    byName.set(name, byName.has(name) ? undefined : user);
  }
  for (const user of others) if (!byName.has(user.username)) byName.set(user.username, user);
  for (const name of GROUP_NAMES) byName.delete(name);
  for (const user of members) byName.set(user.username, user);
  return (name) => {
    const user = name === '' ? undefined : byName.get(name);
    if (user !== undefined)
      return { type: 'mention', userId: user.userId, name: getDisplayName(user) };
    if (!groupNames.includes(name)) return undefined;
    return { type: name === 'here' ? 'mention_here' : 'mention_all' };
  };
}

/** Returns the name to type for a user. A display name replaces a generated username, unless it is ambiguous. */
export function getMentionName(user: User, find: MentionResolver): string | undefined {
  const name = getDisplayName(user);
  const isResolved = parseMarkup(`@${name}`, find).entities[0]?.userId === user.userId;
  return hasGeneratedUsername(user) && isResolved ? name : user.username;
}

export function useMentions(
  conversation: Conversation,
  field: RefObject<HTMLTextAreaElement | null>,
  write: (text: string) => void,
): Mentions {
  const client = useClient();
  const { items, complete } = useKnownMembers(conversation);
  const { kind, encrypted } = useStore(conversation.info);
  const [begun, setBegun] = useState<string | undefined>(undefined);
  const [active, setActive] = useState(0);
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
  const update = (): void => {
    const { value = '', selectionStart = 0 } = field.current ?? {};
    setBegun(BEGUN.exec(value.slice(0, selectionStart))?.[1]);
    setActive(0);
  };
  const select = (option: MentionOption): void => {
    const area = field.current;
    if (area === null) return;
    const from = area.selectionStart - (begun?.length ?? 0);
    const name =
      typeof option === 'string'
        ? option
        : 'handle' in option
          ? option.handle
          : getMentionName(option, createMentionResolver(client, conversation));
    write(insertText(area, `${name ?? ''} `, from));
    setBegun(undefined);
  };
  const onKey = (key: string): boolean => {
    const chosen = options[active];
    if (chosen === undefined) return false;
    const step = { ArrowDown: 1, ArrowUp: options.length - 1 }[key];
    if (step !== undefined) setActive((active + step) % options.length);
    else if (key === 'Enter' || key === 'Tab') select(chosen);
    else if (key === 'Escape') setBegun(undefined);
    else return false;
    return true;
  };
  return { options, active, isOutsider, select, onKey, update };
}

function useCanMentionAll(conversation: Conversation, isSuggesting: boolean): boolean {
  const { kind, groupDm, encrypted, role, memberCount } = useStore(conversation.info);
  const isFree = kind !== 'group' || groupDm || encrypted || role === 'owner' || role === 'admin';
  const { denied = [], mentionAllMembersMax } = useRestrictions(isSuggesting && !isFree);
  const isTooLarge = memberCount > (mentionAllMembersMax || Infinity);
  return isFree || !(isTooLarge || denied.includes('mention_all'));
}

/**
 * Replaces the field's text from `from` to the caret, and returns the full text. The field is updated synchronously, so
 * that the next keystroke lands after the inserted text.
 */
export function insertText(
  area: HTMLTextAreaElement,
  text: string,
  from: number = area.selectionStart,
): string {
  area.setRangeText(text, from, area.selectionEnd, 'end');
  // Let the suggestion popup close first.
  requestAnimationFrame(() => area.focus());
  return area.value;
}
