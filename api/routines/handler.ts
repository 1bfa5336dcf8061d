/** The types of the routines that implement the client API's methods. */
import type { Sparse } from '../../proto/codec.ts';
import type { MethodName, RequestOf, ResponseOf } from '../methods/method-names.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import type { Routine } from './routine.ts';
import type { RoutineMethod } from '../methods/method-table.ts';

export interface Reply<M extends MethodName> {
  readonly response: Sparse<ResponseOf<M>>;
  /** True if the change had already been made, so nothing was appended. */
  readonly replayed: boolean;
}

/** A handler for a method that the table routes elsewhere would never run, so it does not compile. */
export type Handlers<Methods extends RoutineMethod = RoutineMethod> = {
  readonly [M in Methods]: (
    request: RequestOf<M>,
    caller: Caller,
    context: GatewayContext,
  ) => Routine<Reply<M>>;
};

/** Turns a routine that returns a response into one that returns a reply, for methods that never replay a write. */
export function* toReply<T>(routine: Routine<T>): Routine<{ response: T; replayed: false }> {
  return { response: yield* routine, replayed: false };
}
