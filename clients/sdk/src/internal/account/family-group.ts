/** The encrypted first chat of a workspace for friends and family, and the links that lead new users into a group. */
import type { Client } from '../../client-interface.ts';
import type { Conversation } from '../../conversation-interface.ts';
import type { NewGroup } from '../../encrypted-interface.ts';
import { groupConversationId } from '../../protocol/ids.ts';
import { useClient, useInfo, useMe } from '../../react.ts';

/**
 * A group's ID derives from its creator and the request ID. With a fixed request ID, a repeated setup creates no second
 * group, and each of the founder's devices finds the group without asking the server.
 */
const REQUEST_ID = '3f0c9a52-7be1-4d68-9a14-c5e2806fd7b3';

/** Requires an unlocked device whose encryption code has loaded. */
export function createFamilyGroup(client: Client, name: string): Conversation | undefined {
  const group: NewGroup = { name, members: [], requestId: REQUEST_ID };
  return client.encrypted?.createGroup(group);
}

/** Returns the group that this user created during setup, while the user can invite people to it. */
export function useFamilyGroup(): Conversation | undefined {
  const group = useClient().conversation(groupConversationId(useMe().userId, REQUEST_ID));
  const { kind, role, onServer, canAdd, closed } = useInfo(group);
  return kind === 'group' && role && onServer && canAdd && !closed ? group : undefined;
}

/**
 * Creates a group invitation, and calls `createSignup` to make sign-up codes depend on it. A `ttlMs` of 0 never expires.
 * If that call fails, the group invitation is revoked, because a group has room for only 50.
 */
export async function withGroupInvite<T>(
  { invites }: Conversation,
  { uses, ttlMs }: { readonly uses: number; readonly ttlMs: number },
  createSignup: (groupCode: string) => Promise<T>,
): Promise<T> {
  const invitation = await invites.create({
    usesMax: uses,
    accountsOnly: true,
    ...(ttlMs > 0 && { expires: new Date(Date.now() + ttlMs) }),
  });
  try {
    return await createSignup(invitation.code);
  } catch (error) {
    invites.revoke(invitation.inviteId).catch(() => undefined);
    throw error;
  }
}
