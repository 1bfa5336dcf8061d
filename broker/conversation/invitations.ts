/**
 * A group's invitations, stored oldest first in its header (header.ts). Each has a number that the header uses to track
 * who joined through it, because guests are removed along with their invitation. Each invitation takes 68 bytes:
 *
 *   Offset  Type      Field
 *   0       16 bytes  invitation ID
 *   16      8 bytes   secret
 *   24      16 bytes  ID of the only user who may accept the invitation, or zero
 *   40      u32       creator's slot
 *   44      u32       maximum number of uses, or 0 for no limit
 *   48      u32       number of uses so far
 *   52      u48       expiry time, or 0 if the invitation never expires
 *   58      u48       creation time
 *   64      u16       invitation number
 *   66      u8        1 if the invitation admits no guests
 *   67      u8        zero
 */
import { ROLE } from '../../core/commands/facts.ts';
import { INVITATION_BYTES, type HeaderCursor } from './header.ts';
import type { LiveConversation } from './live-conversation.ts';
import { readU48, writeU48 } from './packed.ts';

export const INVITATIONS_MAX = 50;

export interface Invitation {
  readonly id: Uint8Array;
  readonly secret: Uint8Array;
  readonly target: Uint8Array;
  readonly makerSlot: number;
  readonly usesMax: number;
  readonly uses: number;
  readonly expireTimeMs: number;
  readonly createTimeMs: number;
  readonly number: number;
  readonly accountsOnly: boolean;
}

/** Returns copies, not views. */
export function readInvitations(header: HeaderCursor): Invitation[] {
  return Array.from({ length: header.invitationCount }, (_, i) => {
    const at = getEntryOffset(header, i);
    const { bytes, view } = header;
    return {
      id: bytes.slice(at, at + 16),
      secret: bytes.slice(at + 16, at + 24),
      target: bytes.slice(at + 24, at + 40),
      makerSlot: view.getUint32(at + 40, true),
      usesMax: view.getUint32(at + 44, true),
      uses: view.getUint32(at + 48, true),
      expireTimeMs: readU48(view, at + 52),
      createTimeMs: readU48(view, at + 58),
      number: view.getUint16(at + 64, true),
      accountsOnly: view.getUint8(at + 66) === 1,
    };
  });
}

/** Returns whether the invitation has expired or reached its usage limit. */
export function isExpiredOrUsedUp(
  { usesMax, uses, expireTimeMs }: Invitation,
  nowMs: number,
): boolean {
  return (usesMax > 0 && uses >= usesMax) || (expireTimeMs > 0 && expireTimeMs <= nowMs);
}

export function addInvitation(
  live: LiveConversation,
  invitation: Omit<Invitation, 'number'>,
): void {
  live.extendAbout();
  const { header } = live;
  const taken = new Set(readInvitations(header).map(({ number }) => number));
  let number = 1;
  while (taken.has(number)) number += 1;
  const i = header.invitationCount;
  live.spliceHeader(header.invitationsOffset + i * INVITATION_BYTES, 0, INVITATION_BYTES);
  header.invitationCount = i + 1;
  const at = getEntryOffset(header, i);
  const { bytes, view } = header;
  bytes.set(invitation.id, at);
  bytes.set(invitation.secret, at + 16);
  bytes.set(invitation.target, at + 24);
  view.setUint32(at + 40, invitation.makerSlot, true);
  view.setUint32(at + 44, invitation.usesMax, true);
  view.setUint32(at + 48, invitation.uses, true);
  writeU48(view, at + 52, invitation.expireTimeMs);
  writeU48(view, at + 58, invitation.createTimeMs);
  view.setUint16(at + 64, number, true);
  view.setUint8(at + 66, Number(invitation.accountsOnly));
  live.markHeaderDirty();
}

export function dropInvitation(live: LiveConversation, i: number): void {
  const { header } = live;
  live.spliceHeader(header.invitationsOffset + i * INVITATION_BYTES, INVITATION_BYTES, 0);
  header.invitationCount -= 1;
  live.markHeaderDirty();
}

/** Keeps the invitation in the list but prevents further use. The invitation must have been used at least once. */
export function exhaustInvitation(live: LiveConversation, i: number): void {
  const { view } = live.header;
  const at = getEntryOffset(live.header, i);
  view.setUint32(at + 44, view.getUint32(at + 48, true), true);
  live.markHeaderDirty();
}

export function replaceSecret(live: LiveConversation, i: number, secret: Uint8Array): void {
  live.header.bytes.set(secret, getEntryOffset(live.header, i) + 16);
  live.markHeaderDirty();
}

export function recordUse(live: LiveConversation, i: number): void {
  const at = getEntryOffset(live.header, i) + 48;
  live.header.view.setUint32(at, live.header.view.getUint32(at, true) + 1, true);
  live.markHeaderDirty();
}

/** Maps each invitation number to the slots of the guests who joined through it. Moves the member cursor. */
export function groupGuestsByInvitation(
  live: LiveConversation,
): ReadonlyMap<number, readonly number[]> {
  const guests = new Map<number, number[]>();
  for (let slot = 0; slot < live.header.slotCount; slot++) {
    live.seekMember(slot);
    const { isPresent, role, invitation } = live.member;
    if (!isPresent || role !== ROLE.guest || invitation === 0) continue;
    const known = guests.get(invitation);
    if (known === undefined) guests.set(invitation, [slot]);
    else known.push(slot);
  }
  return guests;
}

function getEntryOffset(header: HeaderCursor, i: number): number {
  return header.at + header.invitationsOffset + i * INVITATION_BYTES;
}
