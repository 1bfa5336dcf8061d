/** Implements Conversations.Get, .ListMembers, and the views used by lists and Resume. */
import { ParleyError } from '../../core/errors.ts';
import { USER_IDS_MAX } from '../../core/rules/field-limits.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { encodeId, ID_BYTES, parseId } from '../../core/ids.ts';
import { ByteWriter, compareBytes } from '../../core/bytes.ts';
import type { Plain, Sparse } from '../../proto/codec.ts';
import type {
  FitsAnswer,
  FitsQuery,
  MembersAnswer,
  MembersQuery,
  RosterAnswer,
  RosterQuery,
  ViewMessages,
  ViewsAnswer,
  ViewsQuery,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type {
  GetConversationRequest,
  ListMembersRequest,
  ListMembersResponse,
} from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import type { Conversation, Member } from '../../proto/gen/parley/v1/types_pb.ts';
import type { ConversationView } from '../conversation/contract.ts';
import { getRowBytes, type CurrentRow } from '../runtime/contract.ts';
import { openReadable } from './access.ts';
import {
  findNewestVisible,
  PAGE_BYTES_MAX,
  clampPageSize,
  readMessagesBefore,
} from './message-reads.ts';
import { decodePageToken, encodePageToken } from '../../core/paging/page-token.ts';
import {
  parseConversationRef,
  type ReadContext,
  type ReadResult,
  type Reads,
} from './read-context.ts';
import { toConversationFields, renderMember, renderMessage } from './render.ts';
import { ignoreArchiveError } from '../runtime/archive/archive-error.ts';

const VIEWS_MAX = 200;
/**
 * The number of conversations whose latest message is read in each batch. If the messages are large, some of them may
 * not fit in the page, and those reads are wasted.
 */
const LAST_AT_ONCE = 64;
/** Custom data can be this many times larger as protobuf than as JSON. */
const CUSTOM_EXPANSION_MAX = 6;

export const CONVERSATION_READS = {
  'Conversations.Get': getConversation,
  'Conversations.ListMembers': listMembers,
  'Link.Views': readViews,
  'Link.Members': readMembers,
  'Link.Roster': readRoster,
  'Link.Fits': checkCapacity,
} satisfies Partial<Reads>;

async function getConversation(
  context: ReadContext,
  request: Plain<GetConversationRequest>,
): Promise<ReadResult<Conversation>> {
  const { reads, caller } = context;
  const readable = await openReadable(context, request.conversationId);
  if (readable === undefined)
    return { response: renderEmptyDirect(context, request.conversationId), index: 0 };
  const last = await findNewestVisible(reads, readable, readable.view.lastMessageSequence);
  const view = await reads.loadConversation(readable.raw);
  return {
    response:
      view === undefined
        ? {}
        : toConversationFields(view, caller.user, last, context.reads.historyMs),
    index: readable.index,
  };
}

/** Returns an empty direct conversation. From the users' point of view it exists, even though nothing has been stored yet. */
function renderEmptyDirect(context: ReadContext, conversationId: string): Sparse<Conversation> {
  const { raw } = parseConversationRef(conversationId, context.caller);
  return {
    conversationId: encodeId('cnv', raw),
    kind: 'direct',
    type: 'direct',
    encryption: 'none',
    memberCount: 2,
    membersMax: 2,
    epoch: context.reads.epoch,
    peerUserId: conversationId.slice('direct:'.length),
    me: { role: 'member', historyFrom: 1, notify: 'all' },
    etag: '0',
  };
}

async function listMembers(
  context: ReadContext,
  request: Plain<ListMembersRequest>,
): Promise<ReadResult<ListMembersResponse>> {
  if (request.userIds.length > USER_IDS_MAX)
    throw new ParleyError('BAD_FIELD', `userIds must have at most ${USER_IDS_MAX} items`, {
      field: 'userIds',
    });
  const wanted = parseUserIds(request.userIds);
  const readable = await openReadable(context, request.conversationId);
  if (readable === undefined) return { response: {}, index: 0 };
  const question = ['members', context.caller.user, readable.raw] as const;
  const { pageToken } = request;
  const after = pageToken === '' ? undefined : decodePageToken(pageToken, question, ID_BYTES);
  const limit = clampPageSize(request.pageSize);
  const isLater = (user: Uint8Array): boolean =>
    after === undefined || compareBytes(user, after) > 0;
  const rest =
    wanted.length > 0
      ? filterMembers(readable.view, wanted).filter(isLater).sort(compareBytes)
      : findLowestMembers(readable.view, limit + 1, isLater);
  const page = rest.slice(0, limit);
  const last = page.at(-1);
  const nextPageToken =
    rest.length > limit && last !== undefined ? encodePageToken(question, last) : '';
  return {
    response: { members: renderMembers(readable.view, page), nextPageToken },
    index: readable.index,
  };
}

function parseUserIds(ids: readonly string[]): Uint8Array[] {
  return [...new Set(ids)].map((id) => parseId('usr', id, 'userIds'));
}

/** Returns the users who are members, in the order in which they first joined. */
function filterMembers(view: ConversationView, users: readonly Uint8Array[]): Uint8Array[] {
  return users
    .filter((user) => view.getMembership(user) === 'member')
    .map((user) => ({ user, slot: view.findSlot(user) }))
    .sort((a, b) => a.slot - b.slot)
    .map(({ user }) => user);
}

/** Returns the lowest IDs in order, without copying or sorting the others. */
function findLowestMembers(
  view: ConversationView,
  count: number,
  isWanted: (user: Uint8Array) => boolean,
): Uint8Array[] {
  let lowest: Uint8Array[] = [];
  let bound: Uint8Array | undefined;
  const cut = (): Uint8Array[] => (lowest = lowest.sort(compareBytes).slice(0, count));
  view.forEachMember((user) => {
    if ((bound === undefined || compareBytes(user, bound) < 0) && isWanted(user))
      lowest.push(user.slice());
    if (lowest.length >= 2 * count) bound = cut().at(-1);
    return true;
  });
  return cut();
}

export function listMemberIds(view: ConversationView): Uint8Array[] {
  const users: Uint8Array[] = [];
  view.forEachMember((user) => {
    users.push(user.slice());
    return true;
  });
  return users;
}

export function renderMembers(
  view: ConversationView,
  users: readonly Uint8Array[],
): Sparse<Member>[] {
  return users.flatMap((user) => {
    const member = view.member(user, user);
    return member === undefined ? [] : [renderMember(member)];
  });
}

async function readMembers(
  context: ReadContext,
  request: Plain<MembersQuery>,
): Promise<ReadResult<MembersAnswer>> {
  const readable = await openReadable(context, request.conversationId);
  if (readable === undefined) return { response: {}, index: 0 };
  const present = filterMembers(readable.view, parseUserIds(request.userIds));
  return { response: { members: renderMembers(readable.view, present) }, index: readable.index };
}

async function readRoster(
  context: ReadContext,
  request: Plain<RosterQuery>,
): Promise<ReadResult<RosterAnswer>> {
  const readable = await openReadable(context, request.conversationId);
  if (readable === undefined) return { response: {}, index: 0 };
  const { view, index } = readable;
  const users = new ByteWriter(view.memberCount * ID_BYTES);
  const roles = new ByteWriter(view.memberCount);
  view.forEachMember((user, role) => {
    users.raw(user);
    roles.u8(role);
    return true;
  });
  return { response: { users: users.finish(), roles: roles.finish() }, index };
}

/**
 * Checks whether the users fit in a group before the command is sent. This only checks the size limit, and the final
 * decision is made when the command is applied. Creating a group that already exists is a no-op, so it always passes.
 * Users who are already members are not counted again.
 */
async function checkCapacity(
  context: ReadContext,
  request: Plain<FitsQuery>,
): Promise<ReadResult<FitsAnswer>> {
  const { reads } = context;
  const users = splitIds(request.users);
  const { raw } = parseConversationRef(request.conversationId, context.caller);
  let membersMax = reads.membersMax(raw);
  let count = users.length + 1;
  if (request.creates) {
    if ((await reads.loadConversation(raw)) !== undefined) return { response: {}, index: 0 };
  } else {
    const readable = await openReadable(context, request.conversationId);
    if (readable === undefined) return { response: {}, index: 0 };
    const { view } = readable;
    membersMax = view.membersMax;
    if (!canAddMembers(view, context.caller.user, request.ifVersion))
      return { response: {}, index: 0 };
    const absent = users.filter((user) => view.getMembership(user) !== 'member');
    count = absent.length === 0 ? 0 : view.memberCount + absent.length;
  }
  if (count > membersMax)
    throw new ParleyError(
      'GROUP_FULL',
      `the group can have at most ${membersMax} members: add fewer, or remove some first`,
      { membersMax },
    );
  return { response: {}, index: 0 };
}

function canAddMembers(view: ConversationView, user: Uint8Array, ifVersion: number): boolean {
  const role = view.me(user)?.role;
  const isOpen = view.kind === 'group' && !view.closed;
  const isAllowed =
    role === ROLE.owner ||
    role === ROLE.admin ||
    (role === ROLE.member && view.settings.addMembersToo);
  return isOpen && isAllowed && (ifVersion === 0 || ifVersion === view.version);
}

/**
 * Returns conversations as the caller sees them, including previews, in the order requested. The result contains at
 * least one conversation and is limited to one page.
 */
async function readViews(
  context: ReadContext,
  request: Plain<ViewsQuery>,
): Promise<ReadResult<ViewsAnswer>> {
  const wanted = splitIds(request.conversations).slice(0, VIEWS_MAX);
  const last = await readNewestMessages(context, wanted);
  const raws = wanted.slice(0, last.length);
  const recent =
    request.messages > 0
      ? await readRecentMessages(context, raws.slice(0, request.messagesOf), request.messages)
      : [];
  // Read the conversations last, so that the response is at least as recent as any push sent before it.
  const conversations: (Sparse<Conversation> | undefined)[] = raws.map(() => undefined);
  await context.reads.loadConversations(raws, (i, view) => {
    if (view?.getMembership(context.caller.user) === 'member')
      conversations[i] = toConversationFields(
        view,
        context.caller.user,
        last[i],
        context.reads.historyMs,
      );
  });
  const places = raws.map((_, i) => i).filter((i) => conversations[i] !== undefined);
  return {
    response: {
      conversations: conversations.filter((item) => item !== undefined),
      recent: recent.map(({ messages }) => messages),
      answered: raws.length,
      places,
      recentPlaces: recent.map(({ place }) => place),
    },
    index: 0,
  };
}

const NOTHING_WANTED: {
  readonly sequence: number;
  readonly first: number;
  readonly hidden: ReadonlySet<number>;
} = { sequence: 0, first: 1, hidden: new Set() };

/** Returns the latest message in each conversation, stopping once the page is full. */
async function readNewestMessages(
  context: ReadContext,
  raws: readonly Uint8Array[],
): Promise<readonly (CurrentRow | undefined)[]> {
  const { reads, caller } = context;
  const wanted = raws.map(() => NOTHING_WANTED);
  const customBytes = raws.map(() => 0);
  await reads.loadConversations(raws, (i, view) => {
    customBytes[i] = (view?.applicationBytes ?? 0) * CUSTOM_EXPANSION_MAX;
    const me = view?.me(caller.user);
    if (view !== undefined && me !== undefined && !reads.isQuarantined(view.conversation))
      wanted[i] = {
        sequence: view.lastMessageSequence,
        first: Math.max(me.historyFrom, 1),
        hidden: new Set(me.hidden),
      };
  });
  const last: (CurrentRow | undefined)[] = [];
  let bytes = 0;
  for (let at = 0; at < raws.length; at += LAST_AT_ONCE) {
    const some = raws.slice(at, at + LAST_AT_ONCE).map((raw, i) => {
      const { sequence, first, hidden } = wanted[at + i] ?? NOTHING_WANTED;
      return findNewestVisible(reads, { raw, first, hidden }, sequence).catch(ignoreArchiveError);
    });
    for (const row of await Promise.all(some)) {
      bytes += (row === undefined ? 0 : getRowBytes(row)) + (customBytes[last.length] ?? 0);
      if (last.length > 0 && bytes > PAGE_BYTES_MAX) return last;
      last.push(row);
    }
  }
  return last;
}

async function readRecentMessages(
  context: ReadContext,
  raws: readonly Uint8Array[],
  count: number,
): Promise<readonly { readonly place: number; readonly messages: Sparse<ViewMessages> }[]> {
  const all: { place: number; messages: Sparse<ViewMessages> }[] = [];
  let bytesMax = PAGE_BYTES_MAX;
  for (const [place, raw] of raws.entries()) {
    const conversationId = encodeId('cnv', raw);
    const readable = await openReadable(context, conversationId).catch((error: unknown) => {
      // The caller has left the conversation since the list was built, so skip it.
      if (error instanceof ParleyError) return undefined;
      throw error;
    });
    if (readable === undefined) continue;
    const limit = clampPageSize(count);
    const page = await readMessagesBefore(context.reads, readable, readable.head, {
      limit,
      bytesMax,
    }).catch(ignoreArchiveError);
    if (page === undefined) continue;
    const { rows } = page;
    bytesMax -= rows.reduce((sum, row) => sum + getRowBytes(row), 0);
    const messages = rows.map((row) => renderMessage(readable, row));
    all.push({ place, messages: { conversationId, messages } });
  }
  return all;
}

/** Splits a buffer of concatenated raw IDs. */
function splitIds(bytes: Uint8Array): Uint8Array[] {
  if (bytes.length % 16 !== 0)
    throw new ParleyError('MALFORMED', 'an ID list has an invalid length');
  return Array.from({ length: bytes.length / 16 }, (_, i) => bytes.subarray(i * 16, i * 16 + 16));
}
