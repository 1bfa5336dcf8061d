/**
 * The rule for disappearing messages. An expired message becomes a tombstone, like a deleted one, so that no late
 * response can restore its content. Unlike a deleted message, it is not displayed. All times are server times.
 */
import type { Message } from '../protocol/contract.ts';
import { toTombstone } from './message-merge.ts';

/** Returns `Infinity` if the message does not expire or is already gone. */
export function getExpireTimeMs(message: Message | undefined): number {
  const { message: plain, sealed } = message?.content ?? {};
  return (message?.timeMs ?? 0) + ((plain ?? sealed)?.expireAfterMs || Infinity);
}

/** Returns the `expireTimeMs` field of a quote, preview or search hit. */
export function pickExpireTime(message: Message): { readonly expireTimeMs?: number } {
  const expireTimeMs = getExpireTimeMs(message);
  return expireTimeMs < Infinity ? { expireTimeMs } : {};
}

/** Returns the same object unless the message has expired. */
export function applyExpiry(message: Message, nowMs: number): Message {
  if (getExpireTimeMs(message) > nowMs) return message;
  return { ...toTombstone(message, message.sequence), expired: true };
}

/** An expired root stays for as long as it has replies, because its row is the way into the thread. */
export function hasDisappeared({ expired, thread }: Message): boolean {
  return expired === true && !thread?.replyCount;
}
