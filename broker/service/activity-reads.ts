/** Finds the mentions, thread replies and reactions that concern the caller in a conversation's newest rows, and older unread ones. */
import { sameBytes } from '../../core/bytes.ts';
import { encodeId } from '../../core/ids.ts';
import { getMentionText } from '../../core/portable/messages/mention-entities.ts';
import { findMention, isReadOnScreen } from '../../core/portable/messages/notification-rules.ts';
import { BODY_KIND, ROW_FLAG, RowView } from '../../core/commands/row.ts';
import { getCodec, type Plain, type Fields } from '../../proto/codec.ts';
import type { ActivityQuery } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type {
  ActivityItem,
  ListActivityResponse,
} from '../../proto/gen/parley/client/v1/notifications_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { MessageSchema, type Message } from '../../proto/gen/parley/v1/types_pb.ts';
import { ignoreArchiveError } from '../runtime/archive/archive-error.ts';
import { getRowBytes, type CurrentRow } from '../runtime/contract.ts';
import { openReadable, type ReadableConversation } from './access.ts';
import { readListedMentions } from './listed-mentions.ts';
import { readRow } from './message-reads.ts';
import type { ReadContext, ReadResult } from './read-context.ts';
import { encodeMessage, isErased } from './render.ts';
import { UnreadRows } from './unread-rows.ts';

const ROWS_MAX = 1_000;
const BYTES_MAX = 1024 * 1024;
const ROWS_AT_ONCE = 50;
/** These rows can remove an earlier item. */
const REVISING_KINDS: ReadonlySet<number> = new Set([
  BODY_KIND.edit,
  BODY_KIND.delete,
  BODY_KIND.trim,
]);
const contentCodec = getCodec(ContentSchema);
const messageCodec = getCodec(MessageSchema);

export async function readActivity(
  context: ReadContext,
  query: Plain<ActivityQuery>,
): Promise<ReadResult<ListActivityResponse>> {
  const readable = await openReadable(context, query.conversationId, true);
  if (readable === undefined || context.reads.isQuarantined(readable.raw))
    return { response: {}, index: 0 };
  const { index, raw } = readable;
  const me = (await context.reads.loadConversation(raw))?.me(context.caller.user);
  if (me === undefined) return { response: {}, index };
  const scan = new ActivityScan(context, readable, query, me.readThrough);
  await scan.continueDownTo(query.ifChangedAfter + 1).catch(ignoreArchiveError);
  if (query.ifChangedAfter > 0 && !scan.hasRevisions && scan.items.length === 0)
    return { response: { unchanged: true }, index };
  await scan.continueDownTo(1).catch(ignoreArchiveError);
  await scan.addOlderUnread().catch(ignoreArchiveError);
  return { response: { items: scan.items, truncated: scan.isTruncated }, index };
}

/** Reads rows from newest to oldest. */
class ActivityScan {
  readonly items: Fields<ActivityItem>[] = [];
  hasRevisions = false;
  readonly #context: ReadContext;
  readonly #readable: ReadableConversation;
  readonly #query: Plain<ActivityQuery>;
  readonly #readThrough: number;
  readonly #userId: string;
  /** Thread roots and the targets of reactions. */
  readonly #targets = new Map<number, Plain<Message> | undefined>();
  readonly #seenReactions = new Set<string>();
  /** The rows of the last read. A thread root or the target of a reaction is often among them. */
  #loaded: readonly CurrentRow[] = [];
  #next: number;
  /** The oldest row that has been checked. */
  #oldest: number;
  #bytes = 0;
  #isFull = false;

  constructor(
    context: ReadContext,
    readable: ReadableConversation,
    query: Plain<ActivityQuery>,
    readThrough: number,
  ) {
    this.#context = context;
    this.#readable = readable;
    this.#query = query;
    this.#readThrough = readThrough;
    this.#userId = encodeId('usr', context.caller.user);
    this.#next = readable.head;
    this.#oldest = readable.head + 1;
  }

  /** True if a limit or an unavailable archive ended the scan before the first row and before `sinceMs`. */
  get isTruncated(): boolean {
    return this.#isFull || this.#next >= Math.max(1, this.#readable.first);
  }

  async continueDownTo(sequence: number): Promise<void> {
    const { raw, first, head } = this.#readable;
    const { sinceMs, limit } = this.#query;
    const from = Math.max(sequence, first, head - ROWS_MAX + 1);
    while (this.#next >= from) {
      const range = { from, through: this.#next, limit: ROWS_AT_ONCE, newest: true };
      const rows = await this.#context.reads.readRows(raw, range);
      this.#loaded = rows;
      this.#next = (rows[0]?.sequence ?? 0) - 1;
      for (const current of rows.toReversed()) {
        const row = new RowView(current.row);
        const { timeMs, bodyKind } = row;
        this.#bytes += getRowBytes(current);
        if (timeMs < sinceMs || this.#bytes > BYTES_MAX || this.items.length >= limit) {
          this.#isFull = timeMs >= sinceMs;
          this.#next = 0;
          return;
        }
        this.hasRevisions ||= REVISING_KINDS.has(bodyKind);
        const item = await this.#match(current, row);
        if (item !== undefined) this.items.push(item);
        this.#oldest = current.sequence;
      }
    }
  }

  /** Adds the unread mentions and thread replies that precede the scanned rows, in no particular order. */
  async addOlderUnread(): Promise<void> {
    const { unreadLimit, seenMs } = this.#query;
    if (unreadLimit <= 0 || this.#oldest <= this.#readable.first) return;
    const rows = new UnreadRows(this.#context, this.#readable, { before: this.#oldest, seenMs });
    const added = new Set<number>();
    for await (const current of rows.iterate()) {
      const item = await this.#match(current, new RowView(current.row));
      if (item === undefined || item.messageRead === true || added.has(current.sequence)) continue;
      this.items.push(item);
      if (added.add(current.sequence).size < unreadLimit) continue;
      this.#isFull = true;
      return;
    }
  }

  async #match(current: CurrentRow, row: RowView): Promise<Fields<ActivityItem> | undefined> {
    const { timeMs, sender, bodyKind } = row;
    if (sameBytes(sender, this.#context.caller.user) || isErased(current)) return undefined;
    const item = await (bodyKind === BODY_KIND.reaction
      ? this.#matchReaction(row)
      : this.#matchMessage(current, row));
    const { conversationId } = this.#query;
    return item && { ...item, conversationId, timeMs, userId: encodeId('usr', sender) };
  }

  async #matchMessage(
    current: CurrentRow,
    row: RowView,
  ): Promise<Fields<ActivityItem> | undefined> {
    const { sequence, bodyKind } = row;
    if (bodyKind !== BODY_KIND.message && bodyKind !== BODY_KIND.sealed) return undefined;
    if (row.has(ROW_FLAG.silent) || this.#readable.hidden.has(sequence)) return undefined;
    const content =
      current.overlay.length === 0
        ? contentCodec.decodeResponse(row.body)
        : this.#decode(current).content;
    const { threadRoot: root = 0, threadBroadcast = false } =
      content?.message ?? content?.sealed ?? {};
    const rootMessage = await this.#loadTarget(root);
    const thread = rootMessage?.thread;
    const canOpenThread = rootMessage !== undefined && !this.#readable.hidden.has(root);
    const threadRoot = threadBroadcast ? 0 : root;
    const { keywords } = this.#query;
    const mention = findMention(
      getMentionText({ message: content?.message, sealed: readListedMentions(row) }),
      this.#userId,
      keywords,
      threadRoot > 0,
    );
    const kind =
      canOpenThread && thread?.following === true && mention !== 'mention' ? 'reply' : mention;
    const markers = { timeline: this.#readThrough, thread: thread?.readThrough };
    const messageRead = isReadOnScreen(sequence, threadRoot > 0 && canOpenThread, markers);
    return (
      kind && { kind, sequence, threadRoot, broadcastRoot: threadBroadcast ? root : 0, messageRead }
    );
  }

  /** Only the newest row for each user, message and emoji counts, so a removal hides the earlier reaction. */
  async #matchReaction(row: RowView): Promise<Fields<ActivityItem> | undefined> {
    // Imported reactions are silent.
    if (row.has(ROW_FLAG.silent) || this.#readable.hidden.has(row.target)) return undefined;
    const target = await this.#loadTarget(row.target);
    if (target?.senderUserId !== this.#userId || target.deleted) return undefined;
    const { emoji = '', op } = contentCodec.decodeResponse(row.body).reaction ?? {};
    // A vote in a poll is stored as a keycap reaction.
    if (target.content?.message?.poll !== undefined && /\u20E3|🔟/u.test(emoji)) return undefined;
    const key = `${row.target} ${encodeId('usr', row.sender)} ${emoji}`;
    const isCurrent = op !== 'remove' && !this.#seenReactions.has(key);
    this.#seenReactions.add(key);
    this.hasRevisions = true;
    return isCurrent ? { kind: 'reaction', sequence: row.target, emoji } : undefined;
  }

  async #loadTarget(sequence: number): Promise<Plain<Message> | undefined> {
    const { raw, first } = this.#readable;
    if (sequence < first) return undefined;
    if (!this.#targets.has(sequence)) {
      const current = await readRow(this.#context.reads, raw, sequence, this.#loaded);
      this.#bytes += current === undefined ? 0 : getRowBytes(current);
      this.#targets.set(sequence, current && this.#decode(current));
    }
    return this.#targets.get(sequence);
  }

  #decode(current: CurrentRow): Plain<Message> {
    return messageCodec.decodeResponse(encodeMessage(this.#readable, current));
  }
}
