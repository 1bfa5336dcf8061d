/**
 * The admission state that the gateway threads of a node share, so that its limits do not depend on which thread accepts
 * a connection. Times come from the monotonic clock, which is the same on all threads of a process.
 */
import type { Random } from '../../core/clock.ts';
import { allocateTable, SharedTable } from '../../core/collections/shared-table.ts';

export interface NodeLimits<Table = SharedTable> {
  /** The end and the count of each caller's one-minute window. */
  readonly windows: Table;
  /** The time at which each account's work is paid off. */
  readonly work: Table;
  /** The opaque tokens that passed their last verification. */
  readonly validTokens: Table;
  /** The invalid tokens that have been counted. */
  readonly countedTokens: Table;
  /** The numbers of open connections and running assistant requests. */
  readonly inUse: Table;
}

/** Reserves about 10 MiB, which becomes resident as it is used. */
export function allocateNodeLimits(random: Pick<Random, 'bytes'>): NodeLimits<SharedArrayBuffer> {
  return {
    windows: allocateTable(2 ** 18, random),
    work: allocateTable(2 ** 17, random),
    validTokens: allocateTable(2 ** 14, random),
    countedTokens: allocateTable(2 ** 14, random),
    inUse: allocateTable(2 ** 12, random),
  };
}

export function openNodeLimits(memory: NodeLimits<SharedArrayBuffer>): NodeLimits {
  return {
    windows: new SharedTable(memory.windows),
    work: new SharedTable(memory.work),
    validTokens: new SharedTable(memory.validTokens),
    countedTokens: new SharedTable(memory.countedTokens),
    inUse: new SharedTable(memory.inUse),
  };
}
