/** Keeps a channel's name reserved while a service's command commits. Gateways use `commitWithName`. */
import type { NameClaim } from '../../core/commands/command.ts';
import { ParleyError } from '../../core/errors.ts';
import type { NameReservations } from '../conversations/channel-names.ts';
import { isFinalRejection, type WantedName } from '../routines/channel-operations.ts';

export async function proposeWithName<T>(
  names: NameReservations,
  wanted: WantedName,
  propose: (claim: NameClaim) => Promise<T>,
): Promise<T> {
  const reservation = await names.reserveName(wanted);
  let isSettled = true;
  try {
    return await propose(reservation);
  } catch (error) {
    isSettled = error instanceof ParleyError && isFinalRejection(error);
    throw error;
  } finally {
    if (isSettled) await names.releaseName(reservation);
  }
}
