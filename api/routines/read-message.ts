/** Reads a single message with the caller's permissions. */
import { ParleyError, type Reason } from '../../core/errors.ts';
import { encodeId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type { ListMessagesResponse } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import type { Caller } from '../methods/caller.ts';
import { query, type Routine } from './routine.ts';

/** Returns undefined if the message does not exist or the caller is not allowed to read it. */
export function* readMessageAt(
  key: Uint8Array,
  sequence: number,
  caller: Caller,
): Routine<Plain<ListMessagesResponse>['messages'][number] | undefined> {
  const request = { conversationId: encodeId('cnv', key), sequence };
  try {
    const page = yield* query({
      method: 'Messages.List',
      key,
      caller,
      request,
    });
    return page.messages[0];
  } catch (error) {
    if (error instanceof ParleyError && UNREADABLE.has(error.reason)) return undefined;
    throw error;
  }
}

export const UNREADABLE: ReadonlySet<Reason> = new Set([
  'MESSAGE_UNKNOWN',
  'NOT_A_MEMBER',
  'CONVERSATION_UNKNOWN',
]);
