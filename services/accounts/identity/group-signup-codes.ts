/**
 * A sign-up code can end with the code of a group invitation. It then creates accounts only while that invitation is
 * usable, so revoking the group's link ends the whole link. The stored hash covers both parts, so neither can be removed.
 */
import { fieldError } from '../../../core/errors.ts';
import { decodeInviteCode } from '../../../core/ids.ts';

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
