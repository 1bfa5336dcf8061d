/** Resolves the users that a request names, and adds them to the call's audit entry. */
import { ParleyError } from '../../../core/errors.ts';
import { parseId, type UserId } from '../../../core/ids.ts';
import { invariant } from '../../../core/invariant.ts';
import { splitIntoChunks } from '../../../core/collections/chunks.ts';
import type { ResolvedUser, ServerCallContext } from './contract.ts';
import { PARLEY_PREFIX } from './request-rules.ts';
import type { UserDirectory } from './user-directory.ts';

export interface TargetUser extends ResolvedUser {
  readonly raw: Uint8Array;
}

/** Throws the reference's own error, such as USER_UNKNOWN. */
export type UserLookup = (reference: string) => TargetUser;

const USERS_AT_ONCE = 1000;

export function formatConversation({
  key,
  conversationId,
}: Record<'key' | 'conversationId', string>): string {
  return key === '' ? PARLEY_PREFIX + conversationId : key;
}

/** Loads all users of a request at once, so that a batch does not query the database for each item. */
export async function loadUsers(
  users: Pick<UserDirectory, 'resolve'>,
  references: readonly string[],
  call: ServerCallContext,
): Promise<UserLookup> {
  const loaded = new Map<string, ResolvedUser | ParleyError | undefined>();
  for (const chunk of splitIntoChunks([...new Set(references)], USERS_AT_ONCE)) {
    const results = await users.resolve(chunk, call.application);
    for (const [i, reference] of chunk.entries()) loaded.set(reference, results[i]);
  }
  return (reference) => {
    const user = loaded.get(reference);
    invariant(user !== undefined, 'server-api.user-loaded');
    if (user instanceof ParleyError) throw user;
    call.addTarget(user.userId);
    return { ...user, raw: parseId('usr', user.userId, 'user') };
  };
}

export async function loadUser(
  users: UserDirectory,
  reference: string,
  call: ServerCallContext,
): Promise<TargetUser> {
  return (await loadUsers(users, [reference], call))(reference);
}

export function requireAccount(user: TargetUser, field: string): TargetUser {
  if (!user.isGuest) return user;
  const message = `${field} is a guest, who is limited to the group and role of their invitation: create a user instead`;
  throw new ParleyError('BAD_FIELD', message, { field });
}

/** Maps user IDs that the broker returned to references. */
export async function formatUsers(
  users: UserDirectory,
  userIds: readonly string[],
  call: Pick<ServerCallContext, 'application'>,
): Promise<Record<string, string>> {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the broker returns only valid IDs
  const distinct = [...new Set(userIds)].filter((id) => id !== '') as UserId[];
  const references = await users.format(distinct, call.application);
  return Object.fromEntries(distinct.map((id, i) => [id, references[i] ?? '']));
}
