/**
 * Keys for end-to-end encryption, which people with an account and bots that read have. What is asked of them the identity
 * service answers; here is counted how many packages of others somebody takes, because each is good for one conversation.
 */
import type { Plain } from '../../proto/codec.ts';
import type { ClaimKeysRequest } from '../../proto/gen/parley/client/v1/keys_pb.ts';
import { parseUsers } from './acquaintance.ts';
import type { Caller } from './caller.ts';
import type { MethodName } from './method-names.ts';
import { waitForSpace, type Routine } from './routine.ts';

type KeyMethod = Extract<MethodName, `Keys.${string}`>;

interface Answered {
  readonly response: object;
  readonly replayed: false;
}

export function isOfKeys(method: MethodName): method is KeyMethod {
  return method.startsWith('Keys.');
}

/** The request was read by the method's own type. */
export function* keyCall(method: KeyMethod, request: object, caller: Caller): Routine<Answered> {
  if (method === 'Keys.Claim') {
    const { userIds } = request as Plain<ClaimKeysRequest>;
    yield [{ ask: 'claim', count: parseUsers(userIds, 'userIds').length, caller }];
  }
  const [response] = yield [{ ask: 'identity', method, caller, request }];
  if (method === 'Keys.GetVault') yield* waitForSpace();
  return { response: response as object, replayed: false };
}
