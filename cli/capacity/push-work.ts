/** The CPU time and PostgreSQL writes that push notifications cause. */
import type { Costs, PushCost } from './costs.ts';
import { mapParts } from './work.ts';

/** PostgreSQL's CPU time per row in a trial of version 0.3.0, which wrote its push rows in every round. */
const ROW_US = 55;
/** Version 0.4.0 batched unread counts with up to this many workers. */
const BATCHING_WORKERS_MAX = 8;

export interface PushUsage {
  /** Devices with push notifications, per user. */
  readonly pushDevices: number;
  /** The share of recipients who get a notification, because they do not read the message in time. */
  readonly notifiedShare: number;
}

/** Returns the average cost of one message for one device. */
export function computePushCost(
  { push: { sent, skipped } }: Costs,
  { pushDevices, notifiedShare }: PushUsage,
  nodes: number,
): PushCost {
  const average = (read: (cost: PushCost) => number): number =>
    notifiedShare * read(sent) + (1 - notifiedShare) * read(skipped);
  // A trial ends before the worker merges its batch of unread counts, which writes a row per recipient. Without
  // batches, the message and its read marker each write that row. The fractions are what longer runs added to that.
  const unreadRows = (nodes <= BATCHING_WORKERS_MAX ? 1.2 : 2.1) / Math.max(1, pushDevices);
  const us = mapParts((part) => average((cost) => cost.us[part]));
  us.database += unreadRows * ROW_US;
  return { us, rows: average(({ rows }) => rows) + unreadRows };
}
