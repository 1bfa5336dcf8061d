/** Extracts the code from an invitation link. A bare code is returned as is. */
export function parseInviteCode(invitation: string): string {
  return /\/join\/([^/?#]+)/.exec(invitation)?.[1] ?? invitation.trim();
}
