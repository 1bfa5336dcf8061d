/**
 * An emailed sign-up code ends with a digest of its address, so using the code verifies that address. Anyone can compute
 * a digest, so the proof holds only if the sign-up consumes the stored code.
 */
import { hash } from 'node:crypto';
import type { SignUpRequest } from '../contract.ts';

const DIGEST_CHARS = 22;

export function bindCodeToEmail(code: string, email: string): string {
  return code + hash('sha256', `${code} ${email}`, 'base64url').slice(0, DIGEST_CHARS);
}

/** Returns the request's address if its code is bound to that address. */
export function findInvitedEmail({
  inviteCode = '',
  email = '',
}: SignUpRequest): string | undefined {
  return bindCodeToEmail(inviteCode.slice(0, -DIGEST_CHARS), email) === inviteCode
    ? email
    : undefined;
}
