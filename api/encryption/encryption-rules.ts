/** The end-to-end encryption checks that run before a command reaches the log, which cannot validate keys or users. */
import { ParleyError } from '../../core/errors.ts';
import { encodeId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type { SearchUsersResponse } from '../../proto/gen/parley/client/v1/users_pb.ts';
import type { Caller } from '../methods/caller.ts';
import { badField } from '../validation/field-errors.ts';
import { callIdentityAll, perform, type Routine } from '../routines/routine.ts';
import type { Sealed } from './encrypted-content.ts';
import { readConversation } from '../routines/read-conversation.ts';

/** The maximum number of users that Users.Search accepts per call. */
const USERS_AT_ONCE = 200;

/**
 * Rejects a commit with BAD_FIELD if it does not introduce a new secret. A member removed by such a commit could keep
 * reading messages. This is true no matter which client created the commit, so the check cannot be left to clients.
 */
export function* requireKeyUpdate({ ciphertext, welcome }: Sealed): Routine<void> {
  const messages = welcome.length === 0 ? [ciphertext] : [ciphertext, welcome];
  const [form, next = 'welcome'] = yield* perform({ ask: 'mls-forms', messages });
  if (form === 'other')
    throw badField(
      'body.sealed.ciphertext',
      'is neither a Welcome nor a PublicMessage with a commit that has a path',
    );
  if (next !== 'welcome') throw badField('body.sealed.welcome', 'is not a Welcome');
}

/** Returns the users who are bots, guests or services. */
export function* findNonRegularUsers(
  users: readonly Uint8Array[],
  caller: Caller,
): Routine<Plain<SearchUsersResponse>['users']> {
  const ids = users.map((user) => encodeId('usr', user));
  const requests = [];
  for (let at = 0; at < ids.length; at += USERS_AT_ONCE)
    requests.push({ query: '', ids: ids.slice(at, at + USERS_AT_ONCE), pageSize: 0 });
  const pages = yield* callIdentityAll('Users.Search', requests, caller);
  return pages.flatMap((page) => page.users ?? []).filter(({ kind }) => kind !== 'person');
}

/**
 * Rejects with KEYS_EXHAUSTED if a user does not have keys yet. Rejects with ENCRYPTION_MISMATCH if retrying later
 * would not help, which is the case for guests, services, and bots that have not uploaded keys.
 */
export function* requireKeys(users: readonly Uint8Array[], caller: Caller): Routine<void> {
  const others = yield* findNonRegularUsers(users, caller);
  const keyless = others.find(({ kind }) => kind !== 'bot');
  if (keyless !== undefined)
    throw new ParleyError(
      'ENCRYPTION_MISMATCH',
      'guests and services have no keys and cannot join an encrypted conversation',
      { userId: keyless.userId },
    );
  const ids = users.map((user) => encodeId('usr', user));
  const requests = [];
  for (let at = 0; at < ids.length; at += USERS_AT_ONCE)
    requests.push({ userIds: ids.slice(at, at + USERS_AT_ONCE) });
  const pages = yield* callIdentityAll('Keys.Get', requests, caller);
  const having = new Set(pages.flatMap(({ accounts = [] }) => accounts.map((one) => one.userId)));
  const bot = others.find(({ userId }) => !having.has(userId));
  if (bot !== undefined)
    throw new ParleyError(
      'ENCRYPTION_MISMATCH',
      'this bot has no keys and cannot join an encrypted conversation',
      { userId: bot.userId },
    );
  const lacking = ids.find((id) => !having.has(id));
  // A member without keys would prevent everyone from sending messages in the conversation.
  if (lacking !== undefined)
    throw new ParleyError('KEYS_EXHAUSTED', 'a user has no encryption keys yet', {
      userId: lacking,
    });
}

export function* isEncrypted(key: Uint8Array, caller: Caller): Routine<boolean> {
  return (yield* readConversation(key, caller)).encryption === 'mls';
}
