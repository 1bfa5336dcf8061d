/** Compares what the server reports about the members of an encrypted group with the accounts in its MLS tree. */
import type { MemberList } from '../conversation-interface.ts';
import type { Readers } from '../e2ee/e2ee-interface.ts';
import type { ConversationResource, MemberChange, Sequence, UserId } from '../protocol/contract.ts';
import type { Membership, SealedRecord } from './sealed-records.ts';

/** Limitation: older changes are discarded once there are this many. The member list still shows every account in the tree. */
const MEMBERSHIPS_MAX = 500;

/** Records a membership change. Rows may arrive in any order. */
export function recordMemberChange(
  record: SealedRecord,
  row: Sequence,
  member: MemberChange,
): void {
  const { change = 'added', userIds = [] } = member;
  if (change === 'role') return;
  const state = change === 'left' || change === 'removed' ? 'left' : 'joined';
  recordMemberships(
    record,
    userIds.map((user) => [user, row, state]),
  );
}

/** Returns the users who left before the newest commit but are still in its tree. Each user is reported only once. */
export function recordRetainedReaders(
  record: SealedRecord,
  { commit, current }: Readers,
): UserId[] {
  const kept = (record.memberships ?? [])
    .filter(([, row, state]) =>
      state === 'left' ? row < commit : state === 'kept' && row === commit,
    )
    .map(([user]) => user)
    .filter((user) => current.includes(user));
  recordMemberships(
    record,
    kept.map((user) => [user, commit, 'kept']),
  );
  return kept;
}

function recordMemberships(record: SealedRecord, changes: readonly Membership[]): void {
  const newest = new Map(record.memberships?.map((each) => [each[0], each]));
  for (const change of changes)
    if (change[1] > (newest.get(change[0])?.[1] ?? 0)) newest.set(change[0], change);
  record.memberships = [...newest.values()].sort((a, b) => a[1] - b[1]).slice(-MEMBERSHIPS_MAX);
}

/** Returns the row at which the first of the other members joined, or 0 if one of them may have been there from the start. */
export function getReadersFrom(
  { memberships = [] }: SealedRecord,
  { mlsEpoch = 0, memberCount = 0 }: ConversationResource,
  me: UserId,
): Sequence {
  // `memberCount` does not include the changes after `mlsEpoch`.
  const [first, ...later] = memberships.filter(
    ([user, row, state]) => user !== me && state === 'joined' && row <= mlsEpoch,
  );
  return first !== undefined && later.length === memberCount - 2 ? first[1] : 0;
}

export function mergeReaders(
  listed: MemberList,
  readers: Readers,
  memberships: readonly Membership[] = [],
): MemberList {
  const listedIds = new Set(listed.items.map(({ userId }) => userId));
  const missing = readers.current.filter((user) => !listedIds.has(user));
  // When a user is removed, this device creates a commit before sending its next message. If the user is still in the
  // tree after that commit, the timeline reports it.
  const leaving = new Set(
    memberships
      .filter(([, row, state]) => state === 'left' && row > readers.commit)
      .map(([user]) => user),
  );
  const unlisted = missing.filter((user) => !leaving.has(user));
  const former = [
    ...readers.former.filter((user) => !listedIds.has(user)),
    ...missing.filter((user) => leaving.has(user)),
  ];
  return {
    items: [...listed.items, ...unlisted.map((userId) => ({ userId, unlisted: true as const }))],
    complete: listed.complete,
    ...(former.length === 0 ? {} : { former }),
  };
}
