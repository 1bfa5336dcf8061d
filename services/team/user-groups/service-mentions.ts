/** Resolves group mentions for the server-side API and broker.v1, which send without a gateway's routine runner. */
import { invariant } from '../../../core/invariant.ts';
import type { Routine, RoutineRequest } from '../../../api/routines/routine.ts';
import { checkGroupMentions, type SendDecision } from '../../../api/messages/send-checks.ts';
import type { GroupMentionResolver } from '../../../api/runtime/service-send.ts';
import type { ConversationStore } from '../../backend/server-api/conversation-store.ts';
import type { UserGroups } from './user-groups.ts';

/** `requireOpen` throws until the database has been opened. */
export interface UserGroupSource {
  requireOpen(): { readonly userGroups: Pick<UserGroups, 'listVisible'> };
}

export function createGroupMentionResolver(
  store: ConversationStore,
  accounts: UserGroupSource,
): GroupMentionResolver {
  const execute = async (request: RoutineRequest): Promise<unknown> => {
    if (request.ask === 'identity') return listUserGroups(request, accounts);
    invariant(
      request.ask === 'query' &&
        (request.method === 'Link.Members' || request.method === 'Messages.List'),
      'group-mentions.request-supported',
    );
    return store.query(request.method, request.key, request.request);
  };
  return async (send, caller) => {
    const routine: Routine<SendDecision> = checkGroupMentions(send, caller, {});
    let step = routine.next([]);
    while (step.done !== true)
      step = await Promise.all(step.value.map(execute)).then(
        (results) => routine.next(results),
        (error: unknown) => routine.throw(error),
      );
    const { changed, error } = step.value;
    return { veto: error?.reason, changed };
  };
}

/** Performs the only identity request that a group mention needs. */
export function listUserGroups(
  { method, request, caller }: Extract<RoutineRequest, { ask: 'identity' }>,
  accounts: UserGroupSource,
): Promise<object> {
  invariant(
    method === 'UserGroups.List' && caller !== undefined,
    'group-mentions.method-supported',
  );
  return accounts.requireOpen().userGroups.listVisible({ userGroupIds: [], ...request }, caller);
}
