import type { InvitePreview } from '../../protocol/contract.ts';
import { toGroupCode } from '../../protocol/invitation-url.ts';

/**
 * The server does not know an encrypted group's name, so a family's newcomer sees the workspace's name. A user who has
 * encrypted chats does not, because the invitation is probably to a further group. Returns '' if there is no name.
 */
export function getInvitationName(
  { name, encrypted }: InvitePreview,
  workspace: { readonly name?: string | undefined; readonly isTeam?: boolean } = {},
  hasEncryptedChats = false,
): string {
  return name || (encrypted && !workspace.isTeam && !hasEncryptedChats && workspace.name) || '';
}

/** A group's code starts with the group's ID. Returns '' for a malformed code. */
export function getInvitedGroupId(invitation: string): string {
  const code = toGroupCode(invitation).toLowerCase();
  return /^[0-7][\da-hjkmnp-tv-z]{38}$/.test(code) ? `cnv_${code.slice(0, 26)}` : '';
}
