/** Keeps a channel's name reserved from the check until the commit. */
import type { NameClaim } from '../../core/commands/command.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Commit } from '../methods/caller.ts';
import { callChannels, runCommand, type Routine } from '../routines/routine.ts';
import {
  EMPTY_CLAIM,
  isFinalRejection,
  type ChannelOperations,
} from '../routines/channel-operations.ts';

export type NameReservations = Pick<ChannelOperations, 'reserveName' | 'releaseName'>;

/** `name` is the name that the command adds to the directory, if any. `onReserved` runs once that name is known to be free. */
export function* commitWithName(
  conversationId: string,
  name: string | undefined,
  encode: (claim: NameClaim) => Uint8Array,
  onReserved?: () => Routine<void>,
): Routine<Commit> {
  if (name === undefined) return yield* runCommand(encode(EMPTY_CLAIM));
  const reservation = yield* callChannels('reserveName', { conversationId, name });
  let isSettled = true;
  try {
    if (onReserved !== undefined) yield* onReserved();
    return yield* runCommand(encode(reservation));
  } catch (error) {
    isSettled = error instanceof ParleyError && isFinalRejection(error);
    throw error;
  } finally {
    if (isSettled) yield* callChannels('releaseName', reservation);
  }
}
