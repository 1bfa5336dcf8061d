/** Converts SQL UUIDs and timestamps to IDs and milliseconds. */
import {
  decodeId,
  decodeUuid,
  encodeId,
  encodeUuid,
  type DeviceId,
  type IdPrefix,
  type SessionId,
  type UserId,
} from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import type { Row } from './database.ts';
import type { TimePosition } from '../../core/paging/time-pages.ts';

export function toUuid(prefix: IdPrefix, id: string): string {
  const raw = decodeId(prefix, id);
  invariant(raw !== undefined, 'identity-rows.id', { prefix });
  return encodeUuid(raw);
}

export function readUserId(row: Row, column = 'user_id'): UserId {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- decode boundary
  return readId('usr', row, column) as UserId;
}

export function readDeviceId(row: Row): DeviceId {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- decode boundary
  return readId('dev', row, 'device_id') as DeviceId;
}

export function readSessionId(row: Row): SessionId {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- decode boundary
  return readId('ses', row, 'session_id') as SessionId;
}

export function readId(prefix: IdPrefix, row: Row, column: string): string {
  const raw = decodeUuid(readText(row, column));
  invariant(raw !== undefined, 'identity-rows.uuid', { column });
  return encodeId(prefix, raw);
}

export function readText(row: Row, column: string): string {
  const value = row[column];
  invariant(typeof value === 'string', 'identity-rows.text', { column });
  return value;
}

/**
 * Reads an enum value. If a newer version wrote a value that is unknown here, falls back to the first value, which is
 * the default.
 */
export function readEnum<T extends string>(row: Row, column: string, set: readonly [T, ...T[]]): T {
  const value = readText(row, column);
  return set.find((each) => each === value) ?? set[0];
}

/** Reads integers, including 64-bit integers returned as text. */
export function readNumber(row: Row, column: string): number {
  const value = Number(row[column]);
  invariant(Number.isSafeInteger(value), 'identity-rows.number', { column });
  return value;
}

export function readTime(row: Row, column: string): number {
  const time = readOptionalTime(row, column);
  invariant(time !== undefined, 'identity-rows.time', { column });
  return time;
}

export function readOptionalTime(row: Row, column: string): number | undefined {
  const value = row[column];
  return value instanceof Date ? value.getTime() : undefined;
}

export function readBytes(row: Row, column: string): Uint8Array {
  const value = row[column];
  invariant(value instanceof Uint8Array, 'identity-rows.bytes', { column });
  return value;
}

/** The end of a query for a page of a `TimeList`. Parameters `first` and `first + 1` come from `toPositionValues`. */
export function orderFromPosition(timeColumn: string, idColumn: string, first: number): string {
  const time = `date_trunc('milliseconds', coalesce(${timeColumn}, 'epoch'))`;
  return `and (${time} < $${first} or (${time} = $${first} and ${idColumn} > $${first + 1}))
    order by ${time} desc, ${idColumn}`;
}

export function toPositionValues(
  prefix: IdPrefix,
  after: TimePosition | undefined,
): (Date | string | null)[] {
  return after === undefined
    ? ['infinity', null]
    : [new Date(after.timeMs), toUuid(prefix, after.id)];
}
