/**
 * Finds a conversation's members by name. The store decides who can list the members, and the accounts service decides
 * whose profiles the caller can read. Hidden profiles are dropped before a page is cut or a mention is chosen.
 */
import { ParleyError } from '../../core/errors.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { USER_IDS_MAX } from '../../core/rules/field-limits.ts';
import { type IndexedName, SORT_KEY_UNITS } from '../../core/rules/indexed-name.ts';
import { splitQueryLoosely } from '../../core/portable/search/name-search.ts';
import { decodePageToken, encodePageToken } from '../../core/paging/page-token.ts';
import {
  foldMention,
  isNameBoundary,
  MENTION_UNITS_MAX,
} from '../../core/portable/messages/mention-names.ts';
import { parseAddress, splitUserIds } from '../methods/address.ts';
import type { Caller } from '../methods/caller.ts';
import type { ResponseOf } from '../methods/method-names.ts';
import type { Handlers } from '../routines/handler.ts';
import { callIdentity, perform, query, type Routine } from '../routines/routine.ts';
import { checkFields } from '../validation/field-rule.ts';
import { REQUEST_RULES } from '../validation/request-rules.ts';

type User = ResponseOf<'Users.Search'>['users'][number];

interface NamedMember {
  readonly name: IndexedName;
  /** An index into ROLES. */
  readonly role: number;
}

interface Position {
  readonly rank: number;
  readonly name: Pick<IndexedName, 'sortKey'>;
}

const ROLES = ['owner', 'admin', 'member', 'guest'] as const;
const ROLE_CODES: readonly number[] = ROLES.map((role) => ROLE[role]);
const PAGE_DEFAULT = 50;
/** Reading a profile costs about as much as comparing 20 names. */
const PROFILE_BATCH_COST = 20 * USER_IDS_MAX;
const POSITION_BYTES = 2 * (1 + SORT_KEY_UNITS);

export const MEMBER_SEARCH_HANDLERS: Handlers<
  'Conversations.SearchMembers' | 'Conversations.ResolveMentions'
> = {
  *'Conversations.SearchMembers'(request, caller) {
    checkFields(request, REQUEST_RULES.SearchMembersRequest);
    const { conversationId, botsOnly, pageToken } = request;
    const scope = ['member search', caller.user, conversationId, request.query, Number(botsOnly)];
    const after = pageToken && decodePosition(decodePageToken(pageToken, scope, POSITION_BYTES));
    const matches = rankMembers(yield* readMembers(conversationId, caller), request.query)
      .filter((each) => (each.name.isBot || !botsOnly) && (!after || compare(each, after) > 0))
      .sort(compare);
    const limit = request.pageSize || PAGE_DEFAULT;
    const visible = yield* readProfiles(matches, caller, limit + 1);
    const last = visible.length > limit ? visible[limit - 1] : undefined;
    const members = visible
      .slice(0, limit)
      .map(({ user, role }) => ({ user, role: ROLES[role] ?? 'member' }));
    const nextPageToken = last ? encodePageToken(scope, encodePosition(last)) : '';
    return { response: { members, nextPageToken }, replayed: false };
  },

  *'Conversations.ResolveMentions'(request, caller) {
    checkFields(request, REQUEST_RULES.ResolveMentionsRequest);
    const members = yield* readMembers(request.conversationId, caller);
    const readings = request.texts.map(listReadings);
    const wanted = new Set(readings.flat().map(({ name }) => name));
    const candidates = members.filter(
      ({ name }) => name.username !== '' && (wanted.has(name.username) || wanted.has(name.mention)),
    );
    const visible = yield* readProfiles(candidates, caller);
    const userIds = new Map<string, string>();
    for (const { name } of visible)
      userIds.set(name.mention, userIds.has(name.mention) ? '' : name.userId);
    for (const { name } of visible) userIds.set(name.username, name.userId);
    const mentions = readings.map((each) => {
      const found = each.find(({ name }) => userIds.has(name));
      return found ? { userId: userIds.get(found.name) ?? '', length: found.length } : {};
    });
    return { response: { mentions }, replayed: false };
  },
};

function* readMembers(address: string, caller: Caller): Routine<readonly NamedMember[]> {
  const {
    conversation: key,
    conversationId,
    peer,
  } = parseAddress(address, caller.user, 'conversationId');
  try {
    yield* waitForTurn(caller, 0);
    const request = { conversationId };
    const { users, roles } = yield* query({ method: 'Link.Roster', key, caller, request });
    const names = yield* perform({ ask: 'names', userIds: splitUserIds(users) });
    yield* waitForTurn(caller, names.length);
    return names
      .map((name, i) => name && { name, role: ROLE_CODES.indexOf(roles[i] ?? ROLE.member) })
      .filter((member) => member !== undefined);
  } catch (error) {
    // A DM without messages has no members yet.
    if (peer && error instanceof ParleyError && error.reason === 'CONVERSATION_UNKNOWN') return [];
    throw error;
  }
}

/** Charges the caller's search budget for the members that were read, and for the work up to the next request. */
function* waitForTurn({ userId }: Caller, entitiesRead: number): Routine<void> {
  yield [{ ask: 'search-turn', userId, entitiesRead }];
}

/** Returns the members whose profiles the caller can read, in order. Stops when it has `enough`. */
function* readProfiles<T extends NamedMember>(
  members: readonly T[],
  caller: Caller,
  enough = Infinity,
): Routine<readonly (T & { user: User })[]> {
  const visible: (T & { user: User })[] = [];
  for (let at = 0; at < members.length && visible.length < enough;) {
    if (at > 0) yield* waitForTurn(caller, PROFILE_BATCH_COST);
    const batch = members.slice(at, at + Math.min(at + enough, USER_IDS_MAX));
    const request = { query: '', ids: batch.map(({ name }) => name.userId), pageSize: 0 };
    const { users = [] } = yield* callIdentity('Users.Search', request, caller);
    const profiles = new Map(users.map((user) => [user.userId, user]));
    for (const member of batch) {
      const user = profiles.get(member.name.userId);
      if (user !== undefined) visible.push({ ...member, user });
    }
    at += batch.length;
  }
  return visible;
}

function rankMembers(members: readonly NamedMember[], text: string): (NamedMember & Position)[] {
  const username = foldMention(text).trim().replace(/^@/, '');
  if (username === '') return members.map(({ name, role }) => ({ name, role, rank: role }));
  const spellings = splitQueryLoosely(text).map((words) => words.map((word) => ` ${word}`));
  const matches = ({ name }: NamedMember): boolean =>
    name.username === username ||
    spellings.some((words) => words.length > 0 && words.every((word) => name.parts.includes(word)));
  return members
    .filter(matches)
    .map(({ name, role }) => ({ name, role, rank: Number(name.username !== username) }));
}

function compare(a: Position, b: Position): number {
  return a.rank - b.rank || (a.name.sortKey > b.name.sortKey ? 1 : -1);
}

/** A position holds the name itself, so it stays valid if its member leaves or is renamed. */
function encodePosition({ rank, name }: Position): Uint8Array {
  return Buffer.from(String.fromCharCode(rank) + name.sortKey, 'utf16le');
}

function decodePosition(bytes: Uint8Array): Position {
  const text = Buffer.from(bytes).toString('utf16le');
  return { rank: text.charCodeAt(0), name: { sortKey: text.slice(1) } };
}

/** Returns the prefixes that could be a name, longest first. A Japanese honorific, for example, follows without a space. */
function listReadings(text: string): { name: string; length: number }[] {
  const readings = [];
  for (let length = Math.min(text.length, MENTION_UNITS_MAX); length > 0; length--) {
    if (isNameBoundary(text, length))
      readings.push({ name: foldMention(text.slice(0, length)), length });
  }
  return readings;
}
