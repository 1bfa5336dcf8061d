/**
 * Detects when two devices are using the same session's refresh tokens. A single device occasionally presents a token
 * twice because a response was lost. If the token was copied, however, every token is presented twice, and the second
 * use comes long after the first. This state is only kept in memory. After a restart, the pattern is detected again
 * from later tokens.
 */
import { BoundedMap } from '../../../core/bounded-map.ts';
import type { SessionId } from '../../../core/ids.ts';

interface Streak {
  /** The sequence number of the most recent token that was reused after a long delay. */
  readonly count: number;
  readonly length: number;
}

/** On a bad network, two responses in a row can be lost. */
const IN_A_ROW_MAX = 2;
const SESSIONS_MAX = 10_000;

export class TokenReuseDetector {
  readonly #streaks = new BoundedMap<SessionId, Streak>(SESSIONS_MAX);

  /**
   * Call this when a token is presented long after its successor was issued. Returns true if that happens too often to
   * be explained by lost responses.
   */
  isShared(sessionId: SessionId, count: number): boolean {
    const run = this.#streaks.get(sessionId);
    if (run?.count === count) return false;
    const length = run?.count === count - 1 ? run.length + 1 : 1;
    this.#streaks.set(sessionId, { count, length });
    return length > IN_A_ROW_MAX;
  }
}
