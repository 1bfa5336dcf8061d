/**
 * The interface for sending and receiving frames. Every transport implements it, so higher layers do not need to know
 * which transport is in use.
 */
import type { ClientFrame, ServerFrame } from '../protocol/contract.ts';

export interface TransportEvents {
  opened(): void;
  /** Called with frames in the order they arrive. Never called after `closed`. */
  frames(frames: readonly ServerFrame[]): void;
  /** Called exactly once, as the last event. `code` is a protocol close code, or 1006 for a network failure. */
  closed(code: number, reason: string): void;
}

export interface TransportConnection {
  /** Sends frames in order. Frames are dropped if the connection has already closed. */
  send(frames: readonly ClientFrame[]): void;
  /** No events are emitted after this call. */
  close(code: number, reason: string): void;
}

export type TransportName = 'websocket' | 'long-poll' | 'connect';

export interface Transport {
  readonly name: TransportName;
  /** Never throws. Failures are reported through `closed`. */
  open(url: string, events: TransportEvents): TransportConnection;
  /** Returns the HTTP URLs of the server's gateways, any of which can be used instead of the given URL. */
  gateways?(url: string): Promise<readonly string[]>;
}
