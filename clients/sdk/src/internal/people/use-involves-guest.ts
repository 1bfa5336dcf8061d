import type { UserId } from '../../protocol/contract.ts';
import { useMe, usePerson } from '../../react.ts';

/** True if this user or the other is a guest. They can block and report each other, but have no DM and cannot be friends. */
export function useInvolvesGuest(userId: UserId): boolean {
  return [useMe().kind, usePerson(userId)?.kind].includes('guest');
}
