/**
 * Queries for keeping an external copy of the data in sync, for example in database tables. They return the items that
 * changed, along with their current state.
 */
import { isZero } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { ROLES } from '../../core/commands/facts.ts';
import { encodeId, ID_BYTES, splitRawIds } from '../../core/ids.ts';
import { BODY_KIND, isMessage, RowView, type BodyKind } from '../../core/commands/row.ts';
import type { Plain, Sparse } from '../../proto/codec.ts';
import type {
  GroupsAnswer,
  GroupsQuery,
} from '../../proto/gen/parley/broker/v1/channel_link_pb.ts';
import type {
  JournalAnswer,
  JournalQuery,
  LowestMark,
  StandingAnswer,
  StandingMember,
  StandingQuery,
  StoredAnswer,
  StoredQuery,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { ConversationView, MemberView } from '../conversation/contract.ts';
import type { ChangedRows, CurrentRow } from '../runtime/contract.ts';
import { unknownConversationError, openReadable, type ReadableConversation } from './access.ts';
import type { ReadContext, ReadResult } from './read-context.ts';
import { listMemberIds } from './conversation-reads.ts';
import { PAGE_BYTES_MAX, PAGE_MAX, readRowsAfter } from './message-reads.ts';
import { toConversationFields, renderMessage } from './render.ts';

const CHANGED_MAX = 256;
const HEADS_MAX = 4096;
const NOTHING_CHANGED: ChangedRows = { rows: [], through: 0, isWhole: true };
const OF_MEMBERS: ReadonlySet<BodyKind> = new Set([BODY_KIND.created, BODY_KIND.member]);

export async function readJournal(
  context: ReadContext,
  { shard, after, withRows, withHeads }: Plain<JournalQuery>,
): Promise<ReadResult<JournalAnswer>> {
  requireServerCaller(context);
  const found = await context.reads.readChanges(shard, after);
  const { through, isTrimmed, hasMore } = found;
  const { epoch } = context.reads;
  const conversations = concatIds(found.conversations.map(({ conversation }) => conversation));
  const firstRows = withRows ? found.conversations.map(({ firstRow }) => firstRow) : [];
  const response = { conversations, firstRows, through, trimmed: isTrimmed, hasMore, epoch };
  const heads: number[] = [];
  const firstKept: number[] = [];
  if (withHeads && found.conversations.length <= HEADS_MAX)
    await context.reads.loadConversations(splitRawIds(conversations), (i, view) => {
      heads[i] = view?.head ?? 0;
      firstKept[i] = view?.firstKept ?? 0;
    });
  return { response: { ...response, heads, firstKept }, index: through };
}

export async function listStored(
  context: ReadContext,
  { shard, after }: Plain<StoredQuery>,
): Promise<ReadResult<StoredAnswer>> {
  requireServerCaller(context);
  const { conversations, through } = await context.reads.listStored(shard, after);
  const { epoch } = context.reads;
  return { response: { conversations: concatIds(conversations), through, epoch }, index: through };
}

export async function searchGroups(
  context: ReadContext,
  request: Plain<GroupsQuery>,
): Promise<ReadResult<GroupsAnswer>> {
  requireServerCaller(context);
  const index = await context.reads.readIndex(request.shard);
  const found = await context.reads.searchGroups(request);
  if (typeof found !== 'string') return { response: { conversations: concatIds(found) }, index };
  return { response: found === 'full' ? { unindexed: true } : { loading: true }, index };
}

export async function readCurrentState(
  context: ReadContext,
  request: Plain<StandingQuery>,
): Promise<ReadResult<StandingAnswer>> {
  requireServerCaller(context);
  const { reads, caller } = context;
  const readable = await openReadable(context, encodeId('cnv', request.conversation));
  if (readable === undefined) throw unknownConversationError();
  const page = await readStatePage(context, readable, request);
  // Read the view last, so that members and markers are at least as recent as the rows.
  const view = await reads.loadConversation(readable.raw);
  if (view === undefined) throw unknownConversationError();
  const members = listMemberIds(view).flatMap((user) => view.member(user, caller.user) ?? []);
  return {
    response: {
      messages: page.rows
        .filter(({ row }) => isMessage(new RowView(row)))
        .map((row) => renderMessage({ raw: readable.raw, slot: -1 }, row)),
      through: page.through,
      changesThrough: page.changesThrough,
      hasMore: page.hasMore,
      conversation: toConversationFields(view, caller.user),
      members: page.isOfMembers ? members.map((member) => toMemberState(view, member)) : [],
      first: view.firstKept,
      held: reads.isHeld(readable.raw),
      delivered: findLowestMarkers(view, members, ({ deliveredThrough }) => deliveredThrough),
      read: findLowestMarkers(view, members, ({ readThrough }) => readThrough),
      peers: view.kind === 'direct' ? members.map(({ user }) => encodeId('usr', user)) : [],
    },
    index: readable.index,
  };
}

interface StatePage {
  readonly rows: readonly CurrentRow[];
  readonly through: number;
  readonly changesThrough: number;
  readonly hasMore: boolean;
  /** True if members may have joined or left since the previous page. */
  readonly isOfMembers: boolean;
}

/** Returns changes to the rows that the reader already has, followed by newer rows. */
async function readStatePage(
  { reads }: ReadContext,
  at: ReadableConversation,
  request: Plain<StandingQuery>,
): Promise<StatePage> {
  const { through, changesThrough } = request;
  const { raw, head } = at;
  const changed =
    through === 0 || changesThrough >= head
      ? NOTHING_CHANGED
      : await reads.changed(raw, {
          above: changesThrough,
          through,
          limit: CHANGED_MAX,
          bytesMax: PAGE_BYTES_MAX,
        });
  if (!changed.isWhole)
    return {
      rows: changed.rows,
      through,
      changesThrough: changed.through,
      hasMore: true,
      isOfMembers: false,
    };
  const { rows } = await readRowsAfter(reads, at, through + 1, {
    limit: PAGE_MAX,
    bytesMax: PAGE_BYTES_MAX,
    isWanted: () => true,
  });
  const last = rows.at(-1)?.sequence ?? through;
  return {
    rows: [...changed.rows, ...rows],
    through: last,
    // The rows were read after this head was captured, so they include all changes up to and including it.
    changesThrough: Math.max(changesThrough, head),
    hasMore: last < head,
    isOfMembers: through === 0 || rows.some(({ row }) => OF_MEMBERS.has(new RowView(row).bodyKind)),
  };
}

function toMemberState(view: ConversationView, member: MemberView): Sparse<StandingMember> {
  return {
    user: member.user,
    role: ROLES[member.role] ?? 'member',
    joinTimeMs: member.joinTimeMs,
    historyFrom: view.me(member.user)?.historyFrom ?? 1,
  };
}

/**
 * A message counts as received by everyone once every member except the sender has received it. A member is treated as
 * having received all rows from before they joined the group, even if they hide their read status.
 */
function findLowestMarkers(
  view: ConversationView,
  members: readonly MemberView[],
  markOf: (member: MemberView) => number,
): Sparse<LowestMark> {
  if (members.length < 2) return {};
  let last: Uint8Array = new Uint8Array(0);
  let all = Infinity;
  let others = Infinity;
  for (const member of members) {
    const since = view.kind === 'group' ? member.joinSequence : 0;
    const mark = Math.max(markOf(member), since);
    if (mark < all) {
      others = all;
      all = mark;
      last = member.user;
    } else others = Math.min(others, mark);
  }
  return { all, last, others };
}

/** Only the server itself can send a zero ID, because gateways always fill in the signed-in user's ID. */
export function requireServerCaller({ caller }: ReadContext): void {
  if (!isZero(caller.user)) throw new ParleyError('PROTOCOL_UNSUPPORTED', 'unsupported query');
}

function concatIds(ids: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(ids.length * ID_BYTES);
  for (const [i, id] of ids.entries()) bytes.set(id, i * ID_BYTES);
  return bytes;
}
