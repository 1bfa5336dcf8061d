/** One round's work for one member of a conversation. Nothing here is stored or sent until the round commits. */
import type { Plain } from '../../proto/codec.ts';
import type { NoticeMember } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Message } from '../../proto/gen/parley/v1/types_pb.ts';
import type { FetchedNotice } from './notice-fetcher.ts';
import type { Delivery, Recipient } from './push-tables.ts';
import {
  NOT_NOTIFIED,
  type Extra,
  type Member,
  type Notified,
  type UnreadState,
} from './unread-store.ts';
import type { Wait } from './waits.ts';

/** A message that needs a decision. It comes from the journal, from a wait or from a claimed row. */
interface PendingMessage {
  readonly found: FetchedNotice;
  readonly message: Plain<Message>;
  readonly wait?: Wait;
  readonly claimed?: Delivery;
}

export interface MemberUpdate extends Member {
  /** The newest notice, and the member's entry in it unless they have left. */
  found: FetchedNotice;
  member: Plain<NoticeMember> | undefined;
  /** Set if the count may still wait for a read marker. */
  countWait: Wait | undefined;
  /** The journal position of the change, unless the update comes from a claimed row. */
  since?: number;
  readonly messages: PendingMessage[];
  /** The sequence numbers of deleted and expired messages. */
  deleted: readonly number[];
  /** The member's waits after this round. */
  waits: readonly Wait[];
  stored?: UnreadState | undefined;
  person?: Recipient | undefined;
  shown: Notified['shown'];
  extras: readonly Extra[];
  superseded: NonNullable<Notified['superseded']>;
  /** The claimed deliveries whose messages were deleted. */
  readonly deletedRetries: Delivery[];
  /** True if the notified messages must be fetched again. */
  needsRecheck?: boolean;
}

export function getNotified({ stored, found }: MemberUpdate): Notified {
  // After a restore, new messages reuse the sequence numbers of lost ones.
  return (stored?.epoch === found.epoch && stored.notified) || NOT_NOTIFIED;
}

export function removeShown(
  shown: Notified['shown'],
  isRemoved: (device: string, sequence: number) => boolean,
): Notified['shown'] {
  const kept = Object.entries(shown).map(
    ([device, sequences]) => [device, sequences.filter((one) => !isRemoved(device, one))] as const,
  );
  return Object.fromEntries(kept.filter(([, sequences]) => sequences.length > 0));
}
