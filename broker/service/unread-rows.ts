/** Finds a member's unread mentions and thread replies of any age, without scanning the rows between them. */
import { EMPTY, sameBytes } from '../../core/bytes.ts';
import { ROW_FLAG, RowView } from '../../core/commands/row.ts';
import { splitRawIds } from '../../core/ids.ts';
import { decodeOverlay, getMentions } from '../conversation/overlay.ts';
import type { FollowedThread } from '../conversation/thread-index.ts';
import type { ThreadState } from '../conversation/thread-state.ts';
import { ignoreArchiveError } from '../runtime/archive/archive-error.ts';
import { getRowBytes, type CurrentRow } from '../runtime/contract.ts';
import type { ReadableConversation } from './access.ts';
import { readFollowedThreads, toThreadState } from './followed-threads.ts';
import { readRow } from './message-reads.ts';
import type { ReadContext } from './read-context.ts';

const ROWS_MAX = 1_000;
const BYTES_MAX = 4 * 1024 * 1024;

interface UnreadRange {
  readonly before: number;
  /** Replies up to this time are omitted, unless they mention the member. */
  readonly seenMs: number;
}

interface UnreadReplies {
  /** Oldest first. A reply is removed when it is yielded. */
  replies: ThreadState['replies'];
  readonly lastMention: number;
}

export class UnreadRows {
  readonly #context: ReadContext;
  readonly #readable: ReadableConversation;
  readonly #range: UnreadRange;
  readonly #replies = new Map<number, UnreadReplies>();
  #rows = 0;
  #bytes = 0;

  constructor(context: ReadContext, readable: ReadableConversation, range: UnreadRange) {
    this.#context = context;
    this.#readable = readable;
    this.#range = range;
  }

  /** Yields the most important rows first, until the budget of reads is spent. A broadcast reply can come twice. */
  async *iterate(): AsyncGenerator<CurrentRow> {
    const { reads } = this.#context;
    const [index = EMPTY] = await reads.readThreadIndexes([this.#readable.raw]);
    const threads = (await readFollowedThreads(reads, this.#readable, index))
      .filter(({ root, hasUnread }) => hasUnread && root < this.#range.before)
      .sort((a, b) => b.timeMs - a.timeMs || b.root - a.root);
    const mentioned = threads.filter(({ isMentioned }) => isMentioned);
    const unseen = threads.filter(({ timeMs }) => timeMs > this.#range.seenMs);
    for (const thread of mentioned) yield* this.#findThreadMentions(thread, 'last');
    yield* this.#findTimelineMentions();
    for (const thread of unseen) yield* this.#takeUnseenReplies(thread, 1);
    for (const thread of mentioned) yield* this.#findThreadMentions(thread, 'earlier');
    for (const thread of unseen) yield* this.#takeUnseenReplies(thread, Infinity);
  }

  get #isSpent(): boolean {
    return this.#rows >= ROWS_MAX || this.#bytes >= BYTES_MAX;
  }

  /** The thread's state names only the last mention. Earlier ones need a scan, which must not starve other threads. */
  async *#findThreadMentions(
    { root }: FollowedThread,
    which: 'last' | 'earlier',
  ): AsyncGenerator<CurrentRow> {
    const thread = await this.#openThread(root);
    const candidates = thread.replies.filter(({ sequence }) =>
      which === 'last' ? sequence === thread.lastMention : sequence < thread.lastMention,
    );
    for (const reply of candidates.reverse()) {
      if (this.#isSpent) return;
      const current = await this.#read(reply);
      if (current === undefined || !this.#mentionsCaller(current)) continue;
      thread.replies = thread.replies.filter((each) => each !== reply);
      yield current;
    }
  }

  async *#takeUnseenReplies({ root }: FollowedThread, limit: number): AsyncGenerator<CurrentRow> {
    const { replies } = await this.#openThread(root);
    for (let taken = 0; taken < limit && !this.#isSpent; taken++) {
      const reply = replies.at(-1);
      if (reply === undefined || reply.timeMs <= this.#range.seenMs) return;
      replies.pop();
      const current = await this.#read(reply);
      if (current !== undefined) yield current;
    }
  }

  async *#findTimelineMentions(): AsyncGenerator<CurrentRow> {
    const { reads, caller } = this.#context;
    const { raw, first } = this.#readable;
    const view = await reads.loadConversation(raw);
    const me = view?.me(caller.user);
    if (view === undefined || me === undefined) return;
    const named = view.listUnreadMentions(caller.user);
    const from = Math.max(first, me.readThrough + 1);
    for (const sequence of named.toReversed()) {
      const isInRange = sequence >= from && sequence < this.#range.before;
      const current = isInRange ? await this.#read({ sequence }) : undefined;
      if (current !== undefined) yield current;
    }
    if (me.mentionCount === named.length || from >= this.#range.before) return;
    const oldest = await this.#read({ sequence: from });
    const newest = await this.#read({ sequence: this.#range.before - 1 });
    if (oldest === undefined || newest === undefined) return;
    yield* this.#findMentionsOfAll(oldest, newest);
    if (new RowView(oldest.row).has(ROW_FLAG.mentionAll)) yield oldest;
  }

  /** Each row stores the number of mentions of everyone so far, so bisection finds those in (`low`, `high`]. */
  async *#findMentionsOfAll(low: CurrentRow, high: CurrentRow): AsyncGenerator<CurrentRow> {
    if (new RowView(low.row).mentionAllOrdinal === new RowView(high.row).mentionAllOrdinal) return;
    if (high.sequence === low.sequence + 1) {
      yield high;
      return;
    }
    const middle = await this.#read({ sequence: Math.floor((low.sequence + high.sequence) / 2) });
    if (middle === undefined) return;
    yield* this.#findMentionsOfAll(middle, high);
    yield* this.#findMentionsOfAll(low, middle);
  }

  async #openThread(root: number): Promise<UnreadReplies> {
    const known = this.#replies.get(root);
    if (known !== undefined) return known;
    const { slot, hidden } = this.#readable;
    const state = toThreadState(await this.#read({ sequence: root }));
    const { readThrough = 0, lastMention = 0 } = state.members.get(slot) ?? {};
    const replies = state.replies.filter(
      ({ sequence, slot: sender, isSilent }) =>
        sequence > readThrough &&
        sequence < this.#range.before &&
        sender !== slot &&
        !isSilent &&
        !hidden.has(sequence),
    );
    const thread = { replies, lastMention };
    this.#replies.set(root, thread);
    return thread;
  }

  #mentionsCaller({ row, overlay }: CurrentRow): boolean {
    const { users } = getMentions(new RowView(row), decodeOverlay(overlay));
    return splitRawIds(users).some((user) => sameBytes(user, this.#context.caller.user));
  }

  async #read({ sequence }: { readonly sequence: number }): Promise<CurrentRow | undefined> {
    if (this.#isSpent) return undefined;
    const { reads } = this.#context;
    const current = await readRow(reads, this.#readable.raw, sequence).catch(ignoreArchiveError);
    this.#rows++;
    this.#bytes += current === undefined ? 0 : getRowBytes(current);
    return current;
  }
}
