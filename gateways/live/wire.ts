/**
 * The two frame encodings. With `parley.v1.json`, a WebSocket message holds a frame or an array of frames. With
 * `parley.v1.proto`, it holds one or more varint-delimited frames. Outgoing frames are encoded once and shared by all
 * connections that use the same format. A batch combines the frames pending for one socket.
 */
import { ParleyError } from '../../core/errors.ts';
import { encodeId } from '../../core/ids.ts';
import { messageIdRaw } from '../../core/portable/id-format.ts';
import { getCodec, type Plain } from '../../proto/codec.ts';
import {
  ClientFrameSchema,
  ServerFrameSchema,
  type ServerFrame as ServerFrameMessage,
} from '../../proto/gen/parley/client/v1/session_pb.ts';
import {
  encodeCommitJson,
  encodeCommitProto,
  encodeResultProto,
} from '../../api/codecs/hot-frames.ts';
import { DecodeBudget } from '../../api/codecs/decode-budget.ts';
import { UNSCANNED_LENGTH_MAX } from '../../api/codecs/decode-request.ts';
import { createFieldBudget, FRAMES_MAX, getMessageBudget } from '../../api/codecs/field-budgets.ts';
import { scanJson, scanJsonArray, splitJsonArray } from '../../api/codecs/json-scanner.ts';
import { scanProtobuf } from '../../api/codecs/protobuf-scanner.ts';
import { describeJsonError } from '../../api/codecs/json-syntax-error.ts';
import { decodeSingleReceipt, decodeTextSend } from '../../api/codecs/text-send.ts';
import { getMethod, toDecodeError } from '../../api/codecs/methods.ts';
import type { MethodName } from '../../api/methods/method-names.ts';
import { FRAME_BYTES_MAX } from '../../api/validation/limits.ts';
import type { Commit } from '../../api/methods/caller.ts';
import type { ClientFrame, Response, ServerFrame } from '../../api/methods/contract.ts';

export type Format = 'json' | 'proto';

export interface FrameReader {
  /** Returns true once the connection has ended, in which case the rest of the message is not decoded. */
  isOver(): boolean;
  frame(frame: ClientFrame): void;
  /** `id` is 0 if the frame's ID could not be read either. */
  onUnreadable(error: ParleyError, id: number): void;
}

const clientFrameCodec = getCodec(ClientFrameSchema);
const serverFrameCodec = getCodec(ServerFrameSchema);
const FRAME_BUDGET = getMessageBudget(ClientFrameSchema);
const BATCH_BUDGET = createFieldBudget({
  kind: 'list',
  itemsMax: FRAMES_MAX,
  message: FRAME_BUDGET,
});
/** A frame has one field besides its ID, so the ID is within this many characters of its start or end. */
const ID_DISTANCE_MAX = 100;

/** Reads one WebSocket message. Stops at the first frame whose end cannot be determined. */
export function readMessage(format: Format, data: Buffer, reader: FrameReader): void {
  if (format === 'json') readJson(data, reader);
  else readProto(data, reader);
}

/**
 * Reads frames that arrived individually, as JSON values or as protobuf bytes. A malformed frame does not affect the
 * frames after it. The transport has applied the decode budget.
 */
export function readFrames(format: Format, frames: readonly unknown[], reader: FrameReader): void {
  for (const frame of frames) {
    if (reader.isOver()) return;
    if (format === 'json') readJsonFrame(frame, reader);
    else readProtoFrame(frame as Uint8Array, reader, undefined);
  }
}

/** Encodes a frame in the form used in batches. */
export function encodeFrame(format: Format, frame: ServerFrame): Buffer {
  if (format === 'json') return Buffer.from(JSON.stringify(serverFrameCodec.toJson(frame)));
  return addLengthPrefix(serverFrameCodec.encode(frame));
}

/** Decodes a frame that was encoded by this module. The frame must not have a length prefix. */
export function decodeServerFrame(format: Format, frame: Buffer): Plain<ServerFrameMessage> {
  return format === 'json'
    ? serverFrameCodec.fromJson(JSON.parse(frame.toString()))
    : serverFrameCodec.decode(frame);
}

/** Encodes the reply to a call. The reply is empty if `method` is undefined. */
export function encodeResult(
  format: Format,
  id: number,
  method: MethodName | undefined,
  response: Response,
): Buffer {
  if (method === undefined)
    return format === 'json'
      ? Buffer.from(`{"id":${id},"result":{}}`)
      : encodeFrame(format, { id, result: { response: new Uint8Array(0) } });
  const { output } = getMethod(method);
  if (format === 'json') {
    const json = output.toJson(response as Uint8Array);
    return Buffer.from(`{"id":${id},"result":${JSON.stringify(json)}}`);
  }
  const bytes = response instanceof Uint8Array ? response : output.encode(response as Uint8Array);
  return encodeResultProto(id, bytes);
}

interface CommitFrame {
  readonly id: number;
  readonly conversation: Uint8Array;
  readonly conversationId: string;
  readonly commit: Commit;
}

/** Encodes the reply to a send. */
export function encodeCommit(format: Format, frame: CommitFrame): Buffer {
  const { conversationId, id, commit } = frame;
  const { sequence, timeMs, queued, replayed } = commit;
  const messageId = encodeId('msg', messageIdRaw(timeMs, sequence, frame.conversation));
  const parts = { id, conversationId, sequence, messageId, timeMs, queued, replayed };
  return format === 'proto' ? encodeCommitProto(parts) : encodeCommitJson(parts);
}

function readJson(data: Buffer, reader: FrameReader): void {
  const text = data.toString('utf8');
  if (text.length <= UNSCANNED_LENGTH_MAX) return parseFrames(text, reader);
  if (!/^\s*\[/.test(text)) return scanAndParseFrame(text, reader, new DecodeBudget());
  if (isBatchWithinBudget(text)) return parseFrames(text, reader);
  // Read the frames one by one, so that the valid ones still get their replies.
  const budget = new DecodeBudget();
  for (const frame of splitJsonArray(text)) {
    if (reader.isOver()) return;
    if (/^\s*\{/.test(frame)) scanAndParseFrame(frame, reader, budget);
    else return reader.onUnreadable(malformedError('the message is not an array of frames'), 0);
  }
}

function isBatchWithinBudget(text: string): boolean {
  try {
    scanJsonArray(text, BATCH_BUDGET, new DecodeBudget());
    return true;
  } catch {
    return false;
  }
}

function scanAndParseFrame(text: string, reader: FrameReader, budget: DecodeBudget): void {
  try {
    scanJson(text, FRAME_BUDGET, budget);
  } catch (error) {
    const [, id] =
      /^\s*\{\s*"id"\s*:\s*"?(\d+)/.exec(text.slice(0, ID_DISTANCE_MAX)) ??
      /"id"\s*:\s*"?(\d+)"?\s*\}\s*$/.exec(text.slice(-ID_DISTANCE_MAX)) ??
      [];
    return reader.onUnreadable(toDecodeError(error), readJsonId({ id }));
  }
  parseFrames(text, reader);
}

function parseFrames(text: string, reader: FrameReader): void {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    reader.onUnreadable(
      malformedError(`the message is not valid JSON: ${describeJsonError(text)}`),
      0,
    );
    return;
  }
  const frames: readonly unknown[] = Array.isArray(value) ? value : [value];
  readFrames('json', frames, reader);
}

function readJsonFrame(frame: unknown, reader: FrameReader): void {
  try {
    reader.frame(clientFrameCodec.fromJson(frame));
  } catch (error) {
    reader.onUnreadable(toDecodeError(error), readJsonId(frame));
  }
}

function readProto(data: Buffer, reader: FrameReader): void {
  const budget = data.length > UNSCANNED_LENGTH_MAX ? new DecodeBudget() : undefined;
  let at = 0;
  while (at < data.length && !reader.isOver()) {
    const { value: length, next } = readVarint(data, at);
    if (next === 0 || next + length > data.length)
      return reader.onUnreadable(
        malformedError('the message is not a sequence of delimited frames'),
        0,
      );
    if (length > FRAME_BYTES_MAX)
      return reader.onUnreadable(new ParleyError('FRAME_TOO_LARGE', 'a frame is too large'), 0);
    const bytes = data.subarray(next, next + length);
    at = next + length;
    readProtoFrame(bytes, reader, budget);
  }
}

function readProtoFrame(
  bytes: Uint8Array,
  reader: FrameReader,
  budget: DecodeBudget | undefined,
): void {
  try {
    const common = decodeTextSend(bytes) ?? decodeSingleReceipt(bytes);
    if (common === undefined && budget !== undefined) scanProtobuf(bytes, FRAME_BUDGET, budget);
    // Decoded `bytes` fields are views, and a request can outlive the transport's buffer.
    reader.frame(common ?? clientFrameCodec.decode(Buffer.from(bytes)));
  } catch (error) {
    reader.onUnreadable(toDecodeError(error), readProtoId(bytes));
  }
}

function malformedError(why: string): ParleyError {
  return new ParleyError('MALFORMED', why);
}

function readJsonId(frame: unknown): number {
  if (typeof frame !== 'object' || frame === null) return 0;
  const { id } = frame as { id?: unknown };
  // Don't convert objects to numbers, because an object can override the conversion and make it throw.
  const number = typeof id === 'object' ? 0 : Number(id);
  return Number.isSafeInteger(number) && number > 0 ? number : 0;
}

/** Encoders write the ID first. If it appears anywhere else in the frame, the error is reported without an ID. */
function readProtoId(bytes: Uint8Array): number {
  return bytes[0] === 0x08 ? readVarint(bytes, 1).value : 0;
}

/** `next` is 0 if there is no varint. */
function readVarint(bytes: Uint8Array, at: number): { value: number; next: number } {
  let value = 0;
  for (let i = 0; i < 7; i++) {
    const byte = bytes[at + i];
    if (byte === undefined) break;
    value += (byte & 127) * 2 ** (7 * i);
    if (byte < 128) return { value, next: at + i + 1 };
  }
  return { value: 0, next: 0 };
}

/** Strips the length prefix from a frame in a batch. */
export function stripLengthPrefix(format: Format, frame: Buffer): Buffer {
  return format === 'json' ? frame : frame.subarray(readVarint(frame, 0).next);
}

export function addLengthPrefix(bytes: Uint8Array): Buffer {
  const length = bytes.length;
  const width = length < 128 ? 1 : length < 16_384 ? 2 : length < 2_097_152 ? 3 : 4;
  const out = Buffer.allocUnsafe(width + length);
  let left = length;
  for (let i = 0; i < width - 1; i++) {
    out[i] = (left & 127) | 128;
    left >>>= 7;
  }
  out[width - 1] = left;
  out.set(bytes, width);
  return out;
}

const OPEN = Buffer.from('[');
const COMMA = Buffer.from(',');
const CLOSE = Buffer.from(']');
const BRANCHES_MAX = 4;

/**
 * The frames queued for a socket during this event loop iteration, represented as a path in a tree. Sockets that
 * receive the same frames in the same order share a path, so the frames only have to be concatenated and framed once
 * for all of them.
 */
export class Batch {
  readonly format: Format;
  readonly #parent: Batch | undefined;
  readonly #chunk: Buffer | undefined;
  readonly #count: number;
  /** The size of the frames in bytes, excluding separators. */
  readonly size: number;
  #branches: Batch[] | undefined;
  #payload: Buffer | undefined;
  #framed: Buffer | undefined;

  private constructor(format: Format, before: Batch | undefined, chunk: Buffer | undefined) {
    this.format = format;
    this.#parent = before;
    this.#chunk = chunk;
    this.#count = before === undefined ? 0 : before.#count + 1;
    this.size = before === undefined ? 0 : before.size + (chunk?.length ?? 0);
  }

  /** Returns an empty batch, which is the root of the tree. There is one root per format in each event loop iteration. */
  static root(format: Format): Batch {
    return new Batch(format, undefined, undefined);
  }

  append(chunk: Buffer): Batch {
    const branches = this.#branches;
    if (branches !== undefined)
      for (const branch of branches) if (branch.#chunk === chunk) return branch;
    const branch = new Batch(this.format, this, chunk);
    // Pushing to an empty array would allocate space for 17 branches.
    if (branches === undefined) this.#branches = [branch];
    else if (branches.length < BRANCHES_MAX) branches.push(branch);
    return branch;
  }

  /** Returns the frames in order. Protobuf frames are length-prefixed. */
  frames(): readonly Buffer[] {
    const frames: Buffer[] = this.#chunk === undefined ? [] : [this.#chunk];
    for (let at = this.#parent; at !== undefined; at = at.#parent)
      if (at.#chunk !== undefined) frames.push(at.#chunk);
    return frames.reverse();
  }

  /** The WebSocket message's payload. */
  payload(): Buffer {
    this.#payload ??=
      (this.#count === 1 ? this.#chunk : undefined) ?? Buffer.concat(this.#getParts());
    return this.#payload;
  }

  /** The payload as one unmasked WebSocket frame. */
  framed(): Buffer {
    this.#framed ??= encodeWebSocketFrame(this.#getParts(), this.format === 'json' ? 1 : 2);
    return this.#framed;
  }

  #getParts(): readonly Buffer[] {
    const chunks = this.frames();
    if (chunks.length === 1 || this.format === 'proto') return chunks;
    const parts: Buffer[] = [OPEN];
    for (const [i, chunk] of chunks.entries()) {
      if (i > 0) parts.push(COMMA);
      parts.push(chunk);
    }
    parts.push(CLOSE);
    return parts;
  }
}

/** The largest payloads whose length fits in 7 and in 16 bits (RFC 6455 §5.2). */
export const SHORT_FRAME_BYTES = 125;
export const LONG_FRAME_BYTES = 65_535;

function encodeWebSocketFrame(parts: readonly Buffer[], opcode: number): Buffer {
  let length = 0;
  for (const part of parts) length += part.length;
  const head = length <= SHORT_FRAME_BYTES ? 2 : length <= LONG_FRAME_BYTES ? 4 : 10;
  const frame = Buffer.allocUnsafe(head + length);
  frame[0] = 0x80 | opcode;
  if (head === 2) frame[1] = length;
  else if (head === 4) {
    frame[1] = 126;
    frame.writeUInt16BE(length, 2);
  } else {
    frame[1] = 127;
    frame.writeUInt32BE(0, 2);
    frame.writeUInt32BE(length, 6);
  }
  let at = head;
  for (const part of parts) {
    frame.set(part, at);
    at += part.length;
  }
  return frame;
}
