/** Hints, and their encoding between nodes. */
import { text, utf8 } from '../bytes.ts';

/** A best-effort signal to a user's connected devices that some of the user's data has changed. */
export interface UserHint {
  readonly userId: string;
  /** Names the data that the devices should fetch again, such as `userData`. */
  readonly topic: string;
  /** The device that made the change, which needs no hint. */
  readonly exceptDeviceId?: string;
  /** If set, only this device receives the hint. */
  readonly deviceId?: string;
  /** Content that is not stored and so cannot be fetched, such as a call signal. */
  readonly data?: string;
}

export function encodeHint(hint: UserHint): Uint8Array {
  return utf8(JSON.stringify(hint));
}

export function decodeHint(bytes: Uint8Array): UserHint {
  // The cast is safe because only `encodeHint` on a node of this cluster writes these bytes.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return JSON.parse(text(bytes)) as UserHint;
}
