/**
 * Typing notices. A client may send one every 3 s per conversation. It is delivered to clients that have the
 * conversation in focus, and expires 6 s after the last notice.
 */
import { TYPING_INTERVAL_MS, TYPING_LAPSE_MS } from '../api/limits.ts';

interface Typer {
  readonly conversationId: string;
  readonly userId: string;
  lapseMs: number;
}

const TYPERS_MAX = 64;
/**
 * The maximum number of conversations in which one user can type within TYPING_INTERVAL_MS. Notices for additional
 * conversations are dropped.
 */
const SENT_MAX = 32;

export class Typing {
  /** In the order they were sent. */
  readonly #told = new Map<string, { atMs: number; isTyping: boolean }>();
  readonly #typers = new Map<string, Typer>();

  /** Whether the client's own notice may be sent. */
  mayTell(conversationId: string, isTyping: boolean, nowMs: number): boolean {
    const last = this.#told.get(conversationId);
    if (!isTyping) {
      if (last?.isTyping !== true) return false;
      last.isTyping = false;
      return true;
    }
    if (last !== undefined && nowMs - last.atMs < TYPING_INTERVAL_MS) return false;
    this.#told.delete(conversationId);
    if (this.#told.size >= SENT_MAX && !this.#forgetOldest(nowMs)) return false;
    this.#told.set(conversationId, { atMs: nowMs, isTyping: true });
    return true;
  }

  #forgetOldest(nowMs: number): boolean {
    const [oldest] = this.#told;
    if (oldest === undefined || nowMs - oldest[1].atMs < TYPING_INTERVAL_MS) return false;
    return this.#told.delete(oldest[0]);
  }

  /** Records that a user started or stopped typing. Returns false if the client does not need to be notified. */
  heard(
    who: { conversationId: string; userId: string },
    isTyping: boolean,
    nowMs: number,
  ): boolean {
    const key = `${who.conversationId} ${who.userId}`;
    const known = this.#typers.get(key);
    if (!isTyping) return this.#typers.delete(key);
    if (known !== undefined) {
      known.lapseMs = nowMs + TYPING_LAPSE_MS;
      return true;
    }
    if (this.#typers.size >= TYPERS_MAX) return false;
    this.#typers.set(key, { ...who, lapseMs: nowMs + TYPING_LAPSE_MS });
    return true;
  }

  /** Removes and returns the users whose notice has expired. */
  lapsed(nowMs: number): readonly { conversationId: string; userId: string }[] {
    const gone: { conversationId: string; userId: string }[] = [];
    for (const [key, typer] of this.#typers) {
      if (typer.lapseMs > nowMs) continue;
      gone.push({ conversationId: typer.conversationId, userId: typer.userId });
      this.#typers.delete(key);
    }
    return gone;
  }

  get nextLapseMs(): number {
    let next = Infinity;
    for (const typer of this.#typers.values()) next = Math.min(next, typer.lapseMs);
    return next;
  }
}
