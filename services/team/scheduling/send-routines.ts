/** Runs the gateways' send checks on the main thread, so that a scheduled message follows the same rules as any other. */
import { ParleyError } from '../../../core/errors.ts';
import { invariant } from '../../../core/invariant.ts';
import type {
  ModeratedMessage,
  Routine,
  RoutineRequest,
  Verdict,
} from '../../../api/routines/routine.ts';
import { getQuery } from '../../../api/codecs/methods.ts';
import type { Stores } from '../../../api/store-client/stores.ts';
import type { MediaService } from '../../media/contract.ts';
import type { PolicyContext } from '../../../api/roles/confinement.ts';
import type { IdentityService } from '../../accounts/identity/contract.ts';
import { parseUserId } from '../../accounts/identity/new-ids.ts';
import { encodeId, parseId } from '../../../core/ids.ts';
import { listUserGroups, type UserGroupSource } from '../user-groups/service-mentions.ts';
import type { SpamLedger } from '../../../api/validation/spam-limits.ts';

export interface RoutineDependencies extends PolicyContext {
  readonly accounts: UserGroupSource;
  readonly identity: Pick<IdentityService, 'findAppRoles' | 'findAppUsers' | 'findUnknownUsers'>;
  readonly stores: Pick<Stores, 'command' | 'query'>;
  readonly ledger: SpamLedger;
  readonly files: MediaService;
  readonly sendHook: { moderate(message: ModeratedMessage): Promise<Verdict> };
}

export async function runRoutine<T>(routine: Routine<T>, deps: RoutineDependencies): Promise<T> {
  let step = routine.next([]);
  while (step.done !== true)
    step = await Promise.all(step.value.map((request) => executeRequest(request, deps))).then(
      (results) => routine.next(results),
      (error: unknown) => routine.throw(error),
    );
  return step.value;
}

async function executeRequest(
  request: RoutineRequest,
  { accounts, identity, stores, files, sendHook, ledger }: RoutineDependencies,
): Promise<unknown> {
  if (request.ask === 'moderate') return sendHook.moderate(request.message);
  if (request.ask === 'outreach') return ledger.countOutreach(request.userId, request.outreach);
  if (request.ask === 'identity') return listUserGroups(request, accounts);
  if (request.ask === 'app-role') {
    const userId = parseUserId(encodeId('usr', request.user), 'userId');
    return (await identity.findAppRoles([userId]))[0]?.role;
  }
  if (request.ask === 'unknown-users' || request.ask === 'app-users') {
    const ids = request.users.map((user) => parseUserId(encodeId('usr', user), 'userId'));
    const found =
      request.ask === 'app-users' ? identity.findAppUsers(ids) : identity.findUnknownUsers(ids);
    return (await found).map((id) => parseId('usr', id, 'userId'));
  }
  if (request.ask === 'command')
    return new Promise((resolve, reject) =>
      stores.command(request.bytes, (outcome) =>
        outcome instanceof ParleyError ? reject(outcome) : resolve(outcome),
      ),
    );
  if (request.ask === 'media') {
    const method: unknown = Reflect.get(files, request.call);
    invariant(typeof method === 'function', 'schedule.media-call-known');
    return Reflect.apply(method, files, request.args);
  }
  invariant(request.ask === 'query', 'schedule.request-supported', { request: request.ask });
  const { number, input, output } = getQuery(request.method);
  const { user, device } = request.caller;
  const bytes = await new Promise<Uint8Array>((resolve, reject) =>
    stores.query(
      { number, key: request.key, user, device },
      input.encode(request.request),
      (outcome) => (outcome instanceof ParleyError ? reject(outcome) : resolve(outcome.bytes)),
    ),
  );
  return output.decodeResponse(bytes);
}
