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
  for (let emails = entries; emails.length > 0; )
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
