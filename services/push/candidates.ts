/** Finds the (message, device) pairs that are candidates for a push, and determines which ones supersede others. */
import { decodeId, decodeUuid, encodeUuid } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type { NoticeMember } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Message } from '../../proto/gen/parley/v1/types_pb.ts';
import type { PushTarget } from './contract.ts';
import type { Decision } from './decision.ts';
import type { FetchedNotice } from './notice-fetcher.ts';
import type { Delivery, DeliveryWrite, Recipient, ReadPosition } from './push-tables.ts';

/** A message that may be pushed to a device. */
export interface Candidate {
  readonly delivery: Delivery;
  readonly found: FetchedNotice;
  readonly message: Plain<Message>;
  readonly member: Plain<NoticeMember>;
  readonly person: Recipient;
  readonly target: PushTarget;
}

export interface DecidedCandidate extends Candidate {
  readonly decision: Decision;
  readonly isMention: boolean;
}

export function findCandidates(
  found: FetchedNotice,
  users: ReadonlyMap<string, Recipient>,
): readonly Candidate[] {
  const { conversation, notice } = found;
  return notice.messages.flatMap((message) =>
    notice.members.flatMap((member) => {
      const user = encodeUuid(member.user);
      const person = users.get(user);
      if (person === undefined || getSenderUuid(message) === user) return [];
      const { sequence, timeMs } = message;
      return person.targets.map((target) => {
        const { device } = target;
        const delivery = { device, conversation, sequence, kind: 'message', user, timeMs } as const;
        return { delivery, found, message, member, person, target };
      });
    }),
  );
}

/** Only the newest message for each device and conversation is pushed, because it supersedes the others. */
export function selectNewest(decided: readonly DecidedCandidate[]): readonly DecidedCandidate[] {
  const newest = new Map<string, DecidedCandidate>();
  for (const one of decided) {
    const key = `${one.delivery.device} ${one.delivery.conversation}`;
    const before = newest.get(key);
    if (before === undefined || before.delivery.sequence < one.delivery.sequence)
      newest.set(key, one);
  }
  return [...newest.values()];
}

/** Applies the same coalescing to a batch of ledger writes. */
export function coalesceWrites(writes: readonly DeliveryWrite[]): readonly DeliveryWrite[] {
  const pushed = new Map<string, number>();
  for (const { device, conversation, sequence, state } of writes)
    if (state === 'sending') {
      const key = `${device} ${conversation}`;
      pushed.set(key, Math.max(pushed.get(key) ?? 0, sequence));
    }
  return writes.map((one) => {
    const last = pushed.get(`${one.device} ${one.conversation}`) ?? 0;
    if (one.dueMs === undefined || one.sequence >= last) return one;
    const logLine = { atMs: one.said.atMs, what: 'superseded by a later message' };
    return { ...one, state: 'joined', dueMs: undefined, said: logLine };
  });
}

/** Browsers expect every push to display a notification, and Safari cancels the subscription if one does not. */
export function supportsSilentPush({ provider, token }: PushTarget): boolean {
  return provider !== 'webpush' || !token.includes('push.apple.com');
}

/** Returns a UUID, or '' if there is no sender. */
export function getSenderUuid({ senderUserId }: Plain<Message>): string {
  const raw = decodeId('usr', senderUserId);
  return raw === undefined ? '' : encodeUuid(raw);
}

export function toRawId(uuid: string): Uint8Array {
  return decodeUuid(uuid) ?? new Uint8Array(16);
}

/** Returns the read positions of the members who have push-enabled devices. */
export function getReadPositions(
  found: readonly FetchedNotice[],
  users: ReadonlyMap<string, Recipient>,
): readonly ReadPosition[] {
  return found.flatMap(({ conversation, notice }) =>
    notice.members
      .map(({ user, readThrough }) => ({
        user: encodeUuid(user),
        conversation,
        through: readThrough,
      }))
      .filter(({ user, through }) => through > 0 && users.has(user)),
  );
}
