/**
 * Determines which of a conversation's messages currently trigger notifications. A level other than `all` applies until
 * it is changed or until its end time. An end time without a level mutes the conversation until then.
 */
import type { MyRegisters } from '../protocol/contract.ts';

export type NotifyLevel = 'all' | 'mentions' | 'none';

export function notifyLevel(
  { notify = 'all', muteUntilMs = 0 }: Pick<MyRegisters, 'notify' | 'muteUntilMs'>,
  nowMs: number,
): NotifyLevel {
  if (muteUntilMs === 0) return notify;
  if (muteUntilMs <= nowMs) return 'all';
  return notify === 'all' ? 'none' : notify;
}
