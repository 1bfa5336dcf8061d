/**
 * Reads the new messages of a shard's conversations from its log, so that one query covers them all. The log has rows as
 * they were sent, so a conversation must be read separately after an edit, a deletion or a gap.
 */
import { IdMap } from '../../../core/collections/id-map.ts';
import { encodeId } from '../../../core/ids.ts';
import { isZero } from '../../../core/bytes.ts';
import { BODY_KIND, ROW_FLAG, RowView, type BodyKind } from '../../../core/commands/row.ts';
import type { SearchQueries } from '../../../platform/broker-client/broker-queries.ts';
import type { ShardChanges } from '../../../platform/journal/contract.ts';
import { getCodec } from '../../../proto/codec.ts';
import { ContentSchema } from '../../../proto/gen/parley/v1/content_pb.ts';
import type { IndexProgress } from './contract.ts';
import type { IndexableMessage } from './part-builder.ts';

/** A conversation whose index is out of date. */
export interface StaleConversation {
  readonly shard: number;
  readonly conversation: Uint8Array;
  /** The newest and the oldest row, as the journal reported them. */
  readonly head: number;
  readonly first: number;
  /** Undefined if the conversation is not indexed. The indexer updates this after each page of the log. */
  progress: IndexProgress | undefined;
}

/** The messages that follow a conversation's progress, up to row `through`. */
export interface Append {
  readonly target: StaleConversation;
  readonly messages: readonly IndexableMessage[];
  readonly through: number;
}

/** These rows never change the text of an earlier message. */
const APPEND_KINDS: ReadonlySet<BodyKind> = new Set([
  BODY_KIND.message,
  BODY_KIND.sealed,
  BODY_KIND.reaction,
  BODY_KIND.pin,
  BODY_KIND.created,
]);
/** With more new rows per conversation, separate reads cost as little and produce fuller parts. */
const MEAN_ROWS_MAX = 32;
/** Far behind the end of the log, most of a page can belong to other conversations. */
const PAGES_MAX = 16;
const contentCodec = getCodec(ContentSchema);

/** Serves one shard for one round. */
export class LogReader {
  readonly #readLog: SearchQueries['readLog'];
  readonly #source: ShardChanges;
  /** The conversations that later pages can continue. */
  readonly #pending = new IdMap<StaleConversation>();
  #after: number;
  #pagesLeft = PAGES_MAX;

  constructor(
    readLog: SearchQueries['readLog'],
    source: ShardChanges,
    stale: readonly StaleConversation[],
  ) {
    this.#readLog = readLog;
    this.#source = source;
    this.#after = source.since;
    if (countNewRows(stale) > stale.length * MEAN_ROWS_MAX) return;
    for (const one of stale) {
      const { through = 0, changesThrough = 0 } = one.progress ?? {};
      if (through === changesThrough && through < one.head)
        this.#pending.set(one.conversation, one);
    }
  }

  get hasMore(): boolean {
    return this.#pagesLeft > 0 && this.#pending.size > 0;
  }

  /** A failure ends the reader. The separate reads of its conversations then succeed, or report the cause. */
  readPage(): Promise<readonly Append[]> {
    return this.#readAppends().catch(() => {
      this.#pagesLeft = 0;
      return [];
    });
  }

  async #readAppends(): Promise<readonly Append[]> {
    const page = await this.#readLog(this.#source.shard, this.#after);
    this.#after = page.through;
    this.#pagesLeft = page.hasMore ? this.#pagesLeft - 1 : 0;
    if (page.epoch !== this.#source.epoch) return [];
    const rows = page.conversations.map((): RowView[] => []);
    let at = 0;
    for (const place of page.places) {
      const row = new RowView(page.rows, at);
      at += row.bytes.length;
      rows[place]?.push(row);
    }
    return page.conversations.flatMap(
      ({ conversation }, i) => this.#buildAppend(conversation, rows[i] ?? []) ?? [],
    );
  }

  #buildAppend(conversation: Uint8Array, logged: readonly RowView[]): Append | undefined {
    const target = this.#pending.get(conversation);
    if (target === undefined) return undefined;
    const known = target.progress?.through ?? 0;
    // Rows after the head wait for the next round, because a step's revision depends on the head.
    const rows = logged.filter(({ sequence }) => sequence > known && sequence <= target.head);
    const through = known + rows.length;
    const isAppend = rows.every(
      (row, i) =>
        row.sequence === known + 1 + i &&
        APPEND_KINDS.has(row.bodyKind) &&
        !row.has(ROW_FLAG.redacted),
    );
    if (!isAppend || through === target.head) this.#pending.delete(conversation);
    if (!isAppend || rows.length === 0) return undefined;
    const messages = rows.filter(({ bodyKind }) => bodyKind === BODY_KIND.message).map(toMessage);
    return { target, messages, through };
  }
}

export function countNewRows(stale: readonly StaleConversation[]): number {
  return stale.reduce((sum, { head, progress }) => sum + head - (progress?.through ?? 0), 0);
}

function toMessage({ sequence, timeMs, sender, body }: RowView): IndexableMessage {
  return {
    sequence,
    timeMs,
    senderUserId: isZero(sender) ? '' : encodeId('usr', sender),
    content: contentCodec.decode(body),
    deleted: false,
    editTimeMs: 0,
  };
}
