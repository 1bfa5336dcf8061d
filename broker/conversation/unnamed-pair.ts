/** A backend's group with two members and no name lists its members, so that each can see the other's name as its title. */
import { isSystemUser } from '../../core/rules/system-user.ts';
import { FEATURE_LEVEL } from './features.ts';
import type { LiveConversation } from './live-conversation.ts';

/** With `changedMembers`, it is also true if the group could have been a pair before that many members changed. */
export function isUnnamedPair(
  { header }: LiveConversation,
  featureLevel: number,
  changedMembers = 0,
): boolean {
  return (
    header.nameBytes === 0 &&
    !header.isDirect &&
    // The server cannot see whether an encrypted group has a name.
    !header.isSealed &&
    Math.abs(header.memberCount - 2) <= changedMembers &&
    featureLevel >= FEATURE_LEVEL.unnamedPairs &&
    isSystemUser(header.creator)
  );
}
