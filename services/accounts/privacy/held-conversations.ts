/** A hold covers either one conversation or every conversation that a user is or was a member of. */
import { encodeUuid, parseId, type UserId } from '../../../core/ids.ts';
import type { HoldRow } from '../identity/erasure/hold-store.ts';
import type { UserConversations } from './contract.ts';

/** Returns UUIDs, as `UserConversations.of` does. */
export async function listHeldConversations(
  holds: readonly HoldRow[],
  chats: Pick<UserConversations, 'list'>,
): Promise<ReadonlySet<string>> {
  const held = new Set<string>();
  for (const { heldId } of holds)
    if (heldId.startsWith('cnv_')) held.add(encodeUuid(parseId('cnv', heldId, 'heldId')));
    else for (const uuid of await chats.list(heldId as UserId)) held.add(uuid);
  return held;
}
