/** Close codes of connections, derived from the table of reasons. */
import { getReasonRule, type Reason } from '../../core/errors.ts';

/** A connection that closed normally (`bye`). */
export const CLOSE_NORMAL = 1000;

/** Returns the close code for this reason. Reasons that should never close a connection use the code of INVARIANT. */
export function getCloseCode(reason: Reason): number {
  const { close } = getReasonRule(reason);
  return close === 0 ? getReasonRule('INVARIANT').close : close;
}
