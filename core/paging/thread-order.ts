/** The order of a user's thread list. Stores and gateways must agree on it, because gateways merge the stores' pages. */
import { compareBytes } from '../bytes.ts';

export interface ThreadPosition {
  readonly conversation: Uint8Array;
  readonly root: number;
  /** The time of the latest reply. */
  readonly timeMs: number;
}

/** Sorts the most recently active thread first. */
export function compareThreads(a: ThreadPosition, b: ThreadPosition): number {
  return b.timeMs - a.timeMs || compareBytes(a.conversation, b.conversation) || b.root - a.root;
}
