/** A connected device, and its encoding on Links. */
import { toDataView } from '../bytes.ts';
import { ID_BYTES } from '../ids.ts';

/** Times are relative, because clocks differ between nodes. */
export interface LiveConnection {
  readonly user: Uint8Array;
  readonly device: Uint8Array;
  /** The time since the client last sent anything. */
  readonly heardMs: number;
  /** The time since the last user activity, or Infinity if there has been none. */
  readonly usedMs: number;
}

/** A user ID, a device ID, and the two times as f64. */
const CONNECTION_BYTES = 48;
const HEARD_AT = 32;
const USED_AT = 40;

export function encodeConnections(connections: readonly LiveConnection[]): Uint8Array {
  const bytes = new Uint8Array(connections.length * CONNECTION_BYTES);
  const view = toDataView(bytes);
  for (const [i, { user, device, heardMs, usedMs }] of connections.entries()) {
    const at = i * CONNECTION_BYTES;
    bytes.set(user, at);
    bytes.set(device, at + ID_BYTES);
    view.setFloat64(at + HEARD_AT, heardMs, true);
    view.setFloat64(at + USED_AT, usedMs, true);
  }
  return bytes;
}

/** `ageMs` is the time since the bytes were encoded. The IDs are views of `bytes`. */
export function decodeConnections(bytes: Uint8Array, ageMs = 0): LiveConnection[] {
  const view = toDataView(bytes);
  const connections: LiveConnection[] = [];
  for (let at = 0; at + CONNECTION_BYTES <= bytes.length; at += CONNECTION_BYTES)
    connections.push({
      user: bytes.subarray(at, at + ID_BYTES),
      device: bytes.subarray(at + ID_BYTES, at + HEARD_AT),
      heardMs: view.getFloat64(at + HEARD_AT, true) + ageMs,
      usedMs: view.getFloat64(at + USED_AT, true) + ageMs,
    });
  return connections;
}
