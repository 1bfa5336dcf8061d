/**
 * Decides whether to push a message to each device. This module never blocks or makes requests. If the decision is to
 * wait, it includes the time at which to decide again using fresh state.
 */
import type { NotifyLevel } from '../../core/portable/messages/notification-rules.ts';
import type { LiveDevice } from './contract.ts';

/** A device is considered to be in use if the user was active on it within this period. */
export const IN_USE_MS = 30_000;
/**
 * A connected device receives messages over its connection. If it does not respond within this time, we assume that it
 * is asleep.
 */
export const ACK_WAIT_MS = 5_000;

export interface RecipientState {
  readonly isUnread: boolean;
  readonly deliveredThrough: number;
  readonly level: NotifyLevel;
  readonly snoozeUntilMs?: number;
  /** This user's connected devices. */
  readonly live: readonly LiveDevice[];
  /** True if this user has blocked the sender, or vice versa. */
  readonly isBlocked: boolean;
}

export interface MessageInfo {
  readonly sequence: number;
  readonly timeMs: number;
  readonly isMention: boolean;
}

export type Decision =
  | { readonly is: 'push' }
  | { readonly is: 'wait'; readonly untilMs: number; readonly why: string }
  | { readonly is: 'drop'; readonly why: string };

export const MENTIONS_ONLY = 'notifications are set to mentions only';
const PUSH: Decision = { is: 'push' };

export function decide(
  { sequence, timeMs, isMention }: MessageInfo,
  reader: RecipientState,
  device: string,
  nowMs: number,
): Decision {
  const { isUnread, deliveredThrough, level, live } = reader;
  if (!isUnread) return { is: 'drop', why: 'read' };
  if (reader.isBlocked) return { is: 'drop', why: 'one user has blocked the other' };
  if (nowMs < (reader.snoozeUntilMs ?? 0)) return { is: 'drop', why: 'notifications are paused' };
  if (level === 'none') return { is: 'drop', why: 'the conversation is muted' };
  if (level === 'mentions' && !isMention) return { is: 'drop', why: MENTIONS_ONLY };
  const own = live.find((one) => one.device === device);
  if (own !== undefined) {
    // Neither check is enough on its own. The delivery marker may have come from another device, and timestamps can be
    // off because clocks differ between nodes.
    if (deliveredThrough >= sequence && own.heardMs >= timeMs)
      return { is: 'drop', why: 'delivered over the device’s connection' };
    const untilMs = timeMs + ACK_WAIT_MS;
    if (nowMs < untilMs) return { is: 'wait', untilMs, why: 'the device is connected' };
  }
  const usedMs = Math.max(...live.map((one) => one.usedMs), -Infinity);
  const untilMs = usedMs + IN_USE_MS;
  if (!isMention && nowMs < untilMs)
    return { is: 'wait', untilMs, why: 'another device is in use' };
  return PUSH;
}
