/**
 * A sign-up code can end with the code of a group invitation, and revoking either part then ends the whole link. The
 * stored hash covers both parts, so neither can be removed. The hash starts with an ID that derives from the group's
 * part alone, so a request to join the group can find the sign-up link.
 */
import { createHash } from 'node:crypto';
import { fieldError } from '../../../../core/errors.ts';
import { decodeInviteCode } from '../../../../core/ids.ts';

const INVITE_ID_BYTES = 8;

export function appendGroupCode(code: string, groupCode = ''): string {
  if (groupCode === '') return code;
  if (decodeInviteCode(groupCode) === undefined)
    throw fieldError('groupCode', 'this is not a group invitation: use the code after /join/');
  return `${code}.${groupCode.trim().toLowerCase()}`;
}

/** Returns undefined for an ordinary sign-up code. */
export function readGroupCode(code = ''): string | undefined {
  const [, groupCode = ''] = code.trim().split('.');
  return decodeInviteCode(groupCode) && groupCode;
}

/** Returns the ID of a sign-up link into this group invitation, or no bytes if the text is not a group's code. */
export function deriveInviteId(groupCode = ''): Uint8Array {
  const decoded = decodeInviteCode(groupCode);
  if (decoded === undefined) return new Uint8Array(0);
  const hash = createHash('sha256').update('parley.group-signup.v1\0');
  return hash
    .update(decoded.conversation)
    .update(decoded.secret)
    .digest()
    .subarray(0, INVITE_ID_BYTES);
}
