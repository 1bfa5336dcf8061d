/** Identifies the other user of a direct conversation without trusting the server. */
import type { ConversationId, UserId } from '../protocol/contract.ts';
import { directConversationId, isId } from '../protocol/ids.ts';
import type { E2eeClient } from './e2ee-interface.ts';

/** Returns undefined unless the conversation's ID is derived from this user and the claimed peer. */
export function getVerifiedPeer(
  client: Pick<E2eeClient, 'me' | 'getPeer'>,
  id: ConversationId,
  claimed?: UserId,
): UserId | undefined {
  return [client.getPeer(id), claimed].find(
    (peer) =>
      peer !== undefined && isId('usr', peer) && directConversationId(client.me(), peer) === id,
  );
}
