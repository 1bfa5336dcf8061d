/**
 * The state that push workers share: each user's unread conversations, and the notifications that are in flight. All IDs
 * are UUIDs. Every adapter passes testing/unread-store-contract.ts.
 */
import type { Delivery } from './push-tables.ts';

export interface Member {
  readonly user: string;
  readonly conversation: string;
}

/** An unread message that addresses the member, but that the broker's mention count omits: a reply, a keyword or `@here`. */
export interface Extra {
  readonly sequence: number;
  readonly timeMs: number;
  /** 0 unless the message is a reply. */
  readonly root: number;
  readonly isThreadOnly: boolean;
}

export const EXTRAS_MAX = 50;

/** A message that got no notification of its own, because the device was sent the later message `by`. */
export interface Superseded {
  readonly sequence: number;
  readonly by: number;
  readonly isMention?: true;
}

export interface Notified {
  /** Every message up to this sequence number has a decision, so a replay skips it. */
  readonly through: number;
  /** The member's read marker when this was stored. */
  readonly read: number;
  /** For each device, the newest messages that were sent and not retracted, oldest first. No list is empty. */
  readonly shown: Readonly<Record<string, readonly number[]>>;
  /** Oldest first, and never empty. */
  readonly extras?: readonly Extra[];
  /** By device. */
  readonly superseded?: Readonly<Record<string, readonly Superseded[]>>;
}

/** A device displays only the newest message. The others matter if that one fails or is deleted. */
export const SHOWN_MAX = 3;

export const NOT_NOTIFIED: Notified = { through: 0, read: 0, shown: {} };

export interface UnreadState extends Member {
  readonly unread: number;
  readonly mentions: number;
  /** The conversation's level. An override of `all` is `always`, and a DM can also have `direct`, `direct-always` or `direct-mentions`. */
  readonly notify: string;
  readonly muteUntilMs: number;
  /** The epoch and shard index at which the four fields above were read. */
  readonly epoch: number;
  readonly position: number;
  /** Only the worker that holds the conversation's shard sets this. A recount omits it. */
  readonly notified?: Notified;
}

export interface UserStates {
  /** False if states may be missing or outdated. The worker then omits the badge until a recount has finished. */
  readonly isCounted: boolean;
  readonly states: readonly UnreadState[];
}

/** Longer than a provider's timeout. If a worker dies, another worker repeats its unanswered notifications after this long. */
export const CLAIM_MS = 15_000;

/**
 * A read sees every write that resolved before it, from any worker. A write that rejects may have been applied in part,
 * and is safe to repeat. Lists have no duplicates, and may be empty.
 */
export interface UnreadStore {
  /** Returns the states that exist, in any order. */
  load(members: readonly Member[]): Promise<readonly UnreadState[]>;
  /** Returns an entry for every user. A recount from before a restore, which started `epoch`, is not valid. */
  loadUsers(users: readonly string[], epoch: number): Promise<ReadonlyMap<string, UserStates>>;
  /** Returns at least the users who have a state in the conversation. Redis relies on the notice's `left` instead. */
  listUsers?(conversation: string): Promise<readonly string[]>;
  /**
   * Merges each state into the stored one, atomically per state:
   *
   * 1. A state of an older epoch is ignored, and a state of a newer epoch replaces everything.
   * 2. The counts and settings are replaced unless the stored position is higher.
   * 3. `notified` is replaced if it is present, regardless of the position.
   * 4. The result is deleted if `isEmptyState` is true for it.
   */
  save(states: readonly UnreadState[]): Promise<void>;
  /** Precedes a recount's reads, so that a store that can lose data notices a loss during the recount. */
  beginRecount?(users: readonly string[]): Promise<void>;
  /** Sets `isCounted`, unless the store has lost the user's data since `beginRecount`. */
  finishRecount(users: readonly string[], epoch: number): Promise<void>;
  /** Clears `isCounted` for these users, or for all users. Keeps their states. */
  markStale(users?: readonly string[]): Promise<void>;
  /** Replaces one worker's list of unanswered notifications. An empty list deletes the record. */
  saveInFlight(id: string, deliveries: readonly Delivery[]): Promise<void>;
  /**
   * Passes each list that was last saved over CLAIM_MS ago to `requeue`, and then deletes it unless it was saved again.
   * PostgreSQL does not need this method, because the queue recovers the lists itself.
   */
  recoverInFlight?(requeue: (deliveries: readonly Delivery[]) => Promise<void>): Promise<void>;
}

export function isEmptyState({ unread, mentions, notified }: UnreadState): boolean {
  return (
    unread + mentions === 0 && !notified?.extras && Object.keys(notified?.shown ?? {}).length === 0
  );
}

export function getMemberKey({ user, conversation }: Member): string {
  return `${user} ${conversation}`;
}
