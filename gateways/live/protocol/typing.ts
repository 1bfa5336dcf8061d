/**
 * Typing notifications. A client may send one every 3 s per conversation. Notifications are delivered to clients that
 * have the conversation in focus, and the typing indicator expires 6 s after the last one.
 * A live preview is an indicator with a message ID and text.
 */
import { TYPING_EXPIRY_MS } from '../../../core/wire/typing-signal.ts';
import { TYPING_INTERVAL_MS } from '../../../api/validation/limits.ts';

export interface Typist {
  readonly conversationId: string;
  readonly userId: string;
  readonly preview?: {
    readonly clientMessageId: string;
    readonly threadRoot: number;
    readonly replyTo: number;
  };
}

/** One version of a preview's text, shared by all connections that received it. */
export interface PreviewText {
  readonly markdown: string;
}

export interface PreviewUpdate {
  readonly who: Typist;
  readonly isTyping: boolean;
  readonly text: PreviewText;
  /** Returns the length of `held` if the new text continues it, and otherwise 0. */
  findOffset(held: PreviewText): number;
}

interface TypingUser {
  readonly who: Typist;
  lapseMs: number;
  /** The text that the client holds. */
  held?: PreviewText | undefined;
}

/** Not 0, because a long poll's frames count as buffered until the next poll acknowledges them. */
export const PREVIEW_BACKLOG_BYTES_MAX = 4096;
/** A client without previews receives their updates as indicators, at most this often. */
const REPEAT_MS = 1000;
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
  record(who: Typist, isTyping: boolean, nowMs: number): boolean {
    const key = toKey(who);
    const known = this.#typingUsers.get(key);
    if (!isTyping) return this.#typingUsers.delete(key);
    if (known !== undefined) {
      known.lapseMs = nowMs + TYPING_EXPIRY_MS;
      return true;
    }
    if (this.#typingUsers.size >= TYPERS_MAX) return false;
    this.#typingUsers.set(key, { who, lapseMs: nowMs + TYPING_EXPIRY_MS });
    return true;
  }

  /** Returns the offset from which the client needs a recorded preview's text, and assumes that it is sent. */
  advance(update: PreviewUpdate): number {
    const known = this.#typingUsers.get(toKey(update.who));
    const offset = known?.held === undefined ? 0 : update.findOffset(known.held);
    if (known !== undefined) known.held = update.text;
    return offset;
  }

  /** The next update of each preview then has the whole text. */
  forgetTexts(): void {
    for (const typer of this.#typingUsers.values()) typer.held = undefined;
  }

  isRecent(who: Typist, nowMs: number): boolean {
    const lapseMs = this.#typingUsers.get(toKey(who))?.lapseMs ?? -Infinity;
    return nowMs < lapseMs - TYPING_EXPIRY_MS + REPEAT_MS;
  }

  /** Removes and returns the users whose typing indicator has expired. */
  takeExpired(nowMs: number): readonly Typist[] {
    const gone: Typist[] = [];
    for (const [key, typer] of this.#typingUsers) {
      if (typer.lapseMs > nowMs) continue;
      gone.push(typer.who);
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

function toKey({ conversationId, userId, preview }: Typist): string {
  return `${conversationId} ${userId} ${preview?.clientMessageId ?? ''}`;
}
