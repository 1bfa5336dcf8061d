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

export interface UserCheck {
  readonly veto?: 'USER_UNKNOWN' | 'ACCOUNT_SUSPENDED';
}

export interface PublishDependencies {
  readonly stores: Stores;
  readonly users: KnownUsers;
  readonly senders: Pick<DisabledSenders, 'isDisabled' | 'isCached'>;
  /** Runs a lookup, and falls back on preloaded users if the database is unavailable. */
  readonly withPreloaded?: (
    users: readonly Uint8Array[],
    lookUp: () => Promise<UserCheck>,
  ) => Promise<UserCheck>;
  readonly surroundings: Pick<
    GatewayContext,
    'encodeContent' | 'hashPayload' | 'newUuid' | 'features'
  >;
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
  const onChecked = (check: UserCheck | ParleyError): void => {
    if (check instanceof ParleyError) return done(check);
    // Imported history may come from users who have since left.
    if (check.veto === 'USER_UNKNOWN' || (check.veto !== undefined && !send.isImported))
      return done(send.command(check.veto));
    if (!needsContentCheck(send) && !send.isImported) return done(send.command());
    buildCheckedCommand(send, caller, deps).then(
      ({ command, error }) => done(command, error),
      (error: unknown) => done(toParleyError(error)),
    );
  };
  const { users, senders, withPreloaded } = deps;
  if (!withPreloaded || (senders.isCached(caller.user) && userIds.every((id) => users.has(id))))
    return checkUsers(userIds, caller, deps, onChecked);
  const lookUp = (): Promise<UserCheck> =>
    new Promise((resolve, reject) => {
      checkUsers(userIds, caller, deps, (check) =>
        check instanceof ParleyError ? reject(check) : resolve(check),
      );
    });
  withPreloaded(userIds, lookUp).then(onChecked, (error: unknown) => done(toParleyError(error)));
}

function checkUsers(
  userIds: readonly Uint8Array[],
  caller: Caller,
  { users, senders }: PublishDependencies,
  done: (check: UserCheck | ParleyError) => void,
): void {
  users.unknown(userIds, (unknown) => {
    if (unknown instanceof ParleyError) return done(unknown);
    if (unknown.length > 0) return done({ veto: 'USER_UNKNOWN' });
    senders.isDisabled(caller.user, (isDisabled) => {
      if (isDisabled instanceof ParleyError) return done(isDisabled);
      done(isDisabled ? { veto: 'ACCOUNT_SUSPENDED' } : {});
    });
  });
}

async function buildCheckedCommand(
  send: PreparedSend,
  caller: Caller,
  { runRoutine, token }: PublishDependencies & { readonly token: TokenReach },
): Promise<SendDecision & { readonly command: Uint8Array }> {
  const decision = await runRoutine(checkSend(send, caller, { path: SEND_PATHS.publish, token }));
  return { ...decision, command: encodeDecidedSend(send, decision) };
}
