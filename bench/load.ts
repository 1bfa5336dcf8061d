/** What a generator process is asked to do and what it counted: plain values that cross a fork. */
import type { Account } from './accounts.ts';

export type Carrier = 'websocket' | 'poll' | 'connect';

export interface SendLoad {
  readonly is: 'send';
  readonly url: string;
  /** Users connect to them in turn. */
  readonly webSocketUrls: readonly string[];
  /** Users that are online in this process. `targets`: where each sender writes, in rotation. */
  readonly users: readonly Account[];
  readonly senders: readonly { readonly user: number; readonly targets: readonly string[] }[];
  /** Messages in flight per sender; 0 = open loop at `ratePerSecond` over all senders of this process. */
  readonly window: number;
  readonly ratePerSecond: number;
  readonly bodyBytes: number;
  /** Delivered receipts on. */
  readonly marks: boolean;
  readonly carrier: Carrier;
  /** Every user has these conversations in focus. */
  readonly focus: readonly string[];
  /** Sends per sender after which it stops; 0 = until the time is up. */
  readonly sendsMax: number;
  /** Group load: a slot frees when the message is acknowledged and all others have it. 0 = on the ack. */
  readonly deliveriesPerSend: number;
  /** If any row did not arrive, all acknowledged messages are looked for in history at the end. */
  readonly readsBack?: boolean;
}

export interface IdleLoad {
  readonly is: 'idle';
  readonly url: string;
  readonly webSocketUrls: readonly string[];
  readonly users: readonly Account[];
}

export interface HistoryLoad {
  readonly is: 'history';
  readonly url: string;
  readonly webSocketUrls: readonly string[];
  readonly readers: readonly Account[];
  /** Conversations of each reader. */
  readonly conversations: readonly (readonly string[])[];
  readonly pageSize: number;
  /** Pages a second over all readers, whatever the answers do; 0 = each asks when it has its answer. */
  readonly pagesPerSecond: number;
}

export type Load = SendLoad | IdleLoad | HistoryLoad;

/** Times are performance.timeOrigin-based ms, the same for all processes of a machine. */
export type ToGenerator =
  | { readonly is: 'load'; readonly load: Load }
  | { readonly is: 'run'; readonly fromMs: number; readonly untilMs: number };

export type FromGenerator =
  | { readonly is: 'ready' }
  | { readonly is: 'failed'; readonly why: string }
  | ({ readonly is: 'done' } & Counted);

export interface Counted {
  readonly sends: number;
  readonly deliveries: number;
  /** Counted over the whole run, warm-up and the wait for the last ones included. */
  readonly acknowledged: number;
  readonly delivered: number;
  readonly duplicates: number;
  readonly disorder: number;
  readonly skips: number;
  readonly lost: number;
  /** Null = history was not read. */
  readonly notInHistory: number | null;
  readonly closed: number;
  readonly refusals: Readonly<Record<string, number>>;
  readonly ack: readonly number[];
  readonly endToEnd: readonly number[];
  readonly cpuSeconds: number;
  /** When the last sender had done its `sendsMax`; the end of the run if time ended it. */
  readonly endedMs: number;
}

/** Wall clock with a sub-ms part, comparable between processes of one machine. */
export function now(): number {
  return performance.timeOrigin + performance.now();
}
