/**
 * Typing notifications. A client may send one every 3 s per conversation. Notifications are delivered to clients that
 * have the conversation in focus, and the typing indicator expires 6 s after the last one.
 */
import { TYPING_INTERVAL_MS, TYPING_EXPIRY_MS } from '../../../api/validation/limits.ts';

interface TypingUser {
  readonly conversationId: string;
  readonly userId: string;
  lapseMs: number;
}

const TYPERS_MAX = 64;
/**
 * The maximum number of conversations that one user can be typing in within TYPING_INTERVAL_MS. Notifications for any
 * other conversations are dropped.
 */
const SENT_MAX = 32;

export class TypingTracker {
  /** In the order they were sent. */
  readonly #sent = new Map<string, { atMs: number; isTyping: boolean }>();
  readonly #typingUsers = new Map<string, TypingUser>();

  /** Whether a typing notification from this client should be forwarded. */
  shouldSend(conversationId: string, isTyping: boolean, nowMs: number): boolean {
    const last = this.#sent.get(conversationId);
    if (!isTyping) {
      if (last?.isTyping !== true) return false;
      last.isTyping = false;
      return true;
    }
    if (last !== undefined && nowMs - last.atMs < TYPING_INTERVAL_MS) return false;
    this.#sent.delete(conversationId);
    if (this.#sent.size >= SENT_MAX && !this.#evictOldest(nowMs)) return false;
    this.#sent.set(conversationId, { atMs: nowMs, isTyping: true });
    return true;
  }

  #evictOldest(nowMs: number): boolean {
    const [oldest] = this.#sent;
    if (oldest === undefined || nowMs - oldest[1].atMs < TYPING_INTERVAL_MS) return false;
    return this.#sent.delete(oldest[0]);
  }

  /** Records that a user started or stopped typing. Returns false if the client does not need to be notified. */
  record(
    who: { conversationId: string; userId: string },
    isTyping: boolean,
    nowMs: number,
  ): boolean {
    const key = `${who.conversationId} ${who.userId}`;
    const known = this.#typingUsers.get(key);
    if (!isTyping) return this.#typingUsers.delete(key);
    if (known !== undefined) {
      known.lapseMs = nowMs + TYPING_EXPIRY_MS;
      return true;
    }
    if (this.#typingUsers.size >= TYPERS_MAX) return false;
    this.#typingUsers.set(key, { ...who, lapseMs: nowMs + TYPING_EXPIRY_MS });
    return true;
  }

  /** Removes and returns the users whose typing indicator has expired. */
  takeExpired(nowMs: number): readonly { conversationId: string; userId: string }[] {
    const gone: { conversationId: string; userId: string }[] = [];
    for (const [key, typer] of this.#typingUsers) {
      if (typer.lapseMs > nowMs) continue;
      gone.push({ conversationId: typer.conversationId, userId: typer.userId });
      this.#typingUsers.delete(key);
    }
    return gone;
  }

  /** True once every indicator that the client sent or received has expired. */
  isIdle(nowMs: number): boolean {
    // The recipients' indicators started later, so a `stopped` may still matter just after the expiry.
    for (const { atMs } of this.#sent.values())
      if (nowMs - atMs < 2 * TYPING_EXPIRY_MS) return false;
    return this.#typingUsers.size === 0;
  }

  get nextLapseMs(): number {
    let next = Infinity;
    for (const typer of this.#typingUsers.values()) next = Math.min(next, typer.lapseMs);
    return next;
  }
}
