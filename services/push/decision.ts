/**
 * Decides whether to push a message to each device. This module does not block or make requests. A decision to wait
 * includes the time at which to re-evaluate with fresh state.
 */
import type { LiveDevice } from './contract.ts';

/** A device with user activity within this period is considered in use. */
export const IN_USE_MS = 30_000;
/** A connected device receives messages over its connection. If it does not respond within this time, it is considered asleep. */
export const ACK_WAIT_MS = 5_000;

export type NotifyLevel = 'all' | 'mentions' | 'none';

export interface RecipientState {
  readonly readThrough: number;
  readonly deliveredThrough: number;
  readonly level: NotifyLevel;
  /** This user's connected devices. */
  readonly live: readonly LiveDevice[];
  /** True if this user or the sender has blocked the other. */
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

const PUSH: Decision = { is: 'push' };

export function decide(
  { sequence, timeMs, isMention }: MessageInfo,
  reader: RecipientState,
  device: string,
  nowMs: number,
): Decision {
  const { readThrough, deliveredThrough, level, live } = reader;
  if (readThrough >= sequence) return { is: 'drop', why: 'read' };
  if (reader.isBlocked) return { is: 'drop', why: 'one user has blocked the other' };
  if (level === 'none') return { is: 'drop', why: 'the conversation is muted' };
  if (level === 'mentions' && !isMention)
    return { is: 'drop', why: 'notifications are set to mentions only' };
  const own = live.find((one) => one.device === device);
  if (own !== undefined) {
    // Both checks are needed: another device may have received the message, and node clocks differ.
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

/** Matches the SDK's `notifyLevel`: a level applies until the expiry time set with it. */
export function getNotifyLevel(
  { notify, muteUntilMs }: { readonly notify: string; readonly muteUntilMs: number },
  nowMs: number,
): NotifyLevel {
  const level = notify === 'mentions' || notify === 'none' ? notify : 'all';
  if (muteUntilMs === 0) return level;
  if (muteUntilMs <= nowMs) return 'all';
  return level === 'all' ? 'none' : level;
}
