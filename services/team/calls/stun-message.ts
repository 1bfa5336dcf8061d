/** Encodes STUN requests and reads the attributes of responses (RFC 5389). */
import { createHmac, randomBytes } from 'node:crypto';

export type StunAttribute = readonly [type: number, value: Buffer];

const HEADER_BYTES = 20;
const MAGIC_COOKIE = 0x2112a442;
const MESSAGE_INTEGRITY = 0x08;
const INTEGRITY_BYTES = 24;

/** Signs the request if `key` is set. */
export function encodeStunRequest(
  method: number,
  attributes: readonly StunAttribute[],
  key?: Buffer,
): Buffer {
  const message = Buffer.concat([randomBytes(HEADER_BYTES), ...attributes.map(encodeAttribute)]);
  message.writeUInt16BE(method, 0);
  message.writeUInt16BE(message.length - HEADER_BYTES + (key ? INTEGRITY_BYTES : 0), 2);
  message.writeUInt32BE(MAGIC_COOKIE, 4);
  if (key === undefined) return message;
  const signature = createHmac('sha1', key).update(message).digest();
  return Buffer.concat([message, encodeAttribute([MESSAGE_INTEGRITY, signature])]);
}

/** Returns undefined unless `bytes` starts with a complete message that has the request's transaction ID. */
export function readStunResponse(bytes: Buffer, request: Buffer): Map<number, Buffer> | undefined {
  if (!bytes.subarray(4, HEADER_BYTES).equals(request.subarray(4, HEADER_BYTES))) return undefined;
  const end = HEADER_BYTES + bytes.readUInt16BE(2);
  if (bytes.length < end) return undefined;
  const attributes = new Map<number, Buffer>();
  for (let at = HEADER_BYTES; at + 4 <= end;) {
    const length = bytes.readUInt16BE(at + 2);
    if (at + 4 + length > end) return undefined;
    attributes.set(bytes.readUInt16BE(at), bytes.subarray(at + 4, at + 4 + length));
    at += 4 + Math.ceil(length / 4) * 4;
  }
  return attributes;
}

function encodeAttribute([type, value]: StunAttribute): Buffer {
  const bytes = Buffer.alloc(4 + Math.ceil(value.length / 4) * 4);
  bytes.writeUInt16BE(type, 0);
  bytes.writeUInt16BE(value.length, 2);
  value.copy(bytes, 4);
  return bytes;
}
