/** JSON and protobuf encodings for the API's scalar types. */
import { ScalarType } from '@bufbuild/protobuf';
import { type BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { DecodeError } from './decode-error.ts';
import type { JsonValue } from './json-value.ts';
import type { WireReader } from './wire-reader.ts';

export interface Scalar {
  readonly wire: WireType;
  readonly zero: unknown;
  readonly fromJson: (value: unknown, path: string) => unknown;
  readonly toJson: (value: unknown) => JsonValue;
  readonly read: (reader: WireReader, path: string) => unknown;
  readonly write: (writer: BinaryWriter, value: unknown) => void;
  readonly isZero: (value: unknown) => boolean;
}

export function getScalar(type: ScalarType): Scalar {
  switch (type) {
    case ScalarType.STRING:
      return TEXT;
    case ScalarType.BOOL:
      return FLAG;
    case ScalarType.BYTES:
      return BYTES;
    case ScalarType.INT32:
      return INT32;
    case ScalarType.INT64:
      return INT64;
    default:
      throw new DecodeError('malformed', `scalar type ${type} is not supported`);
  }
}

const TEXT: Scalar = {
  wire: WireType.LengthDelimited,
  zero: '',
  fromJson: (value, path) => {
    if (typeof value !== 'string') throw new DecodeError('bad-field', path, 'must be a string');
    return value;
  },
  toJson: (value) => value as string,
  read: (reader, path) => reader.readText(path),
  write: (writer, value) => writer.string(value as string),
  isZero: (value) => value === '',
};

/** An entry of an update mask. Proto names are converted, so that handlers see only JSON names. */
export const FIELD_PATH: Scalar = {
  ...TEXT,
  fromJson: (value, path) => toJsonName(TEXT.fromJson(value, path) as string),
  read: (reader, path) => toJsonName(reader.readText(path)),
};

/** Converts `display_name` to `displayName`. */
export function toJsonName(name: string): string {
  return name.replaceAll(/_([a-z])/g, (_all, letter: string) => letter.toUpperCase());
}

const FLAG: Scalar = {
  wire: WireType.Varint,
  zero: false,
  fromJson: (value, path) => {
    if (value === true || value === 'true') return true;
    if (value === false || value === 'false') return false;
    throw new DecodeError('bad-field', path, 'must be true or false');
  },
  toJson: (value) => value as boolean,
  read: (reader) => reader.bool(),
  write: (writer, value) => writer.bool(value as boolean),
  isZero: (value) => value === false,
};

/** Both base64 alphabets are accepted, with or without padding. */
export const BASE64: RegExp = /^[A-Za-z0-9+/_-]*={0,2}$/;

const BYTES: Scalar = {
  wire: WireType.LengthDelimited,
  zero: new Uint8Array(0),
  fromJson: (value, path) => {
    if (typeof value !== 'string' || !BASE64.test(value))
      throw new DecodeError('bad-field', path, 'must be base64');
    return new Uint8Array(Buffer.from(value, 'base64'));
  },
  toJson: (value) => Buffer.from(value as Uint8Array).toString('base64'),
  read: (reader) => reader.bytes(),
  write: (writer, value) => writer.bytes(value as Uint8Array),
  isZero: (value) => (value as Uint8Array).length === 0,
};

function parseJsonInteger(value: unknown, path: string, min: number, max: number): number {
  const number = typeof value === 'string' && /^-?[0-9]{1,16}$/.test(value) ? Number(value) : value;
  if (typeof number !== 'number' || !Number.isInteger(number) || number < min || number > max)
    throw new DecodeError('bad-field', path, 'must be an integer within the allowed range');
  return number;
}

const INT32: Scalar = {
  wire: WireType.Varint,
  zero: 0,
  fromJson: (value, path) => parseJsonInteger(value, path, -(2 ** 31), 2 ** 31 - 1),
  toJson: (value) => value as number,
  read: (reader) => reader.int32(),
  write: (writer, value) => writer.int32(value as number),
  isZero: (value) => value === 0,
};

const INT64: Scalar = {
  wire: WireType.Varint,
  zero: 0,
  fromJson: (value, path) =>
    parseJsonInteger(value, path, -Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
  toJson: (value) => value as number,
  read: (reader, path) => {
    const value = reader.readInt64();
    if (!Number.isSafeInteger(value)) throw new DecodeError('bad-field', path);
    return value;
  },
  // A small unsigned number has the same varint encoding in 32 and 64 bits, so it does not need a bigint.
  write: (writer, value) =>
    (value as number) >= 0 && (value as number) < 2 ** 32
      ? writer.uint32(value as number)
      : writer.int64(value as number),
  isZero: (value) => value === 0,
};

/** Encoded as `bytes` in protobuf and as an inline value in JSON. */
export const INLINE: Scalar = {
  wire: WireType.LengthDelimited,
  zero: new Uint8Array(0),
  fromJson: (value) => value,
  toJson: (value) => value as JsonValue,
  read: (reader) => reader.bytes(),
  write: (writer, value) => writer.bytes(value as Uint8Array),
  isZero: (value) => value instanceof Uint8Array && value.length === 0,
};
