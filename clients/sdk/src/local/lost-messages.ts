/**
 * Detects the user's own messages that the server has lost, either because it was restored from an older backup or
 * because it was forced to continue without a majority of its nodes. In that case the conversation is intact up to a
 * certain row, and later rows are missing or contain different messages. The user's latest messages are therefore
 * compared with the server's rows. Missing messages are returned to the outbox as failed, and the user decides whether
 * to resend them.
 *
 * Limitation: if the client exits before the comparison, the list of messages to compare is lost.
 */
import type {
  ConversationId,
  ListMessagesAnswer,
  Message,
  Sequence,
} from '../protocol/contract.ts';
import { getRecipient } from './local-directs.ts';
import type { Markers } from './markers.ts';
import type { LocalState } from './local-state.ts';
import { getReason } from '../protocol/errors.ts';
import { isAtEdge, type PageRequest } from '../sync/page-coverage.ts';
import type { SyncOutcome } from '../sync/sync-machine.ts';
import type { LocalContext } from './local-context.ts';
import { pickThreadFields } from '../log/thread-summary.ts';

const PAGE_ROWS = 200;
/** The maximum number of pages to read. Lost messages older than these pages are not offered for resending. */
const PAGES_MAX = 10;
const NONE: Message = { sequence: 0 };

interface ResetListener {
  onReset(id: ConversationId): void;
}

export class LostMessages {
  readonly #context: LocalContext;
  readonly #state: LocalState;
  readonly #markers: Markers;
  readonly #views: ResetListener;
  readonly #waiting = new Map<ConversationId, readonly Message[]>();
  #isRunning = false;

  constructor(context: LocalContext, own: LocalState, marks: Markers, views: ResetListener) {
    this.#context = context;
    this.#state = own;
    this.#markers = marks;
    this.#views = views;
  }

  /**
   * These conversations have been removed from the cache. `own` lists the user's messages with their old sequence
   * numbers, in ascending order.
   */
  take(restarted: SyncOutcome['begunAnew']): void {
    for (const { conversationId, own } of restarted) {
      // The read state refers to the old sequence numbers, which now belong to different messages.
      this.#state.confirmRead(conversationId, Number.MAX_SAFE_INTEGER);
      this.#markers.forget(conversationId);
      this.#views.onReset(conversationId);
      if (own.length > 0 && !this.#waiting.has(conversationId))
        this.#waiting.set(conversationId, own);
    }
    this.compare().catch(() => undefined);
  }

  /** Call this when the server is reachable. Failed comparisons are retried on the next connection. */
  async compare(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    try {
      for (const [id, own] of this.#waiting) {
        if (!this.#context.isReady()) return;
        const lost = await this.#findLost(id, own);
        this.#waiting.delete(id);
        const surviving = own.slice(0, own.indexOf(lost[0] ?? NONE));
        for (const message of lost) this.#requeue(id, message, surviving.at(-1)?.sequence ?? 0);
      }
    } catch {
      // The connection was lost, or the server cannot respond right now.
    } finally {
      this.#isRunning = false;
    }
  }

  /**
   * Reads rows, newest first, until the oldest of the user's messages found so far still has its original sequence
   * number, which implies that all earlier messages are intact too. We cannot stop at a newer message, because it may
   * have been sent after the restore but before this device detected it.
   */
  async #findLost(id: ConversationId, own: readonly Message[]): Promise<readonly Message[]> {
    const found = new Set<string | undefined>();
    const isLost = ({ clientMessageId }: Message): boolean => !found.has(clientMessageId);
    let before = (own.at(-1)?.sequence ?? 0) + 1;
    for (let pages = 0; pages < PAGES_MAX; pages++) {
      const request = { before, limit: PAGE_ROWS };
      const answer = await this.#read(id, request);
      for (const { clientMessageId } of answer.messages ?? []) found.add(clientMessageId);
      const first = answer.messages?.[0]?.sequence ?? 0;
      // Rows before `answer.first` are hidden from this user, not lost.
      if (first === 0 || first >= before || isAtEdge(request, answer))
        return own.filter((message) => message.sequence >= (answer.first ?? 0) && isLost(message));
      const oldest = own.find(({ sequence }) => sequence >= first);
      before = first;
      if (oldest !== undefined && !isLost(oldest)) break;
    }
    return own.filter((message) => message.sequence >= before && isLost(message));
  }

  /** The server's history is intact up to `through`. */
  #requeue(id: ConversationId, message: Message, through: Sequence): void {
    const { clientMessageId: key, content, timeMs: queuedTimeMs = 0 } = message;
    if (key === undefined || content?.message === undefined) return;
    const { replyTo, threadRoot = 0, threadBroadcast: _broadcast, ...written } = content.message;
    const log = this.#context.getLog(id);
    this.#context.outbox.requeue({
      key,
      conversationId: id,
      to: getRecipient(id, log),
      action: {
        is: 'message',
        content: { ...written, ...(threadRoot <= through && pickThreadFields(content.message)) },
        // The message that it was replying to may have been lost too.
        ...(replyTo === undefined || replyTo > through ? {} : { replyTo: { sequence: replyTo } }),
      },
      queuedTimeMs,
      ...(log === undefined ? {} : { above: { epoch: log.epoch, sequence: through } }),
    });
  }

  async #read(id: ConversationId, request: PageRequest): Promise<ListMessagesAnswer> {
    try {
      return await this.#context.history.readPage(id, request);
    } catch (error) {
      if (getReason(error) === 'CONVERSATION_UNKNOWN') return {};
      throw error;
    }
  }
}
