/**
 * Delivers the typing indicators and live previews of backends and bots, and holds readers' requests to stop. The leader
 * keeps no text, and every update is complete, so a new leader needs nothing from the previous one.
 */
import { BoundedMap } from '../../core/collections/bounded-map.ts';
import { EMPTY, hex } from '../../core/bytes.ts';
import type { Clock } from '../../core/clock.ts';
import { ParleyError, retryError } from '../../core/errors.ts';
import { isSystemUser, SYSTEM_USER } from '../../core/rules/system-user.ts';
import { TYPING_EXPIRY_MS } from '../../core/wire/typing-signal.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type {
  StopPreviewAnswer,
  StopPreviewQuery,
  TypingAnswer,
  TypingQuery,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { ConversationView } from '../conversation/contract.ts';
import { openReadable, type ReadableConversation } from './access.ts';
import type { ReadContext, ReadResult } from './read-context.ts';
import { readThreadRoot } from './thread-reads.ts';

interface Preview {
  readonly sender: Uint8Array;
  readonly clientMessageId: Uint8Array;
  readonly updatedMs: number;
  isStopRequested: boolean;
}

interface Activity {
  readonly previews: Map<string, Preview>;
  /** The start of the rate limit's window, and the updates since then. */
  windowMs: number;
  updates: number;
}

/** An evicted conversation loses only its rate count and its undelivered stop requests. */
const CONVERSATIONS_MAX = 20_000;
const PREVIEWS_PER_CONVERSATION_MAX = 8;
const INTERVAL_MS_MIN = 200;
const INTERVAL_MS_MAX = 2000;
/** Within those bounds, a conversation's updates reach this many members per millisecond. */
const DELIVERIES_PER_MS = 5;
const WINDOW_MS = 1000;
const HIDDEN = { textHidden: true, intervalMs: INTERVAL_MS_MAX };

export class LivePreviews {
  readonly #clock: Clock;
  /** Ordered by `windowMs`. */
  readonly #conversations = new BoundedMap<string, Activity>(CONVERSATIONS_MAX);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async update(
    context: ReadContext,
    request: Plain<TypingQuery>,
  ): Promise<ReadResult<TypingAnswer>> {
    const { conversationId, threadRoot, replyTo } = request;
    // A view does not survive an await, so the root is read first.
    if (threadRoot > 0) await readThreadRoot(context, conversationId, threadRoot, 'threadRoot');
    const at = await openReadable(context, conversationId);
    if (at === undefined) return { response: HIDDEN, index: 0 };
    if (replyTo > 0 && (replyTo < at.first || replyTo > at.head))
      throw new ParleyError('MESSAGE_UNKNOWN', 'replyTo is not a message that you can read');
    return { response: this.#deliver(context, at, request), index: at.index };
  }

  async requestStop(
    context: ReadContext,
    { conversationId, sender, clientMessageId }: Plain<StopPreviewQuery>,
  ): Promise<ReadResult<StopPreviewAnswer>> {
    const at = await openReadable(context, conversationId);
    if (at === undefined) return { response: {}, index: 0 };
    this.#authorize(at.view, context.caller.user);
    const activity = this.#conversations.get(hex(at.raw));
    const preview = activity?.previews.get(toKey(sender, clientMessageId));
    if (preview !== undefined) preview.isStopRequested = true;
    return { response: {}, index: at.index };
  }

  expire(): void {
    const oldestMs = this.#clock.monotonicMs() - WINDOW_MS - TYPING_EXPIRY_MS;
    for (const [key, { windowMs }] of this.#conversations) {
      if (windowMs > oldestMs) return;
      this.#conversations.delete(key);
    }
  }

  #deliver(
    { reads, caller }: ReadContext,
    { raw, view }: ReadableConversation,
    request: Plain<TypingQuery>,
  ): Fields<TypingAnswer> {
    const { clientMessageId } = request;
    // Rows name the same system user for every application.
    const user = isSystemUser(caller.user) ? SYSTEM_USER : caller.user;
    const hasId = clientMessageId.length > 0;
    if (hasId && view.hasSent(user, clientMessageId, this.#clock.nowMs()))
      return { ...HIDDEN, alreadySent: true };
    const isHidden = this.#authorize(view, user) === 'later' || view.keys !== undefined;
    const { previews } = this.#countUpdate(raw, view.memberCount);
    this.#dropEnded(previews, view);
    const key = toKey(user, clientMessageId);
    const isTyping = !request.stopped;
    if (!hasId || (!previews.has(key) && previews.size >= PREVIEWS_PER_CONVERSATION_MAX)) {
      reads.sendTyping(view, { user, isTyping });
      return { textHidden: hasId, intervalMs: INTERVAL_MS_MAX };
    }
    const isStopRequested = previews.get(key)?.isStopRequested === true;
    if (isTyping)
      // Copy the IDs, which would otherwise keep the whole request in memory.
      previews.set(key, {
        sender: Uint8Array.from(user),
        clientMessageId: Uint8Array.from(clientMessageId),
        updatedMs: this.#clock.monotonicMs(),
        isStopRequested,
      });
    else previews.delete(key);
    const markdown = isTyping && !isHidden ? request.markdown : EMPTY;
    reads.sendTyping(view, { user, isTyping, preview: { ...request, markdown } });
    const intervalMs = computeIntervalMs(view.memberCount, previews.size);
    return { stopRequested: isStopRequested, ...(isHidden ? HIDDEN : { intervalMs }) };
  }

  /** Throws the error that the user's message would get. Slow mode only delays a message. */
  #authorize(view: ConversationView, user: Uint8Array): 'now' | 'later' {
    const rejection = view.checkSender(user, this.#clock.nowMs());
    if (rejection === undefined) return 'now';
    if (rejection.reason === 'SLOW_MODE') return 'later';
    throw new ParleyError(rejection.reason, rejection.message, rejection.details);
  }

  /** Allows twice the updates of a full conversation whose senders keep to their interval. */
  #countUpdate(conversation: Uint8Array, members: number): Activity {
    const nowMs = this.#clock.monotonicMs();
    const key = hex(conversation);
    let activity = this.#conversations.get(key);
    if (activity === undefined || nowMs - activity.windowMs >= WINDOW_MS) {
      activity = {
        previews: activity?.previews ?? new Map<string, Preview>(),
        windowMs: nowMs,
        updates: 0,
      };
      this.#conversations.set(key, activity);
    }
    const intervalMs = computeIntervalMs(members, PREVIEWS_PER_CONVERSATION_MAX);
    if (++activity.updates <= (2 * PREVIEWS_PER_CONVERSATION_MAX * WINDOW_MS) / intervalMs)
      return activity;
    throw retryError(
      'RATE_LIMITED',
      'too many typing updates in this conversation: wait for intervalMs between updates',
      Math.ceil(activity.windowMs + WINDOW_MS - nowMs),
    );
  }

  #dropEnded(previews: Map<string, Preview>, view: ConversationView): void {
    const oldestMs = this.#clock.monotonicMs() - TYPING_EXPIRY_MS;
    for (const [key, { sender, clientMessageId, updatedMs }] of previews)
      if (updatedMs <= oldestMs || view.hasSent(sender, clientMessageId, this.#clock.nowMs()))
        previews.delete(key);
  }
}

function toKey(sender: Uint8Array, clientMessageId: Uint8Array): string {
  return hex(sender) + hex(clientMessageId);
}

function computeIntervalMs(members: number, previews: number): number {
  const intervalMs = Math.ceil((members * previews) / DELIVERIES_PER_MS);
  return Math.min(INTERVAL_MS_MAX, Math.max(INTERVAL_MS_MIN, intervalMs));
}
