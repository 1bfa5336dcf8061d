/** Assumptions about user behavior, memory and disk usage. Both of the command's reports list them. */
import { KIB, MIB, GIB } from '../../core/units.ts';

/** Describes how much work a message causes. */
export interface MessageMix {
  /** The share of messages sent to groups. The rest are direct messages. */
  readonly groupShare: number;
  readonly groupMembers: number;
  /** The number of markers that a recipient sends per message (2 = delivered, then read). */
  readonly marks: number;
  /** The share of a group's recipients whose read replaces their delivery marker. Absent in runs before 0.6.0. */
  readonly mergedShare?: number;
}

export interface UsageProfile extends MessageMix {
  /** Messages per user per day. */
  readonly messagesEach: number;
  /** The ratio of peak load to the daily average. */
  readonly peak: number;
  /** The share of users online at peak, with one connection each. */
  readonly onlineShare: number;
  readonly messageBytes: number;
  /** The message retention period. */
  readonly days: number;
  readonly hasSearch: boolean;
}

export const DEFAULT_USAGE: UsageProfile = {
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

/** The maximum utilization of a thread, the CPU, memory and disk. The rest is headroom for flushes, bursts and compaction. */
export const UTILIZATION_MAX = 0.7;

/** Sizes that cannot be measured in a short trial run. */
export const SIZES = {
  /** Each gateway thread after the first. */
  gatewayThreadBytes: 60e6,
  pushThreadBytes: 100e6,
  /** The size of one online user's route in each store that holds it. */
  routeBytes: 600,
  /** V8's heap limit per thread. */
  heapBytes: 4_294_967_296,
  /** Storage overhead per message, in addition to its text. */
  rowBytes: 130,
} as const;

/** The size of the write-ahead log and its reserve with default settings. */
export const LOG_BYTES: number = GIB + 256 * MIB;
/** The message size that CPU time is measured with. Shorter messages cost the same or less. */
export const TRIAL_MESSAGE_BYTES: number = KIB;

const DAY_SECONDS = 86_400;

/** Returns `mergedShare` for recipients who read at once, if they read at all. */
export function getMergedShare(marks: number): number {
  return Math.max(0, marks - 1);
}

/** The number of messages per second that each user contributes at peak. */
export function peakRatePerUser({ messagesEach, peak }: UsageProfile): number {
  return (messagesEach * peak) / DAY_SECONDS;
}

/** The number of bytes that each user adds to a single full copy of the data. */
export function storedBytesPerUser({ messagesEach, days, messageBytes }: UsageProfile): number {
  return messagesEach * days * (messageBytes + SIZES.rowBytes);
}
