/** Builds the command for a message that a service sends on behalf of a user. */
import { ParleyError, toParleyError } from '../../core/errors.ts';
import type { KnownUsers } from './known-users.ts';
import type { PreparedSend } from '../messages/send.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import type { Stores } from '../store-client/stores.ts';
import type { DisabledSenders } from './disabled-senders.ts';
import {
  checkSend,
  encodeDecidedSend,
  needsContentCheck,
  type SendDecision,
} from '../messages/send-checks.ts';
import { SEND_PATHS, type TokenReach } from '../messages/send-paths.ts';
import type { Routine } from '../routines/routine.ts';

export interface PublishDependencies {
  readonly stores: Stores;
  readonly users: KnownUsers;
  readonly senders: Pick<DisabledSenders, 'isDisabled'>;
  readonly surroundings: Pick<
    GatewayContext,
    'encodeContent' | 'hashPayload' | 'newUuid' | 'features'
  >;
  /** Rejects unless all replicas of the conversation support imported messages. */
  readonly requireImportSupport: (conversation: Uint8Array) => Promise<void>;
  readonly runRoutine: <T>(routine: Routine<T>) => Promise<T>;
}

/** `cause` is the error that the command's veto stands for. */
type CommandCallback = (outcome: Uint8Array | ParleyError, cause?: ParleyError) => void;

/** Runs the lookups that a send needs. Calls back synchronously if their results are cached. */
export function buildCommand(
  send: PreparedSend,
  caller: Caller,
  deps: PublishDependencies & { readonly token: TokenReach },
  done: CommandCallback,
): void {
  const userIds = send.peer === undefined ? [caller.user] : [caller.user, send.peer];
  deps.users.unknown(userIds, (unknown) => {
    if (unknown instanceof ParleyError) return done(unknown);
    if (unknown.length > 0) return done(send.command('USER_UNKNOWN'));
    deps.senders.isDisabled(caller.user, (isDisabled) => {
      if (isDisabled instanceof ParleyError) return done(isDisabled);
      // Imported history may come from users who have since left.
      if (isDisabled && !send.isImported) return done(send.command('ACCOUNT_SUSPENDED'));
      if (!needsContentCheck(send) && !send.isImported) return done(send.command());
      buildCheckedCommand(send, caller, deps).then(
        ({ command, error }) => done(command, error),
        (error: unknown) => done(toParleyError(error)),
      );
    });
  });
}

async function buildCheckedCommand(
  send: PreparedSend,
  caller: Caller,
  { requireImportSupport, runRoutine, token }: PublishDependencies & { readonly token: TokenReach },
): Promise<SendDecision & { readonly command: Uint8Array }> {
  if (send.isImported) await requireImportSupport(send.conversation);
  const decision = await runRoutine(checkSend(send, caller, { path: SEND_PATHS.publish, token }));
  return { ...decision, command: encodeDecidedSend(send, decision) };
}
