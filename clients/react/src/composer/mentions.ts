/** Mentions in the composer. Suggests users who match the text after an `@`, and resolves names in the text to users. */
import type { Client, Conversation, User, UserGroup } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import { type RefObject, useEffect, useMemo, useState } from 'react';
import { type MentionResolver, foldName, MENTION_START, parseMarkup } from '../markup/markup.ts';
import { lookUpUsers, getOutsiders } from './outsiders.ts';
import { matchUserGroups, useUserGroups } from './user-groups.ts';
import { getDisplayName, hasGeneratedUsername } from '../text/names.ts';
import { useRestrictions } from '../channels/use-restrictions.ts';

/** Matches a word that starts with `@` and ends at the caret. */
const BEGUN = new RegExp(`(?<!/)${MENTION_START.source}([\\p{L}\\p{M}\\p{N}._-]*)$`, 'u');
const SHOWN_MAX = 6;
const GROUP_NAMES = ['channel', 'here', 'everyone', 'all'];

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
      getMembers(client, conversation),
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
    const user = byName.get(name);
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
  const { items, complete } = useStore(conversation.members);
  const { kind, encrypted, onServer } = useStore(conversation.info);
  const [begun, setBegun] = useState<string | undefined>(undefined);
  const [active, setActive] = useState(0);
  const [lookups, setLookups] = useState(0);
  const isSuggesting = begun !== undefined;
  useEffect(() => {
    // Cached members are suggested until this finishes loading, or if the device is offline.
    if (isSuggesting && kind === 'group') conversation.members.load().catch(() => undefined);
  }, [conversation, isSuggesting, kind]);
  // The server must not see any text of an encrypted message. A new DM may turn out to be encrypted.
  const query = encrypted || !onServer ? '' : (begun ?? '');
  useEffect(() => lookUpUsers(client, query, () => setLookups((n) => n + 1)), [client, query]);
  const userGroups = useUserGroups(kind === 'group', isSuggesting);
  const canMentionAll = useCanMentionAll(conversation, isSuggesting);
  const options = useMemo(
    () =>
      (isSuggesting ? suggest(client, conversation, begun, userGroups) : []).filter(
        (option) => canMentionAll || typeof option !== 'string',
      ),
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- `items` and `lookups` track the users that are read inside
    [client, conversation, begun, isSuggesting, items, lookups, userGroups, canMentionAll],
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

/** A DM's members are known even before the DM exists on the server. */
function getMemberIds(client: Client, conversation: Conversation): string[] {
  const { peer } = conversation.info.get();
  return peer === undefined
    ? conversation.members.get().items.map(({ userId }) => userId)
    : [...new Set([client.me.get().userId, peer])];
}

function getMembers(client: Client, conversation: Conversation): User[] {
  return getMemberIds(client, conversation)
    .map((userId) => client.people.get(userId).get())
    .filter((user) => user !== undefined);
}

function getGroupNames(conversation: Conversation): readonly string[] {
  return conversation.info.get().kind === 'group' ? GROUP_NAMES : [];
}

/** Lists the users and groups that a mention would notify first, so that Enter selects them. */
function suggest(
  client: Client,
  conversation: Conversation,
  begun: string,
  userGroups: readonly UserGroup[],
): MentionOption[] {
  const wanted = foldName(begun);
  const fits = (text: string): boolean => foldName(text).startsWith(wanted);
  const match = (users: readonly User[]): User[] =>
    users
      .filter(({ userId, username }) => userId !== client.me.get().userId && username !== undefined)
      .filter(
        (user) =>
          (!hasGeneratedUsername(user) && fits(user.username ?? '')) ||
          getDisplayName(user).split(/\s+/).some(fits),
      );
  const all = getMembers(client, conversation);
  const members = match(all).slice(0, SHOWN_MAX);
  // The synonyms of `channel` appear only when the user starts to type them.
  const groups = getGroupNames(conversation)
    .filter(fits)
    .slice(0, 2)
    .filter((name) => !all.some(({ username }) => username === name));
  const others = match(wanted === '' ? [] : getOutsiders(client))
    .filter((user) => !all.some(({ userId }) => userId === user.userId))
    .slice(0, SHOWN_MAX - members.length);
  return [...members, ...matchUserGroups(userGroups, fits), ...groups, ...others];
}
