/** Finds a group by the key that the backend of the caller's application gave it. */
import { getApplication } from '../../core/rules/application.ts';
import { ParleyError } from '../../core/errors.ts';
import { KEY_LENGTH_MAX } from '../../core/rules/field-limits.ts';
import { encodeId } from '../../core/ids.ts';
import { deriveKeyedGroup } from '../../core/rules/system-user.ts';
import type { Caller } from '../methods/caller.ts';
import { badField } from '../validation/field-errors.ts';
import { rawQuery, type Routine } from '../routines/routine.ts';
import { UNREADABLE } from '../routines/read-message.ts';

export const KEY_PREFIX = 'key:';

/** Keys are easy to guess, so only a current member can tell that the group exists. */
export function* getConversationByKey(address: string, caller: Caller): Routine<Uint8Array> {
  const text = address.slice(KEY_PREFIX.length);
  if (text === '' || text.length > 2 * KEY_LENGTH_MAX || Array.from(text).length > KEY_LENGTH_MAX)
    throw badField('conversationId', `must have a key of 1 to ${KEY_LENGTH_MAX} characters`);
  const key = deriveKeyedGroup(text, getApplication(caller.user));
  try {
    const request = { conversationId: encodeId('cnv', key) };
    return yield* rawQuery({ method: 'Conversations.Get', key, caller, request });
  } catch (error) {
    if (!(error instanceof ParleyError && UNREADABLE.has(error.reason))) throw error;
    throw new ParleyError(
      'CONVERSATION_UNKNOWN',
      'you are not in a conversation with this key: your backend must create it and add you',
    );
  }
}
