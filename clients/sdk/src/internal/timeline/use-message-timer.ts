/** The choices for a conversation's disappearing message timer, and who can change it. */
import type { Conversation } from '../../index.ts';
import { useInfo, useMe } from '../../react.ts';
import { canSetTimer, getActingRole } from '../permissions/roles.ts';
import { useHasFeature } from '../permissions/use-feature.ts';

const CHOICES_MS = [0, 300_000, 3_600_000, 86_400_000, 604_800_000, 2_419_200_000];

export interface MessageTimer {
  /** 0 if the timer is off. */
  readonly timerMs: number;
  /** In ascending order, including a timer that was set through the API. */
  readonly choicesMs: readonly number[];
  readonly canChange: boolean;
  /** True if the user's role is the reason why they cannot change the timer. */
  readonly needsAdmin: boolean;
}

/** Returns undefined if the server has turned off disappearing messages and the conversation has no timer. */
export function useMessageTimer(conversation: Conversation): MessageTimer | undefined {
  const info = useInfo(conversation);
  const me = useMe();
  const timerMs = info.messageTimerMs;
  if (!useHasFeature()('expiry') && timerMs === 0) return undefined;
  return {
    timerMs,
    choicesMs: [...new Set([...CHOICES_MS, timerMs])].sort((a, b) => a - b),
    canChange: canSetTimer(info, me),
    needsAdmin: info.kind === 'group' && !info.groupDm && getActingRole(info, me) === 'member',
  };
}
