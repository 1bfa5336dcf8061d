/**
 * The commands sent to a generator process and the results it returns. These are plain values, so they can be passed to
 * and from a forked process.
 */
import type { Account } from '../../tests/harness/users/accounts.ts';

export type Transport = 'websocket' | 'poll' | 'connect';

export interface PublishTarget {
  readonly address: string;
  readonly token: string;
  /** If set, one Subscribe stream receives these conversations. */
  readonly subscriptions?: readonly string[];
}

export interface SendLoad {
  readonly is: 'send';
  readonly url: string;
  /** Users are assigned to these URLs round-robin. */
  readonly webSocketUrls: readonly string[];
  /** If set, the users connect to these local NATS servers instead, and conversations are subjects. */
  readonly natsPorts?: readonly number[];
  /** If set, one NATS connection sends for all users, in atomic batches. */
  readonly usesNatsBatches?: boolean;
  /** If set, the senders stay offline, and one gRPC Publish stream sends on their behalf. */
  readonly publish?: PublishTarget;
  /** The users that are online in this process. Each sender rotates through its `targets`. */
  readonly users: readonly Account[];
  readonly senders: readonly { readonly user: number; readonly targets: readonly string[] }[];
  /** The number of messages in flight per sender. 0 means an open loop at `ratePerSecond`, shared among all senders in this process. */
  readonly window: number;
  readonly ratePerSecond: number;
  readonly bodyBytes: number;
  /** Whether to send delivery receipts. */
  readonly marks: boolean;
  readonly transport: Transport;
  /** Every user has these conversations in focus. */
  readonly focus: readonly string[];
  /** For group loads, the members in all processes. */
  readonly groupMembers?: number;
  /** The maximum number of sends per sender. 0 means keep sending until the run ends. */
  readonly sendsMax: number;
  /**
   * For group loads, a window slot is freed once the message has been acknowledged and delivered to all other members.
   * 0 means that the slot is freed on the ack.
   */
  readonly deliveriesPerSend: number;
  /** Whether to verify at the end that all acknowledged messages are in the history. The check only runs if a row was not delivered. */
  readonly readsBack?: boolean;
}

export interface IdleLoad {
  readonly is: 'idle';
  readonly url: string;
  readonly webSocketUrls: readonly string[];
  readonly users: readonly Account[];
}

export type Load = SendLoad | IdleLoad;

/** Times are in ms based on performance.timeOrigin, so they are comparable across processes on one machine. */
export type ToGenerator =
  | { readonly is: 'load'; readonly load: Load }
  | {
      readonly is: 'run';
      readonly fromMs: number;
      readonly untilMs: number;
      /** If set, another run of the same send load follows. */
      readonly staysConnected: boolean;
    };

export type FromGenerator =
  | { readonly is: 'ready' }
  | { readonly is: 'failed'; readonly why: string }
  | ({ readonly is: 'done' } & LoadResult);

export interface LoadResult {
  readonly sends: number;
  readonly deliveries: number;
  /** Counted over the whole run, including the warm-up and the final drain. */
  readonly acknowledged: number;
  readonly delivered: number;
  readonly duplicates: number;
  readonly disorder: number;
  readonly skips: number;
  readonly lost: number;
  /** Null if the history was not read back. */
  readonly notInHistory: number | null;
  readonly closed: number;
  readonly refusals: Readonly<Record<string, number>>;
  readonly ack: readonly number[];
  readonly endToEnd: readonly number[];
  readonly cpuSeconds: number;
  /** The time when the last sender reached `sendsMax`, or the end of the run if time ran out first. */
  readonly endedMs: number;
}

const ORIGIN_MS = performance.timeOrigin;

/** Returns the wall-clock time with sub-millisecond precision, comparable across processes on one machine. */
export function now(): number {
  return ORIGIN_MS + performance.now();
}
