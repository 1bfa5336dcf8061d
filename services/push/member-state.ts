/** The push state of one member in one conversation. The fields are the columns of the `unread` table. */
import type { Delivery, UnreadCount } from './push-tables.ts';

export interface Member {
  readonly user: string;
  readonly conversation: string;
}

export interface ShownMessage extends Member {
  readonly sequence: number;
}

export interface Notified {
  /** A restore starts a new epoch, in which new messages reuse the sequence numbers of lost ones. */
  readonly epoch: number;
  /** The ledger has a decision for every message up to this sequence number. */
  readonly through: number;
  /** The highest read marker that has retracted a notification. */
  readonly read: number;
  /** For each device, the newest messages that rounds have sent and not retracted, oldest first. */
  readonly shown: Readonly<Record<string, readonly number[]>>;
}

export interface MemberState {
  readonly user_id: string;
  readonly conversation_id: string;
  readonly unread: number;
  readonly mentions: number;
  readonly notify: string;
  readonly mute_until: string | null;
  /** These order the versions of the four fields above. */
  readonly epoch: number;
  readonly position: number;
  readonly notified: Notified | null;
  /** Orders the versions of `notified`. */
  readonly revision: number | null;
}

/** A device displays only the newest message. The others matter if that one fails or is deleted. */
const SHOWN_MAX = 3;

export function getMemberKey({ user, conversation }: Member): string {
  return `${user} ${conversation}`;
}

export function toMember(state: MemberState): Member {
  return { user: state.user_id, conversation: state.conversation_id };
}

export function toMemberState(count: UnreadCount): MemberState {
  const { unread, mentions, notify, muteUntilMs, epoch, position } = count;
  return {
    user_id: count.user,
    conversation_id: count.conversation,
    unread,
    mentions,
    notify,
    mute_until: muteUntilMs === 0 ? null : new Date(muteUntilMs).toISOString(),
    epoch,
    position,
    notified: null,
    revision: null,
  };
}

/** Takes the newer version of each part, and `known` in a tie. */
export function mergeStates(known: MemberState | undefined, other: MemberState): MemberState {
  if (known === undefined) return other;
  const counts = (other.epoch - known.epoch || other.position - known.position) > 0 ? other : known;
  const { notified, revision } = (other.revision ?? 0) > (known.revision ?? 0) ? other : known;
  return counts.notified === notified ? counts : { ...counts, notified, revision };
}

export function hasSameCount(state: MemberState, count: UnreadCount): boolean {
  return (
    state.epoch === count.epoch &&
    state.unread === count.unread &&
    state.mentions === count.mentions &&
    state.notify === count.notify &&
    (state.mute_until === null ? 0 : Date.parse(state.mute_until)) === count.muteUntilMs
  );
}

export function getNotified(state: MemberState | undefined): Notified {
  const { epoch = 0, notified } = state ?? {};
  return notified?.epoch === epoch ? notified : { epoch, through: 0, read: 0, shown: {} };
}

export function updateNotified(state: MemberState, change: Partial<Notified>): MemberState {
  const notified = { ...getNotified(state), ...change };
  return { ...state, notified, revision: (state.revision ?? 0) + 1 };
}

/** Unconfirmed messages do not count toward the limit, because the device keeps an earlier one if they all fail. */
export function addShown(
  state: MemberState,
  { device, sequence }: Delivery,
  isUnconfirmed: (sequence: number) => boolean,
): MemberState {
  const { shown } = getNotified(state);
  const earlier = shown[device] ?? [];
  const sequences = [...earlier, sequence].slice(-SHOWN_MAX - earlier.filter(isUnconfirmed).length);
  return updateNotified(state, { shown: { ...shown, [device]: sequences } });
}

/** Returns the same object if nothing matches. */
export function removeShown(
  state: MemberState,
  isRemoved: (device: string, sequence: number) => boolean,
): MemberState {
  const shown: Record<string, readonly number[]> = {};
  let hasChanged = false;
  for (const [device, sequences] of Object.entries(getNotified(state).shown)) {
    const kept = sequences.filter((sequence) => !isRemoved(device, sequence));
    if (kept.length > 0) shown[device] = kept;
    hasChanged ||= kept.length < sequences.length;
  }
  return hasChanged ? updateNotified(state, { shown }) : state;
}
