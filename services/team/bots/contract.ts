/** The dependencies for delivering messages to bots. IDs are raw bytes. */
import type { Plain } from '../../../proto/codec.ts';
import type { Row } from '../../../proto/gen/parley/v1/types_pb.ts';
import type { JobKind } from '../../../platform/jobs/job.ts';
import type { CallOutcome } from '../../../platform/outbound/circuit-breaker.ts';

/** A bot that receives updates as HTTP requests to its URL. */
export interface CallbackBot {
  readonly user: Uint8Array;
  readonly url: string;
  readonly secret: string;
}

/** A post-only member, which is never expected to read messages. */
export interface Poster {
  readonly user: Uint8Array;
  readonly conversation: Uint8Array;
}

export interface DeliveryState {
  readonly epoch: number;
  readonly head: number;
  readonly delivered: number;
}

/**
 * Provides access to conversations using a given user's read permissions. Calls reject with a ParleyError while the
 * shard has no leader.
 */
export interface UserChats {
  list(user: Uint8Array): Promise<readonly Uint8Array[]>;
  /** Returns undefined if the user is not, or is no longer, a member. */
  getDeliveryState(user: Uint8Array, conversation: Uint8Array): Promise<DeliveryState | undefined>;
  /** `through` is the end of the scanned range, which may include positions that do not contain readable rows. */
  readRows(
    user: Uint8Array,
    conversation: Uint8Array,
    behind: Pick<DeliveryState, 'epoch' | 'delivered'>,
  ): Promise<{ readonly rows: readonly Plain<Row>[]; readonly through: number }>;
  /** Marks rows up to `through` as delivered and read for the user. A value past the end marks all rows. */
  markRead(user: Uint8Array, conversation: Uint8Array, through: number): Promise<void>;
}

/** Resolves to `ok` if the endpoint accepted the request. Never rejects. */
export type PostCallback = (bot: CallbackBot, id: string, body: string) => Promise<CallOutcome>;

export const BOT_JOB: JobKind = { name: 'bot event delivery', table: 'parley_consumers.positions' };
