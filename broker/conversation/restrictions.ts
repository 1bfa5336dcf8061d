/**
 * A conversation's bans and mutes. They are stored in its header (header.ts), sorted by user ID, and do not depend on
 * membership. Each takes 24 bytes:
 *
 *   Offset  Type      Field
 *   0       16 bytes  user ID
 *   16      u48       time at which the mute ends, or 0
 *   22      u16       1 if the user is banned
 */
import { compareBytes, sameBytes } from '../../core/bytes.ts';
import { formatUtcTime } from '../../core/clock.ts';
import { encodeId } from '../../core/ids.ts';
import { createRejection, type ApplyContext, type Rejection } from './apply-context.ts';
import type { Restriction } from './contract.ts';
import {
  RESTRICTION_BYTES,
  RESTRICTION_COUNT_BYTES,
  SETTINGS_BIT,
  type HeaderCursor,
} from './header.ts';
import { readU48, U48_MAX, writeU48 } from './packed.ts';

/** Every flush of a group rewrites its header, so the list must stay small. */
export const RESTRICTIONS_MAX = 1000;

/** The result can include mutes that have ended. */
export function readRestrictions(header: HeaderCursor): Restriction[] {
  const first = getFirstOffset(header);
  return Array.from({ length: header.restrictionCount }, (_, i) =>
    readEntry(header, first + i * RESTRICTION_BYTES),
  );
}

export function findRestriction(header: HeaderCursor, user: Uint8Array): Restriction | undefined {
  const first = getFirstOffset(header);
  for (let low = 0, high = header.restrictionCount; low < high;) {
    const middle = (low + high) >>> 1;
    const at = first + middle * RESTRICTION_BYTES;
    const order = compareBytes(header.bytes.subarray(at, at + 16), user);
    if (order === 0) return readEntry(header, at);
    if (order < 0) low = middle + 1;
    else high = middle;
  }
  return undefined;
}

/** Replaces a user's restriction and drops the mutes that have ended. Returns false, without a change, if the list is full. */
export function storeRestriction({ live, clockMs }: ApplyContext, changed: Restriction): boolean {
  const { header } = live;
  const others = readRestrictions(header).filter(({ user }) => !sameBytes(user, changed.user));
  const entries = [...others, changed]
    .filter((entry) => entry.isBanned || entry.mutedUntilMs > clockMs)
    .sort((a, b) => compareBytes(a.user, b.user));
  if (entries.length > RESTRICTIONS_MAX) return false;
  const offset = header.restrictionsOffset;
  const bytes =
    entries.length === 0 ? 0 : RESTRICTION_COUNT_BYTES + entries.length * RESTRICTION_BYTES;
  live.spliceHeader(offset, header.propertiesOffset - offset, bytes);
  live.markHeaderDirty();
  header.settings &= ~SETTINGS_BIT.restrictions;
  if (entries.length === 0) return true;
  header.settings |= SETTINGS_BIT.restrictions;
  header.view.setUint16(header.at + offset, entries.length, true);
  let at = getFirstOffset(header);
  for (const entry of entries) {
    header.bytes.set(entry.user, at);
    writeU48(header.view, at + 16, Math.min(entry.mutedUntilMs, U48_MAX));
    header.view.setUint16(at + 22, entry.isBanned ? 1 : 0, true);
    at += RESTRICTION_BYTES;
  }
  return true;
}

export function restrictionsFullError(): Rejection {
  const message = `a group can have at most ${RESTRICTIONS_MAX} banned or muted users: lift a ban or mute first`;
  return createRejection('QUOTA_EXCEEDED', message, { restrictionsMax: RESTRICTIONS_MAX });
}

export function clearRestrictions({ live }: ApplyContext): void {
  const { restrictionsOffset, propertiesOffset } = live.header;
  live.spliceHeader(restrictionsOffset, propertiesOffset - restrictionsOffset, 0);
  live.header.settings &= ~SETTINGS_BIT.restrictions;
}

export function isBanned(header: HeaderCursor, user: Uint8Array): boolean {
  return header.hasRestrictions && findRestriction(header, user)?.isBanned === true;
}

export function checkBans(
  header: HeaderCursor,
  users: readonly Uint8Array[],
): Rejection | undefined {
  const banned = users.find((user) => isBanned(header, user));
  return banned && bannedError(banned);
}

export function bannedError(user: Uint8Array): Rejection {
  const userId = encodeId('usr', user);
  const message = `user ${userId} is banned from this group: a moderator must lift the ban first`;
  return createRejection('BLOCKED', message, { userId });
}

/**
 * Checks `user`, or the member at the cursor. The error reuses a final reason, because clients retry a reason that they
 * do not know and would deliver the message when the mute ends.
 */
export function checkMute(
  { live, clockMs }: Pick<ApplyContext, 'live' | 'clockMs'>,
  user?: Uint8Array,
): Rejection | undefined {
  if (!live.isKnown || !live.header.hasRestrictions) return undefined;
  const restriction = findRestriction(live.header, user ?? live.member.user);
  // A banned user remains a member only in a direct conversation.
  if (restriction?.isBanned === true && live.header.isDirect)
    return createRejection(
      'ROLE_REQUIRED',
      'you are banned from this conversation: a moderator must lift the ban first',
    );
  const mutedUntilMs = restriction?.mutedUntilMs ?? 0;
  if (mutedUntilMs <= clockMs) return undefined;
  const place = live.header.isDirect ? 'conversation' : 'group';
  const message = `you are muted in this ${place} until ${formatUtcTime(mutedUntilMs)}`;
  return createRejection('ROLE_REQUIRED', message, { mutedUntilMs });
}

function getFirstOffset(header: HeaderCursor): number {
  return header.at + header.restrictionsOffset + RESTRICTION_COUNT_BYTES;
}

function readEntry({ bytes, view }: HeaderCursor, at: number): Restriction {
  return {
    user: bytes.slice(at, at + 16),
    mutedUntilMs: readU48(view, at + 16),
    isBanned: view.getUint16(at + 22, true) === 1,
  };
}
