/**
 * Reads used to maintain a copy of the data outside the broker, for example in database tables. They return the items
 * that changed and their current state.
 */
import { isZero } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { ROLES } from '../../core/facts.ts';
import { encodeId, ID_BYTES } from '../../core/ids.ts';
import { BODY_KIND, isMessage, RowView, type BodyKind } from '../../core/row.ts';
import type { Plain, Sparse } from '../../proto/codec.ts';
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
import type { ChangedRows, StandingRow } from '../runtime/contract.ts';
import { conversationUnknown, openReadable, type Readable } from './access.ts';
import type { Asked, Read } from './asked.ts';
import { memberIds } from './conversation-reads.ts';
import { PAGE_BYTES_MAX, PAGE_MAX, rowsAfter } from './message-reads.ts';
import { conversationShape, renderMessage } from './render.ts';

const CHANGED_MAX = 256;
const NOTHING_CHANGED: ChangedRows = { rows: [], through: 0, isWhole: true };
const OF_MEMBERS: ReadonlySet<BodyKind> = new Set([BODY_KIND.created, BODY_KIND.member]);

export async function journal(
  asked: Asked,
  { shard, after, withRows }: Plain<JournalQuery>,
): Promise<Read<JournalAnswer>> {
  onlyTheServer(asked);
  const found = await asked.reads.changesAfter(shard, after);
  const { through, isTrimmed, hasMore } = found;
  const { epoch } = asked.reads;
  const conversations = joined(found.conversations.map(({ conversation }) => conversation));
  const firstRows = withRows ? found.conversations.map(({ firstRow }) => firstRow) : [];
  const response = { conversations, firstRows, through, trimmed: isTrimmed, hasMore, epoch };
  return { response, index: through };
}

export async function stored(
  asked: Asked,
  { shard, after }: Plain<StoredQuery>,
): Promise<Read<StoredAnswer>> {
  onlyTheServer(asked);
  const { conversations, through } = await asked.reads.storedAfter(shard, after);
  const { epoch } = asked.reads;
  return { response: { conversations: joined(conversations), through, epoch }, index: through };
}

export async function standing(
  asked: Asked,
  request: Plain<StandingQuery>,
): Promise<Read<StandingAnswer>> {
  onlyTheServer(asked);
  const { reads, caller } = asked;
  const readable = await openReadable(asked, encodeId('cnv', request.conversation));
  if (readable === undefined) throw conversationUnknown();
  const page = await pageOf(asked, readable, request);
  // Read the view last, so that members and markers are not older than the rows.
  const view = await reads.conversation(readable.raw);
  if (view === undefined) throw conversationUnknown();
  const members = memberIds(view).flatMap((user) => view.member(user, caller.user) ?? []);
  return {
    response: {
      messages: page.rows
        .filter(({ row }) => isMessage(new RowView(row)))
        .map((row) => renderMessage({ raw: readable.raw, slot: -1 }, row)),
      through: page.through,
      changesThrough: page.changesThrough,
      hasMore: page.hasMore,
      conversation: conversationShape(view, caller.user),
      members: page.isOfMembers ? members.map((member) => memberShape(view, member)) : [],
      first: view.firstKept,
      held: reads.isHeld(readable.raw),
      delivered: lowest(view, members, ({ deliveredThrough }) => deliveredThrough),
      read: lowest(view, members, ({ readThrough }) => readThrough),
      peers: view.kind === 'direct' ? members.map(({ user }) => encodeId('usr', user)) : [],
    },
    index: readable.index,
  };
}

interface StandingPage {
  readonly rows: readonly StandingRow[];
  readonly through: number;
  readonly changesThrough: number;
  readonly hasMore: boolean;
  /** True if members may have joined or left since the previous page. */
  readonly isOfMembers: boolean;
}

/** Returns changes to the rows that the reader already has, followed by newer rows. */
async function pageOf(
  { reads }: Asked,
  at: Readable,
  request: Plain<StandingQuery>,
): Promise<StandingPage> {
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
  const { rows } = await rowsAfter(reads, at, through + 1, {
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

function memberShape(view: ConversationView, member: MemberView): Sparse<StandingMember> {
  return {
    user: member.user,
    role: ROLES[member.role] ?? 'member',
    joinTimeMs: member.joinTimeMs,
    historyFrom: view.me(member.user)?.historyFrom ?? 1,
  };
}

/**
 * A message counts as received by everyone once every member except its sender has received it. Rows from before a
 * member joined the group count as received by that member, even if the member hides their read status.
 */
function lowest(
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

/** Only the server itself can send a zero ID, because gateways fill in the signed-in user's ID. */
export function onlyTheServer({ caller }: Asked): void {
  if (!isZero(caller.user)) throw new ParleyError('PROTOCOL_UNSUPPORTED', 'unsupported query');
}

function joined(ids: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(ids.length * ID_BYTES);
  for (const [i, id] of ids.entries()) bytes.set(id, i * ID_BYTES);
  return bytes;
}
