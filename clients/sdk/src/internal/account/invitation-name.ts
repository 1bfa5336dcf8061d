import type { InvitePreview } from '../../protocol/contract.ts';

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
