/** The one check for a user's send, whether immediate or scheduled: the application's policy, the content rules and the spam limits. */
import { ParleyError } from '../../core/errors.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import type { Routine } from '../routines/routine.ts';
import {
  checkSend,
  needsContentCheck,
  toVeto,
  type SendDecision,
} from '../messages/send-checks.ts';
import type { PreparedSend } from '../messages/send.ts';
import type { PolicyContext } from '../roles/confinement.ts';
import { canReachPeer, isExistingDirect, isRestrictedPeer } from '../policy/direct-access.ts';
import { requirePermission } from '../policy/grants.ts';
import { applySendLimits, needsSendLimits } from './send-limits.ts';
import { SEND_PATHS } from './send-paths.ts';
import { isUserTraffic } from '../roles/bots.ts';
import { authorizeFeatures, needsFeatureCheck } from './send-features.ts';
import { isModerated } from './send-hook-calls.ts';
import type { SpamContext } from '../spam/outreach.ts';

export type SendPolicyContext = SpamContext & Pick<GatewayContext, 'hasSendHook' | 'wallMs'>;

const DENIALS: ReadonlySet<string> = new Set([
  'MESSAGE_REFUSED',
  'ROLE_REQUIRED',
  'NOT_A_MEMBER',
  'MESSAGE_UNKNOWN',
  'CONVERSATION_UNKNOWN',
]);

/** If false, a path that has looked up the peer can skip `authorizeSend`. Every rule there needs its condition here. */
export function needsAuthorization(
  send: PreparedSend,
  caller: Caller,
  context: SendPolicyContext,
): boolean {
  return (
    needsContentCheck(send) ||
    needsFeatureCheck(send, caller, context) ||
    isRestrictedPeer(send.peer, caller, context) ||
    needsSendLimits(send, caller, context) ||
    isModerated(caller, context)
  );
}

/** Checks the policy before `checkSend`, so that a denied message retains no files and never reaches the send hook. */
export function* authorizeSend(
  send: PreparedSend,
  caller: Caller,
  context: SendPolicyContext,
): Routine<SendDecision> {
  const { peer } = send;
  try {
    const isNew =
      isRestrictedPeer(peer, caller, context) && !(yield* isExistingDirect(send, caller, context));
    if (isNew) {
      yield* requirePermission('start_dms', 'direct', caller, context);
      if (send.content?.sealed !== undefined)
        yield* requirePermission('encrypt', 'direct', caller, context);
      if (!(yield* canReachPeer(peer, caller, context))) return { veto: 'USER_UNKNOWN' };
    }
    if (send.mediaIds.length > 0) yield* authorizeFiles(send, caller, context, isNew);
    yield* authorizeFeatures(send, caller, context, isNew);
  } catch (error) {
    return toDenial(error);
  }
  const decision = yield* checkSend(send, caller, {
    path: isUserTraffic(caller) ? SEND_PATHS.client : SEND_PATHS.bot,
    hasSendHook: (sender, kind) => context.hasSendHook(sender, kind),
  });
  if (decision.veto !== undefined) return decision;
  try {
    const changed = yield* applySendLimits(send, caller, context, decision.changed);
    if (changed === undefined) return decision;
    return {
      ...decision,
      changed,
      isTextKept: decision.isTextKept ?? decision.changed === undefined,
    };
  } catch (error) {
    return toDenial(error);
  }
}

function toDenial(error: unknown): SendDecision {
  if (error instanceof ParleyError && DENIALS.has(error.reason)) return toVeto(error);
  throw error;
}

function* authorizeFiles(
  send: PreparedSend,
  caller: Caller,
  context: PolicyContext,
  isNewDirect: boolean,
): Routine<void> {
  const message = send.content?.message ?? send.content?.edit?.message;
  const isPreview = message?.card !== undefined && message.attachments.length === 0;
  const permission = isPreview ? 'preview_links' : 'upload';
  yield* requirePermission(permission, isNewDirect ? 'direct' : send, caller, context);
}
