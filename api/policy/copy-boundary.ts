/** Staff can be members in several applications, but cannot carry a message or another user's file between them. */
import { BUILT_IN, getApplication, type ApplicationId } from '../../core/rules/application.ts';
import { sameBytes } from '../../core/bytes.ts';
import { NO_ID } from '../../core/commands/command.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Caller } from '../methods/caller.ts';
import { query, type Routine } from '../routines/routine.ts';
import { UNREADABLE } from '../routines/read-message.ts';
import { readConversation } from '../routines/read-conversation.ts';

/** The caller must be able to read `source`. */
export function* canCopyBetween(
  source: Uint8Array,
  target: Uint8Array,
  caller: Caller,
): Routine<boolean> {
  if (getApplication(caller.user) !== BUILT_IN || sameBytes(source, target)) return true;
  return (yield* findApplication(source, caller)) === (yield* findApplication(target, caller));
}

function* findApplication(key: Uint8Array, caller: Caller): Routine<ApplicationId> {
  try {
    const { application } = yield* query({
      method: 'Link.Details',
      key,
      caller: { ...caller, user: NO_ID, device: NO_ID },
      request: { conversation: key },
    });
    // A non-member must get the same result as for a conversation that does not exist.
    if (application !== BUILT_IN) yield* readConversation(key, caller);
    return application;
  } catch (error) {
    if (error instanceof ParleyError && UNREADABLE.has(error.reason)) return BUILT_IN;
    throw error;
  }
}
