/**
 * Direct conversations between two users (or between a user and themselves). The conversation ID is derived from the
 * user IDs. The conversation is created by its first message, and if both users send one at the same time, both
 * messages end up in the same conversation. A user can block the other before any message is sent, in which case the
 * conversation is not yet visible to anyone.
 */
import { compareBytes, sameBytes } from '../../core/bytes.ts';
import type { SetBlockCommand } from '../../core/commands/command.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { directConversationRaw } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import { createRejection, reject, registerResult, type ApplyContext } from './apply-context.ts';
import type { ApplyResult, MembershipChange } from './contract.ts';
import { FEATURE_LEVEL } from './features.ts';
import { freezeMarkers, unfreezeMarkers } from './frozen-markers.ts';
import { HEADER_FLAG, HEADER_KIND } from './header.ts';

/** Adds both users as members before the first row is appended. In a direct conversation, all markers start at 0. */
export function createDirect(
  context: ApplyContext,
  caller: Uint8Array,
  peer: Uint8Array,
): MembershipChange[] {
  const { live, nowMs } = context;
  if (!live.isKnown) initDirect(context, caller, peer);
  live.header.createTimeMs = nowMs;
  live.header.creator = caller;
  const members: MembershipChange[] = [];
  for (let slot = 0; slot < live.header.slotCount; slot++) {
    live.join(slot, {
      sequence: 0,
      timeMs: nowMs,
      role: ROLE.member,
      inviterSlot: -1,
      historyFrom: 1,
    });
    members.push({ user: live.member.user.slice(), joined: true, sequence: 1 });
  }
  return members;
}

/**
 * Blocks or unblocks the other user. This updates a register and does not append a row. The block itself is not
 * visible, but sends are rejected in both directions and neither user sees the other's marker updates.
 */
export function applyBlock(context: ApplyContext, command: SetBlockCommand): ApplyResult {
  const { live } = context;
  const { caller, peer, blocked } = command;
  if (sameBytes(caller, peer))
    return reject(
      context,
      createRejection('BAD_FIELD', 'you cannot block yourself', { field: 'peer' }),
    );
  if (!sameBytes(directConversationRaw(caller, peer), context.conversation))
    return reject(
      context,
      createRejection('BAD_ID', 'the conversation ID does not match these two users'),
    );
  const { conversation } = context;
  if (!live.isKnown) {
    const answer = { is: 'commit', sequence: 0, timeMs: context.nowMs, replayed: false } as const;
    if (!blocked) return { conversation, answer };
    initDirect(context, caller, peer);
  }
  const bit =
    live.findSlot(caller, 0) === 0 ? HEADER_FLAG.blockedBySlot0 : HEADER_FLAG.blockedBySlot1;
  const flags = live.header.flags;
  const wasBlocked = live.header.isBlocked;
  live.header.flags = blocked ? flags | bit : flags & ~bit;
  live.markHeaderDirty();
  const moved = live.header.isBlocked === wasBlocked ? [] : toggleMarkerFreeze(context);
  const answer = registerResult(context);
  if (moved.length === 0) return { conversation, answer };
  const registers = moved.map((user) => ({ user, what: 'marks' }) as const);
  return { conversation, answer, registers };
}

/**
 * Called when the conversation becomes blocked or is fully unblocked. Returns the users whose markers moved while they
 * were frozen.
 */
function toggleMarkerFreeze(context: ApplyContext): readonly Uint8Array[] {
  const { live, settings, index } = context;
  const { header } = live;
  if (!header.isBlocked) {
    if (!header.hasFrozen) return [];
    header.lastIndex = index;
    return unfreezeMarkers(context);
  }
  if (live.isCreated && settings.featureLevel >= FEATURE_LEVEL.people) freezeMarkers(live);
  return [];
}

export function initDirect(context: ApplyContext, one: Uint8Array, other: Uint8Array): void {
  const { live, nowMs } = context;
  live.create(HEADER_KIND.direct, nowMs);
  const [lower, higher] = compareBytes(one, other) <= 0 ? [one, other] : [other, one];
  live.addSlot(lower);
  if (!sameBytes(lower, higher)) live.addSlot(higher);
  invariant(live.header.slotCount <= 2, 'direct.two-at-most');
}
