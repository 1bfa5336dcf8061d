/**
 * Link is the only transport on the hot path, for both gateway ↔ broker and node ↔ node traffic. It delivers slabs of
 * records in order, with credit-based flow control measured in bytes, and reports a reason when it closes. It is
 * implemented by MessagePortLink within a process and over TLS between processes (cluster/links/). Both implementations
 * pass the tests in link-contract.ts in that directory.
 */
import type { ParleyError } from '../errors.ts';
import type { Slab } from './record.ts';

/** The number of bytes that may be in flight in one direction before `isWritable` becomes false. */
export const LINK_WINDOW_BYTES: number = 16 * 1024 * 1024;
/**
 * If more than this many bytes are waiting to be sent, the Link closes with SLOW_CONSUMER, so the queue cannot grow
 * without limit.
 */
export const LINK_QUEUE_BYTES_MAX: number = 256 * 1024 * 1024;

export interface LinkEvents {
  /** Called when a slab arrives. The receiver now owns it and may recycle it. A slab returned through `recycle` is empty. */
  readonly onSlab: (slab: Slab) => void;
  /** Called when credits become available again after `isWritable` was false. */
  readonly onWritable: () => void;
  /** Called when the Link has closed. Nothing is sent or received after that. `reason` is undefined for a clean close. */
  readonly closed: (reason: ParleyError | undefined) => void;
}

export interface Link {
  /** Incoming slabs are queued until `listen` is called. May be called only once. */
  listen(events: LinkEvents): void;
  /**
   * Sends a slab and takes ownership of it. Slabs are delivered in order. The slab is accepted even if `isWritable` is
   * false (up to LINK_QUEUE_BYTES_MAX), but in that case the caller should hold back any work that can be rejected.
   */
  send(slab: Slab): void;
  /**
   * Takes ownership of a slab whose contents are no longer needed. If both sides share memory, the other side may reuse
   * it. Without this, a side that sends more than it receives would keep allocating buffers. An empty slab is dropped
   * instead of being sent back.
   */
  recycle(slab: Slab): void;
  readonly isWritable: boolean;
  /** The number of bytes sent but not yet consumed by the other side. */
  readonly bytesUnderWay: number;
  /** Idempotent. The reason is passed to the other side's `closed`. */
  close(reason?: ParleyError): void;
}
