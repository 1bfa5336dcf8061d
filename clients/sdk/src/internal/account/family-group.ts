/** The encrypted first chat of a workspace for friends and family, and the links that lead new users into a group. */
import type { Client } from '../../client-interface.ts';
import type { Conversation, Invitation, Invites } from '../../conversation-interface.ts';
import type { NewGroup } from '../../encrypted-interface.ts';
import { FAMILY_REQUEST_ID, getFamilyGroupId } from '../../protocol/ids.ts';
import { useClient, useInfo, useMe } from '../../react.ts';

/** Requires an unlocked device whose encryption code has loaded. */
export function createFamilyGroup(client: Client, name: string): Conversation | undefined {
  const group: NewGroup = { name, members: [], requestId: FAMILY_REQUEST_ID };
  return client.encrypted?.createGroup(group);
}

/** Returns the group that this user created during setup, while the user can invite people to it. */
export function useFamilyGroup(): Conversation | undefined {
  const group = useClient().conversation(getFamilyGroupId(useMe().userId));
  const { kind, role, onServer, canAdd, closed } = useInfo(group);
  return kind === 'group' && role && onServer && canAdd && !closed ? group : undefined;
}

/**
 * Creates a group invitation, and calls `createSignup` to make sign-up codes depend on it. A `ttlMs` of 0 never expires.
 * If that call fails or `isUsed` returns false, the group invitation is revoked, because a group has room for only 50.
 */
export async function withGroupInvite<T>(
  { invites }: Conversation,
  { uses, ttlMs }: { readonly uses: number; readonly ttlMs: number },
  createSignup: (groupCode: string) => Promise<T>,
  isUsed: (result: T) => boolean = () => true,
): Promise<T> {
  const invitation = await invites.create({
    usesMax: uses,
    accountsOnly: true,
    ...(ttlMs > 0 && { expires: new Date(Date.now() + ttlMs) }),
  });
  const revoke = (): void => void invites.revoke(invitation.inviteId).catch(() => undefined);
  try {
    const result = await createSignup(invitation.code);
    if (!isUsed(result)) revoke();
    return result;
  } catch (error) {
    revoke();
    throw error;
  }
}

/**
 * Omits the invitations whose sign-up link was revoked, and revokes them to free their slots. One that admitted guests
 * stays, because revoking it would remove them.
 */
export async function listUsableInvites(invites: Invites): Promise<readonly Invitation[]> {
  const all = await invites.list();
  const ended = all.filter(({ signupLink, guestCount }) => signupLink === 'revoked' && !guestCount);
  for (const { inviteId } of ended) invites.revoke(inviteId).catch(() => undefined);
  return all.filter((invitation) => !ended.includes(invitation));
}

interface MailOutcome {
  readonly email: string;
  readonly trouble?: string;
}

interface GroupMailOptions {
  readonly ttlMs: number;
  /** Calls `MailInvites` with `allowPartial`, which parses the entries and invites only the first address. */
  readonly mail: (
    emails: readonly string[],
    groupCode: string,
  ) => Promise<{
    readonly invites: readonly MailOutcome[];
    readonly remaining?: readonly string[];
  }>;
  readonly describeError: (error: unknown) => string;
}

/**
 * Gives each address its own group invitation, so that revoking one does not affect the others. Rejects only if the first
 * call fails. A later failure becomes the outcome of the remaining addresses.
 */
export async function mailGroupInvites(
  group: Conversation,
  entries: readonly string[],
  { ttlMs, mail, describeError }: GroupMailOptions,
): Promise<readonly MailOutcome[]> {
  const outcomes: MailOutcome[] = [];
  for (let emails = entries; emails.length > 0;)
    try {
      const { invites, remaining = [] } = await withGroupInvite(
        group,
        { uses: 1, ttlMs },
        (groupCode) => mail(emails, groupCode),
        (response) => response.invites.some(({ trouble }) => !trouble),
      );
      outcomes.push(...invites);
      emails = remaining;
    } catch (error) {
      if (outcomes.length === 0) throw error;
      return [...outcomes, ...emails.map((email) => ({ email, trouble: describeError(error) }))];
    }
  return outcomes;
}
