/** Promise-based unary calls, shared by all protocols in which a request has a single response. */
import { ParleyError } from '../../core/errors.ts';
import type { Caller, CallerContext } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { dispatch, type CallOutcome } from '../dispatch/dispatcher.ts';
import type { MethodName } from '../methods/method-names.ts';
import { isTokenRenewal } from '../methods/method-table.ts';
import type { Routine } from '../routines/routine.ts';
import { renewalsBusyError } from './connect-queue.ts';
import type { RoutineRunner } from './routine-runner.ts';

export class UnaryCalls {
  readonly #runner: RoutineRunner;
  readonly #context: GatewayContext;

  constructor(runner: RoutineRunner, context: GatewayContext) {
    this.#runner = runner;
    this.#context = context;
  }

  /** `request` must have been decoded with the method's codec. Can reject with any of the method's errors. */
  async run(method: MethodName, request: object, context: CallerContext): Promise<CallOutcome> {
    const routine = dispatch(method, request, context.caller, this.#context);
    return isTokenRenewal(method)
      ? this.#queueRenewal(routine, context)
      : this.runRoutine(routine, context);
  }

  /** After an outage, all clients renew at once. They must not take every slot of the runner. */
  #queueRenewal<T>(routine: Routine<T>, context: CallerContext): Promise<T> {
    return new Promise((resolve, reject) => {
      let isBusy = false;
      const { signal } = context;
      const cancel = (): void => reject(new ParleyError('CANCELED', 'the client has disconnected'));
      if (signal?.aborted === true) return cancel();
      signal?.addEventListener('abort', cancel);
      this.#runner.renewals.add({
        isPatient: false,
        isOver: () => !isBusy && signal?.aborted === true,
        isBusy: () => isBusy,
        start: () => {
          signal?.removeEventListener('abort', cancel);
          isBusy = true;
          this.runRoutine(routine, context)
            .finally(() => (isBusy = false))
            .then(resolve, reject);
        },
        reject: (retryAfterMs) => reject(renewalsBusyError(retryAfterMs)),
      });
    });
  }

  runRoutine<T>(routine: Routine<T>, context: CallerContext): Promise<T> {
    const { caller, address, isLocal, serviceToken, signal, isRead } = context;
    return new Promise((resolve, reject) => {
      this.#runner.run(
        routine,
        (outcome) => {
          if (outcome instanceof ParleyError) reject(outcome);
          // The runner passes the routine's result through unchanged.
          else resolve(outcome as T);
        },
        { address, isLocal, caller: caller?.userId ?? '', serviceToken, signal, isRead },
      );
    });
  }
}

/** Throws TOKEN_INVALID if there is no caller. */
export function requireCaller({ caller }: CallerContext): Caller {
  if (caller === undefined) throw new ParleyError('TOKEN_INVALID', 'an access token is required');
  return caller;
}
