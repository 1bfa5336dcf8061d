/** Decides who can vote in a poll, using the broker's rule for votes. */
import type { Info } from '../../conversation-interface.ts';

/** Members of an announcement-only group can vote, unless encryption keeps the server from recognizing a vote. */
export function canVoteIn(
  info: Pick<Info, 'canSend' | 'kind' | 'encrypted' | 'role' | 'closed' | 'archivedForAll'>,
): boolean {
  const isOpen = !info.closed && !info.archivedForAll;
  return (
    info.canSend || (info.kind === 'group' && !info.encrypted && info.role !== undefined && isOpen)
  );
}
