/** Finds the recipients who must not be notified because of a block. */
import { getSenderUuid, type Candidate } from './candidates.ts';
import type { UserLookup } from './contract.ts';

/** Only checks groups. For direct conversations, the log already rejects messages from a blocked sender. */
export async function findBlockedCandidates(
  people: UserLookup,
  candidates: readonly Candidate[],
): Promise<ReadonlySet<Candidate>> {
  const inGroups = candidates.filter(({ found }) => found.notice.kind === 'group');
  const pairs = new Map(inGroups.map(toPair).map((pair) => [pair.join(), pair]));
  const isBlocked = await people.areBlocked([...pairs.values()]);
  const blocked = new Set([...pairs.keys()].filter((_, i) => isBlocked[i]));
  return new Set(inGroups.filter((one) => blocked.has(toPair(one).join())));
}

function toPair({ message, delivery }: Candidate): readonly [string, string] {
  return [getSenderUuid(message), delivery.user];
}
