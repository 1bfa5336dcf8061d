/** The interfaces that a scripted device and its components depend on: the simulation environment and the connection. */
import type { Clock, Timers } from '../../core/clock.ts';
import { directConversationRaw, encodeId, parseId } from '../../core/ids.ts';
import type { HistoryEvent } from '../checker/history.ts';
import type { SimRandom } from './sim-random.ts';
import type { DeviceSocketEvents } from './virtual-socket.ts';
import type { Json } from './wire.ts';

/** The device's end of a connection, which is either simulated or a real WebSocket. */
export interface DeviceSocket {
  sendText(text: string): void;
  disconnect(): void;
}

export type DeviceTime = Pick<Clock & Timers, 'monotonicMs' | 'after' | 'every'>;

/** The environment that a device needs. */
export interface DeviceEnvironment<S extends DeviceSocket = DeviceSocket> {
  nowMs(): number;
  /** Returns undefined if no gateway is reachable. */
  open(events: DeviceSocketEvents): S | undefined;
  readonly events: HistoryEvent[];
  /** Reports a rule violation. */
  reportViolation(what: string): void;
}

export interface DeviceOptions<S extends DeviceSocket = DeviceSocket> {
  readonly name: string;
  readonly userId: string;
  readonly token: string;
  readonly time: DeviceTime;
  readonly random: SimRandom;
  readonly world: DeviceEnvironment<S>;
}

/** The current connection, as seen by a device's components. */
export interface DeviceConnection {
  readonly isReady: boolean;
  /** The name that identifies this connection as a reader in the history. */
  readonly reader: string;
  send(frame: Json): void;
  /** Sends a request frame and returns its ID. The response carries the same ID. */
  request(frame: Json): number;
}

/** Resolves an address to the conversation ID used in the log, from the given user's point of view. */
export function resolveConversationId(userId: string, to: string): string {
  if (!to.startsWith('direct:')) return to;
  const other = parseId('usr', to.slice('direct:'.length), 'to');
  return encodeId('cnv', directConversationRaw(parseId('usr', userId, 'userId'), other));
}
