/** Remembers the messages whose notifications a later one replaced before they were sent, in case that one is never sent either. */
import { isReadOnScreen } from '../../core/portable/messages/notification-rules.ts';
import type { DecidedCandidate } from './candidates.ts';
import type { MemberUpdate } from './member-update.ts';
import type { Delivery } from './push-tables.ts';
import type { Superseded } from './unread-store.ts';

/** A device keeps this many of the newest messages, and as many of the newest mentions and thread replies. */
const KEPT_MAX = 3;

export function addSuperseded(update: MemberUpdate, one: DecidedCandidate, by: number): void {
  const { device, sequence } = one.delivery;
  const all = (update.superseded[device] ?? [])
    .filter((other) => other.sequence !== sequence)
    .map((other) => (other.by === sequence ? { ...other, by } : other))
    .concat({ sequence, by, ...(one.isMention && { isMention: true }) })
    .sort((a, b) => b.sequence - a.sequence);
  const mentions = all.filter(({ isMention }) => isMention).slice(0, KEPT_MAX);
  const replies = all.filter((other) => isReply(update, other.sequence)).slice(0, KEPT_MAX);
  const kept = [...new Set([...all.slice(0, KEPT_MAX), ...mentions, ...replies])];
  update.superseded = { ...update.superseded, [device]: kept };
}

/** Removes and returns the deliveries that the dropped retries had superseded. Also removes the messages that were read. */
export function takeSuperseded(update: MemberUpdate, dropped: readonly Delivery[]): Delivery[] {
  const { user, conversation, member, person } = update;
  const taken: Delivery[] = [];
  const kept: Record<string, Superseded[]> = {};
  for (const { device } of person?.targets ?? [])
    for (const one of update.superseded[device] ?? []) {
      const { sequence, by } = one;
      const isThreadOnly = isReply(update, sequence);
      if (!member || isReadOnScreen(sequence, isThreadOnly, { timeline: member.readThrough }))
        continue;
      const timeMs = dropped.find((each) => each.device === device && each.sequence === by)?.timeMs;
      if (timeMs === undefined) (kept[device] ??= []).push(one);
      else taken.push({ device, conversation, sequence, kind: 'message', user, timeMs });
    }
  update.superseded = kept;
  return taken;
}

function isReply({ extras }: MemberUpdate, sequence: number): boolean {
  return extras.some((one) => one.sequence === sequence && one.isThreadOnly);
}
