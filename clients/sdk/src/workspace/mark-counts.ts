/**
 * Recounts the messages of unread marks after edits and deletions. Each device counts for itself, because writing the
 * record again could restore a mark that another device has cleared.
 */
import type { Engine } from '../engine.ts';
import { isHidden } from '../log/hidden-messages.ts';
import { isCountable } from '../log/message-merge.ts';
import { findSpan } from '../log/ranges.ts';
import { isThreadOnly } from '../../../../core/portable/messages/thread-only.ts';
import type { Message } from '../protocol/contract.ts';
import { countsAsMention } from '../../../../core/portable/messages/mention-entities.ts';
import type { UnreadMark } from '../views/marked-unread.ts';

type Counts = Pick<UnreadMark, 'count' | 'mentions'>;

const DELAY_MS = 500;
const PAGE_ROWS = 200;
/** Limitation: a mark that spans more rows keeps its message count, and counts only the mentions in these rows. */
const ROWS_MAX = 1_000;

export class MarkCounts {
  readonly #engine: Engine;
  readonly #onChange: () => void;
  #known = new Map<string, { readonly version: string; readonly counts: Counts }>();
  #lastRun = Promise.resolve();
  #cancel: (() => void) | undefined;
  #isStopped = false;

  constructor(engine: Engine, onChange: () => void) {
    this.#engine = engine;
    this.#onChange = onChange;
  }

  apply(mark: UnreadMark): UnreadMark {
    return { ...mark, ...this.#known.get(identify(mark))?.counts };
  }

  /** Runs never overlap, and at most one waits. */
  schedule(): void {
    if (this.#isStopped || this.#engine.markedUnread.marks.get().length === 0) return;
    this.#cancel ??= this.#engine.host.after(DELAY_MS, () => {
      this.#lastRun = this.#lastRun.then(() => this.#recount());
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  async #recount(): Promise<void> {
    this.#cancel = undefined;
    const marks = this.#engine.markedUnread.marks.get();
    const keys = new Set(marks.map(identify));
    this.#known = new Map([...this.#known].filter(([key]) => keys.has(key)));
    for (const mark of marks) {
      const log = this.#engine.getLog(mark.conversationId);
      if (log === undefined || !(mark.threadRoot || log.resource.me?.markedUnread)) continue;
      const version = [log.epoch, log.cursor, log.first, log.resource.me?.hidden?.length].join();
      if (this.#known.get(identify(mark))?.version === version) continue;
      // After a failure, the mark keeps its counts until the next change or connection.
      const counts = await this.#count(mark).catch(() => undefined);
      if (this.#isStopped) return;
      if (counts === undefined) continue;
      this.#known.set(identify(mark), { version, counts });
      this.#onChange();
    }
  }

  async #count(mark: UnreadMark): Promise<Counts | undefined> {
    const engine = this.#engine;
    const { conversationId: id, threadRoot } = mark;
    const log = engine.getLog(id);
    if (log === undefined) return undefined;
    const from = Math.max(mark.from, log.first);
    const through = Math.min(mark.through, from + ROWS_MAX - 1);
    const getCachedEnd = (): number =>
      findSpan(threadRoot ? log.ranges : log.mainRanges, from)?.through ?? from - 1;
    for (let after = getCachedEnd(); after < through; after = getCachedEnd()) {
      const limit = Math.min(PAGE_ROWS, through - after);
      await engine.history.readPage(id, { after, limit, omitThreadReplies: !threadRoot });
      if (getCachedEnd() <= after) return undefined;
    }
    const rows = await engine.history.readMessages(id, {
      from,
      through,
      limit: ROWS_MAX,
      isNewest: false,
    });
    const isMarked = ({ sequence, content, deleted, senderUserId }: Message): boolean =>
      !deleted &&
      senderUserId !== engine.me() &&
      !isHidden(log.resource, sequence) &&
      (content?.message !== undefined || isCountable(content)) &&
      (threadRoot ? content?.message?.threadRoot === threadRoot : !isThreadOnly(content));
    const marked = rows.filter(isMarked);
    const mentions = marked.filter(
      ({ content, senderUserId }) =>
        !engine.people.isBlocked(senderUserId) &&
        countsAsMention(content?.message?.text, engine.me()),
    );
    return {
      count: through < mark.through ? mark.count : Math.max(1, marked.length),
      mentions: threadRoot ? 0 : mentions.length,
    };
  }
}

function identify({ conversationId, threadRoot, from, through, timeMs }: UnreadMark): string {
  return [conversationId, threadRoot, from, through, timeMs].join();
}
