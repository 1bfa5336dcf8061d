/** Identifies the other user in a direct conversation without trusting the server. */
import type { ConversationId, UserId } from '../protocol/contract.ts';
import { directConversationId, isId } from '../protocol/ids.ts';
import type { E2eeClient } from './e2ee-interface.ts';

/**
 * Returns the peer only if the conversation ID can be derived from this user and the claimed peer. Otherwise returns
 * undefined.
 */
export function getVerifiedPeer(
  client: Pick<E2eeClient, 'me' | 'peerOf'>,
  id: ConversationId,
  claimed?: UserId,
): UserId | undefined {
  return [client.peerOf(id), claimed].find(
    (peer) =>
      peer !== undefined && isId('usr', peer) && directConversationId(client.me(), peer) === id,
  );
}
