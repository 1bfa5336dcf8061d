/** What people are assumed to do, and what is assumed of memory and disk. Both answers of the command print it. */
import { KIB, MIB, GIB } from '../units.ts';

/** What a message sets off. */
export interface Mix {
  /** Of all messages; the others are in directs. */
  readonly groupShare: number;
  readonly groupMembers: number;
  /** That a recipient sends for a message: 2 = delivered, then read. Each is an entry of the log. */
  readonly marks: number;
}

export interface Habits extends Mix {
  /** That one user writes in a day. */
  readonly messagesEach: number;
  /** The busiest time of the day over its average. */
  readonly peak: number;
  /** Of all users, at the busiest time, with one connection each. */
  readonly onlineShare: number;
  readonly messageBytes: number;
  /** For which messages are kept. */
  readonly days: number;
  readonly hasSearch: boolean;
}

export const USUAL_HABITS: Habits = {
  messagesEach: 40,
  peak: 3,
  onlineShare: 0.2,
  groupShare: 0.3,
  groupMembers: 10,
  marks: 2,
  messageBytes: 200,
  days: 365,
  hasSearch: true,
};

/** Of a thread, the processor, memory and disk. The rest is for flushes, bursts and compaction. */
export const USED_SHARE_MAX = 0.7;

/** Sizes that a short trial cannot show. */
export const SIZES = {
  /** A node under load, before its connections. */
  nodeBytes: 1.5e9,
  connectionBytes: 6000,
  /** A user who is online anywhere, in the routes of each store. */
  routeBytes: 600,
  /** What V8 lets one thread have. */
  heapBytes: 4_294_967_296,
  /** Stored with a message, beside its text. */
  rowBytes: 130,
} as const;

/** The write-ahead log and its reserve, as the settings have them by default. */
export const LOG_BYTES: number = GIB + 256 * MIB;
/** Of the messages by which processor time is measured. Shorter ones cost no more. */
export const TRIAL_MESSAGE_BYTES: number = KIB;

const DAY_SECONDS = 86_400;

/** Messages a second that one user adds to the busiest time. */
export function peakRateEach({ messagesEach, peak }: Habits): number {
  return (messagesEach * peak) / DAY_SECONDS;
}

/** What one user adds to one replica of everything. */
export function storedBytesEach({ messagesEach, days, messageBytes }: Habits): number {
  return messagesEach * days * (messageBytes + SIZES.rowBytes);
}
