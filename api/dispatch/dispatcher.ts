/** Turns a call of a unary client method into a routine, for every transport. */
import { BOT_HANDLERS } from '../bots/bot-calls.ts';
import { CHANNEL_HANDLERS } from '../conversations/channel-calls.ts';
import { CONVERSATION_HANDLERS } from '../conversations/conversation-calls.ts';
import { GROUP_DM_HANDLERS } from '../conversations/group-dm-calls.ts';
import { authorizeCall } from '../roles/authorize.ts';
import {
  isHandledBy,
  METHOD_RULES,
  type MethodsWith,
  type RoutineMethod,
} from '../methods/method-table.ts';
import { MEMBER_SEARCH_HANDLERS } from '../conversations/member-search.ts';
import { searchUsers } from '../roles/guests.ts';
import { HOOK_HANDLERS } from '../bots/hook-calls.ts';
import { createGuest, INVITE_HANDLERS, previewInvite } from '../conversations/invite-calls.ts';
import { claimKeys } from '../encryption/key-calls.ts';
import { listConversations, type ListRequest } from '../sync/listing.ts';
import { MEDIA_HANDLERS } from '../media/media-calls.ts';
import type { MethodName, RequestOf } from '../methods/method-names.ts';
import { assertFeatureEnabled } from '../methods/features.ts';
import { PRESENCE_HANDLERS } from '../presence/presence-calls.ts';
import { checkVisibleFields } from '../messages/send-hook-calls.ts';
import { getVisibleFields } from '../messages/visible-fields.ts';
import { createReport } from '../messages/report-calls.ts';
import { callIdentity, waitForSpace, type Routine } from '../routines/routine.ts';
import { resolveDirect } from '../methods/address.ts';
import type { Caller } from '../methods/caller.ts';
import type { Response, GatewayContext } from '../methods/contract.ts';
import type { SyncPosition } from '../sync/sync-token.ts';
import { THREAD_HANDLERS } from '../messages/thread-calls.ts';
import { toReply, type Handlers, type Reply } from '../routines/handler.ts';
import { MESSAGE_HANDLERS } from '../messages/message-calls.ts';
import { TYPING_HANDLERS } from '../messages/typing-calls.ts';
import { forwardRead } from '../conversations/forward-read.ts';
import { invariant } from '../../core/invariant.ts';
import { applyPolicy, needsPolicy } from '../policy/call-policy.ts';
import { listGrants } from '../policy/grants.ts';

export interface CallOutcome {
  readonly response: Response;
  /** True if this is a replay of a write that was already performed. */
  readonly replayed: boolean;
  /**
   * The sync position that the device will be at once it has stored the response. Only set on the last page of
   * ListConversations.
   */
  readonly position?: SyncPosition;
}

type PublicMethod = RoutineMethod & MethodsWith<{ callers: 'all' }>;
type UserMethod = Exclude<RoutineMethod, PublicMethod>;

const PUBLIC_HANDLERS: {
  readonly [M in PublicMethod]: (
    request: RequestOf<M>,
    context: GatewayContext,
  ) => Routine<Reply<M>>;
} = {
  'Auth.CreateGuest': createGuest,
  'Conversations.GetInvite': previewInvite,
};

const HANDLERS: Handlers<UserMethod> = {
  ...BOT_HANDLERS,
  ...CHANNEL_HANDLERS,
  ...CONVERSATION_HANDLERS,
  ...GROUP_DM_HANDLERS,
  ...HOOK_HANDLERS,
  ...INVITE_HANDLERS,
  ...MEDIA_HANDLERS,
  ...MEMBER_SEARCH_HANDLERS,
  ...MESSAGE_HANDLERS,
  ...TYPING_HANDLERS,
  ...PRESENCE_HANDLERS,
  ...THREAD_HANDLERS,
  'Keys.Claim': claimKeys,
  'Reports.Create': createReport,
  'Sync.ListConversations': handleList,
  'Users.GetPermissions': (_request, caller, context) => toReply(listGrants(caller, context)),
  'Users.Search': searchUsers,
};

/** Authorizes a call and returns its routine. `decoded` must have been decoded with the method's codec. */
export function dispatch(
  method: MethodName,
  decoded: unknown,
  caller: Caller | undefined,
  context: GatewayContext,
): Routine<CallOutcome> {
  authorizeCall(method, caller, context);
  // The method is known only at run time, so this is where its request gets the type that its handler declares.
  const request = decoded as never;
  assertFeatureEnabled(method, request, context);
  const { callers, paged } = METHOD_RULES[method];
  const user = callers === 'all' ? undefined : caller;
  const routine =
    user !== undefined && needsPolicy(method, user, context)
      ? runWithPolicy(method, request, user, context)
      : startHandler(method, request, user, context);
  return paged ? holdPage(routine) : routine;
}

function* runWithPolicy(
  method: MethodName,
  request: never,
  caller: Caller,
  context: GatewayContext,
): Routine<CallOutcome> {
  const permitted = yield* applyPolicy(method, request, caller, context);
  if (permitted === undefined) return { response: {}, replayed: false };
  return yield* startHandler(method, permitted as never, caller, context);
}

function startHandler(
  method: MethodName,
  request: never,
  caller: Caller | undefined,
  context: GatewayContext,
): Routine<CallOutcome> {
  const visible = getVisibleFields(method, request);
  const run = (): Routine<CallOutcome> => runHandler(method, request, caller, context);
  return visible && caller ? runAfter(checkVisibleFields(visible, caller, context), run) : run();
}

function* runAfter(check: Routine<void>, run: () => Routine<CallOutcome>): Routine<CallOutcome> {
  yield* check;
  return yield* run();
}

function runHandler(
  method: MethodName,
  request: never,
  caller: Caller | undefined,
  context: GatewayContext,
): Routine<CallOutcome> {
  if (isHandledBy(method, 'identity')) return toReply(callIdentity(method, request, caller));
  if (isHandledBy(method, 'workspace')) {
    // A scheduled message can create a DM, which requires the other user's ID.
    const resolved = method === 'Schedule.Create' ? request : resolveDirect(request, caller);
    return toReply(callIdentity(method, resolved, caller));
  }
  if (hasPublicHandler(method)) return PUBLIC_HANDLERS[method](request, context);
  invariant(caller !== undefined, 'gateway.caller-known');
  if (isHandledBy(method, 'store')) return toReply(forwardRead(method, request, caller, context));
  return HANDLERS[method](request, caller, context);
}

function hasPublicHandler(method: MethodName): method is PublicMethod {
  return method in PUBLIC_HANDLERS;
}

function* holdPage(routine: Routine<CallOutcome>): Routine<CallOutcome> {
  const outcome = yield* routine;
  yield* waitForSpace();
  return outcome;
}

function* handleList(
  request: ListRequest,
  caller: Caller,
  context: GatewayContext,
): Routine<Reply<'Sync.ListConversations'> & Pick<CallOutcome, 'position'>> {
  const { response, position } = yield* listConversations(request, caller, context);
  return position === undefined
    ? { response, replayed: false }
    : { response, replayed: false, position };
}
