/** Finds the (message, device) pairs that are candidates for a push, and decides each one. */
import { getApplication } from '../../core/rules/application.ts';
import type { Clock } from '../../core/clock.ts';
import { decodeId, decodeUuid, encodeUuid } from '../../core/ids.ts';
import { getSystemUser, SYSTEM_USER_ID } from '../../core/rules/system-user.ts';
import { isThreadOnly } from '../../core/portable/messages/thread-only.ts';
import type { Plain } from '../../proto/codec.ts';
import type { NoticeMember } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Message } from '../../proto/gen/parley/v1/types_pb.ts';
import type { LiveUsers, PushTarget, UserLookup } from './contract.ts';
import { decide, type Decision } from './decision.ts';
import { getNotified, type MemberUpdate } from './member-update.ts';
import type { FetchedNotice } from './notice-fetcher.ts';
import type { Delivery, Recipient } from './push-tables.ts';
import { getRelevance, isUnread } from './relevance.ts';
import type { Wait } from './waits.ts';

/** A delivery to a device that is still registered. */
export interface Addressed {
  readonly delivery: Delivery;
  readonly person: Recipient;
  readonly target: PushTarget;
}

/** A message that may be pushed to a device. */
export interface Candidate extends Addressed {
  readonly found: FetchedNotice;
  readonly message: Plain<Message>;
  readonly member: Plain<NoticeMember>;
  /** Undefined if the delivery has a row, and therefore cannot wait in memory. */
  readonly wait: Wait | undefined;
}

export interface DecidedCandidate extends Candidate {
  readonly decision: Decision;
  readonly isMention: boolean;
  readonly isOnline: boolean;
  /** See `Extra`. */
  readonly isExtra: boolean;
}

/** Omits the messages that were decided before a replay. */
export function findCandidates(update: MemberUpdate): readonly Candidate[] {
  const { user, conversation, member, person, shown } = update;
  if (member === undefined || person === undefined) return [];
  return update.messages.flatMap(({ found, message, wait, claimed }) =>
    person.targets.flatMap((target) => {
      const [{ device }, { sequence, timeMs }] = [target, message];
      const isDecided =
        sequence <= getNotified(update).through ||
        shown[device]?.includes(sequence) ||
        wait?.devices?.includes(device) === false;
      if (claimed ? claimed.device !== device : isDecided) return [];
      const delivery: Delivery = claimed ?? {
        device,
        conversation,
        sequence,
        kind: 'message',
        user,
        timeMs,
      };
      return { delivery, found, message, member, person, target, wait };
    }),
  );
}

export async function decideCandidates(
  {
    live,
    people,
    clock,
  }: { readonly live: LiveUsers; readonly people: UserLookup; readonly clock: Clock },
  candidates: readonly Candidate[],
): Promise<readonly DecidedCandidate[]> {
  if (candidates.length === 0) return [];
  const [present, blocked] = await Promise.all([
    live.getDevices(candidates.map(({ delivery }) => delivery)),
    findBlockedCandidates(people, candidates),
  ]);
  const nowMs = clock.nowMs();
  return candidates.map((one) => {
    const { delivery, found, message, member } = one;
    const { settings } = one.person;
    const { user, device, sequence, timeMs } = delivery;
    const isOnline = present.has(user);
    const { isMention, isAddressed, isCountedMention, level } = getRelevance(
      found.notice,
      message,
      { member, settings, isOnline },
      nowMs,
    );
    const reader = {
      level,
      isUnread: isUnread(found.notice, message, member),
      deliveredThrough: member.deliveredThrough,
      snoozeUntilMs: settings.snoozeUntilMs,
      live: present.get(user) ?? [],
      isBlocked: blocked.has(one),
    };
    const decision = decide({ sequence, timeMs, isMention }, reader, device, nowMs);
    // In an encrypted main timeline, the device counts whatever the broker does not.
    const isCounted =
      isCountedMention || (message.content?.sealed !== undefined && !isThreadOnly(message.content));
    const isExtra = isAddressed && !isCounted && reader.isUnread && !reader.isBlocked;
    return { ...one, decision, isMention, isOnline, isExtra };
  });
}

/** Only checks groups. For direct conversations, the log already rejects messages from a blocked sender. */
async function findBlockedCandidates(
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

/** Deliveries with the same key replace each other on the device. */
export function getDisplayKey({ device, conversation }: Delivery): string {
  return `${device} ${conversation}`;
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

/** Like `getSenderUuid`, but a system message comes from the system user of the recipient's application. */
export function getShownSender({ message, member }: Candidate): string {
  return message.senderUserId === SYSTEM_USER_ID
    ? encodeUuid(getSystemUser(getApplication(member.user)))
    : getSenderUuid(message);
}

export function toRawId(uuid: string): Uint8Array {
  return decodeUuid(uuid) ?? new Uint8Array(16);
}
