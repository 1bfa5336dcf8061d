/**
 * Passes messages through @connectrpc/connect. The library handles the protocols: envelopes, trailers, compression and
 * deadlines. As on every other transport, the messages themselves are read and written by the contract's own codec, so
 * an unknown field or invalid text is rejected with the same reason everywhere. Each encoding therefore has a
 * pass-through type. For protobuf, this is a message with no declared fields, which preserves all fields as unknown
 * fields. For JSON, it is a string that holds the text.
 */
import {
  create,
  fromBinary,
  toBinary,
  type DescMessage,
  type JsonReadOptions,
  type Message,
} from '@bufbuild/protobuf';
import {
  EmptySchema,
  StringValueSchema,
  type Empty,
  type StringValue,
} from '@bufbuild/protobuf/wkt';
import type { Codec } from '../../proto/codec.ts';
import { parseJsonObject } from '../http/json-body.ts';
import type { Format } from '../wire.ts';

/** Messages of `type` are exchanged with the library and are opaque to all other code. */
export interface Encoding {
  readonly format: Format;
  readonly type: DescMessage;
  /** Returns the message as received: a JSON value or protobuf bytes. */
  unwrap(carried: Message): unknown;
  /** Throws the codec's errors. */
  read(codec: Codec<Message>, carried: Message): object;
  /** `message` is an object or its protobuf bytes. */
  write(codec: Codec<Message>, message: object): Message;
  /** Wraps an already encoded message: JSON text or protobuf bytes. */
  wrap(encoded: Buffer): Message;
}

export const PROTOBUF: Encoding = {
  format: 'proto',
  type: EmptySchema,
  unwrap: (carried) => toBinary(EmptySchema, carried as Empty),
  read: (codec, carried) => codec.decode(toBinary(EmptySchema, carried as Empty)),
  write: (codec, message) => fromBinary(EmptySchema, codec.encode(message)),
  wrap: (encoded) => fromBinary(EmptySchema, encoded),
};

export const JSON_TEXT: Encoding = {
  format: 'json',
  type: StringValueSchema,
  unwrap: (carried) => parseJsonObject((carried as StringValue).value),
  read: (codec, carried) => codec.fromJson(parseJsonObject((carried as StringValue).value)),
  write: (codec, message) => wrapText(JSON.stringify(codec.toJson(message))),
  wrap: (encoded) => wrapText(encoded.toString()),
};

function wrapText(value: string): Message {
  return create(StringValueSchema, { value });
}

/** Invalid UTF-8 is rejected, not replaced. */
const UTF8 = new TextDecoder('utf-8', { fatal: true });

/** Converts between the library and the wire, so that the library's string value is the message's raw JSON text. */
export const JSON_OPTIONS: Partial<JsonReadOptions> & {
  readonly textDecoder: { decode(bytes?: Uint8Array): string };
  readonly textEncoder: { encode(json?: string): Uint8Array };
} = {
  textDecoder: { decode: (bytes) => JSON.stringify(UTF8.decode(bytes)) },
  textEncoder: { encode: (json = '""') => Buffer.from(JSON.parse(json) as string) },
};
