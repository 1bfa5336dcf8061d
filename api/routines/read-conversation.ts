/** Reads a conversation with the caller's permissions. */
import { encodeId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type { Conversation } from '../../proto/gen/parley/v1/types_pb.ts';
import type { Caller } from '../methods/caller.ts';
import { query, type Routine } from './routine.ts';

export function* readConversation(key: Uint8Array, caller: Caller): Routine<Plain<Conversation>> {
  const request = { conversationId: encodeId('cnv', key) };
  return yield* query({ method: 'Conversations.Get', key, caller, request });
}
