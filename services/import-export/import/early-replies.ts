/** Holds back the replies that an export dates before their parent, because the log must have the parent first. */
import type { MatchedMessage } from './merge/match-messages.ts';

export const EARLY_REPLIES_MAX = 10_000;

export class EarlyReplies {
  /** By the ID of their parent. */
  readonly #waiting = new Map<string, MatchedMessage[]>();
  readonly #ids = new Set<string>();
  #count = 0;

  /** Returns false if the message does not have to wait, or if too many are waiting. */
  hold(matched: MatchedMessage): boolean {
    const { id, replyTo, isEarly, duplicate } = matched.message;
    const mustWait = duplicate === undefined && (isEarly === true || this.#ids.has(replyTo));
    if (!mustWait || this.#count >= EARLY_REPLIES_MAX) return false;
    const replies = this.#waiting.get(replyTo) ?? [];
    this.#waiting.set(replyTo, replies);
    replies.push(matched);
    this.#ids.add(id);
    this.#count++;
    return true;
  }

  /** Returns the waiting replies to a message that has been imported, and the replies to those, parents first. */
  release({ message: { id, place } }: MatchedMessage): readonly MatchedMessage[] {
    if (this.#count === 0) return [];
    const released = this.#take(id, place);
    for (const { message } of released) released.push(...this.#take(message.id, message.place));
    return released;
  }

  /** Yields the messages that reply to each other in a cycle. The first one of each cycle loses its parent. */
  *releaseRest(): Generator<MatchedMessage> {
    for (const id of this.#waiting.keys())
      for (const first of this.#take(id, undefined)) yield* [first, ...this.release(first)];
  }

  #take(id: string, answers: MatchedMessage['message']['answers']): MatchedMessage[] {
    const replies = this.#waiting.get(id) ?? [];
    this.#waiting.delete(id);
    this.#count -= replies.length;
    for (const { message } of replies) this.#ids.delete(message.id);
    return replies.map((each) => ({ ...each, message: { ...each.message, answers } }));
  }
}
