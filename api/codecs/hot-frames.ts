/**
 * Hand-written encoders for the frames on the message hot path (plain text in, rows and commits out).
 * hot-frames.test.ts verifies that they produce the same bytes as the codec. For a 1 KiB row, they reduce encoding time
 * from 13 to 2 µs for protobuf, from 9 to 3 µs for JSON, and from 5 to 1 µs for content.
 */
import { isUtf8 } from 'node:buffer';
import {
  ID_BYTES,
  ID_CHARACTERS,
  UUID_CHARACTERS,
  writeIdDigits,
  writeIdPrefix,
  writeUuid,
  type IdPrefix,
} from '../../core/ids.ts';
import type { ReceiptsPayload } from '../../core/wire/link-payload.ts';
import { widenHold } from '../../core/wire/record.ts';
import { revealsDevice, ROW_AT, ROW_FLAG, type RowView } from '../../core/commands/row.ts';
import type { Commit } from '../methods/caller.ts';

/** The fields of a row frame in their text form. */
export interface RowFrameFields {
  readonly conversationId: string;
  readonly epoch: number;
  readonly head: number;
  readonly sequence: number;
  readonly timeMs: number;
  readonly senderUserId: string;
  readonly senderDeviceId: string;
  readonly outboxId: string;
  readonly clientSeq: number;
  readonly clientMessageId: string;
}

/** The conversation that a pushed row belongs to. */
export interface RowPlace {
  readonly conversation: Uint8Array;
  readonly epoch: number;
  readonly head: number;
}

export interface CommitFields extends Commit {
  readonly conversationId: string;
  readonly messageId: string;
}

interface CommitFrameFields extends CommitFields {
  readonly id: number;
}

/** Enough for the IDs, numbers and tags of one commit or receipt. */
const SCRATCH_BYTES = 1024;
/** A scratch buffer whose contents are not preserved between calls. Every writer copies its output before returning. */
const SCRATCH: Buffer = Buffer.alloc(SCRATCH_BYTES);
const LENGTH_DELIMITED = 2;
const VARINT_MAX_BYTES = 8;
const ID_FIELD_BYTES = 2 + ID_CHARACTERS;
const UUID_FIELD_BYTES = 2 + UUID_CHARACTERS;

/** Encodes Content{message{text{body}}} as protobuf. */
export function encodeTextContent(text: string): Uint8Array {
  const length = Buffer.byteLength(text, 'utf8');
  const inText = 1 + varintBytes(length) + length;
  const inMessage = 1 + varintBytes(inText) + inText;
  const bytes = Buffer.allocUnsafe(1 + varintBytes(inMessage) + inMessage);
  let at = writeTag(bytes, 0, 1, inMessage);
  at = writeTag(bytes, at, 1, inText);
  at = writeTag(bytes, at, 1, length);
  bytes.write(text, at, 'utf8');
  return bytes;
}

/** Returns the text of a Content that contains only text, or undefined if it contains anything else. */
export function decodeTextContent(body: Uint8Array): string | undefined {
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.length);
  let at = 0;
  for (let depth = 0; depth < 3; depth++) {
    if (bytes[at] !== 0x0a) return undefined;
    at++;
    let length = 0;
    for (let shift = 0; ; shift += 7) {
      const byte = bytes[at++];
      if (byte === undefined || shift > 21) return undefined;
      length |= (byte & 127) << shift;
      if (byte < 128) break;
    }
    // Another field follows at this depth, so this is more than plain text.
    if (at + length !== bytes.length) return undefined;
  }
  const text = bytes.subarray(at);
  return isUtf8(text) ? text.toString('utf8') : undefined;
}

/** Encodes `{"rows":{"items":[…]}}` with one row. `bodyJson` is undefined if the row does not have a body. */
export function encodeRowJson(parts: RowFrameFields, bodyJson: string | undefined): Buffer {
  const { conversationId, epoch, head, sequence, timeMs, clientSeq } = parts;
  const row =
    numberField('sequence', sequence) +
    numberField('timeMs', timeMs) +
    stringField('senderUserId', parts.senderUserId) +
    stringField('senderDeviceId', parts.senderDeviceId) +
    stringField('outboxId', parts.outboxId) +
    numberField('clientSeq', clientSeq) +
    stringField('clientMessageId', parts.clientMessageId) +
    (bodyJson === undefined ? '' : `,"body":${bodyJson}`);
  const item =
    stringField('conversationId', conversationId) +
    numberField('epoch', epoch) +
    numberField('head', head);
  return Buffer.from(`{"rows":{"items":[{${item.slice(1)},"rows":[{${row.slice(1)}}]}]}}`, 'utf8');
}

/**
 * Encodes the same frame as a varint-delimited ServerFrame. It writes the IDs straight from the row, without creating
 * strings. `body` is a protobuf-encoded parley.v1.Content.
 */
export function encodeRowProto(
  row: RowView,
  place: RowPlace,
  body: Uint8Array | undefined,
): Buffer {
  const { bytes, sequence, timeMs, clientSeq } = row;
  const hasSender = hasId(bytes, ROW_AT.sender);
  const hasDevice = hasId(bytes, ROW_AT.device) && revealsDevice(row);
  const hasOutbox = row.has(ROW_FLAG.outbox);
  const hasMessageId = hasId(bytes, ROW_AT.clientMessageId);
  const inRow =
    numberBytes(sequence) +
    numberBytes(timeMs) +
    numberBytes(clientSeq) +
    (Number(hasSender) + Number(hasDevice)) * ID_FIELD_BYTES +
    (Number(hasOutbox) + Number(hasMessageId)) * UUID_FIELD_BYTES +
    (body === undefined ? 0 : 1 + varintBytes(body.length) + body.length);
  const itemHead = ID_FIELD_BYTES + numberBytes(place.epoch) + numberBytes(place.head);
  const inItem = itemHead + 1 + varintBytes(inRow) + inRow;
  const inRows = 1 + varintBytes(inItem) + inItem;
  const inFrame = 1 + varintBytes(inRows) + inRows;
  const out = Buffer.allocUnsafe(varintBytes(inFrame) + inFrame);
  let at = writeVarint(out, 0, inFrame);
  at = writeTag(out, at, 6, inRows);
  at = writeTag(out, at, 1, inItem);
  at = writeIdDigits(out, beginId(out, at, 1, 'cnv'), place.conversation, 0);
  at = writeNumber(out, at, 2, place.epoch);
  at = writeNumber(out, at, 3, place.head);
  at = writeTag(out, at, 4, inRow);
  at = writeNumber(out, at, 1, sequence);
  at = writeNumber(out, at, 2, timeMs);
  if (hasSender) at = writeIdDigits(out, beginId(out, at, 3, 'usr'), bytes, ROW_AT.sender);
  if (hasDevice) at = writeIdDigits(out, beginId(out, at, 4, 'dev'), bytes, ROW_AT.device);
  if (hasOutbox) at = writeUuid(out, writeTag(out, at, 5, UUID_CHARACTERS), bytes, ROW_AT.outbox);
  at = writeNumber(out, at, 6, clientSeq);
  if (hasMessageId)
    at = writeUuid(out, writeTag(out, at, 7, UUID_CHARACTERS), bytes, ROW_AT.clientMessageId);
  if (body === undefined) return out;
  at = writeTag(out, at, 8, body.length);
  out.set(body, at);
  return out;
}

export function encodeCommitJson(parts: CommitFrameFields): Buffer {
  const { id, conversationId, sequence, messageId, timeMs, queued, replayed } = parts;
  const commit =
    stringField('conversationId', conversationId) +
    numberField('sequence', sequence) +
    stringField('messageId', messageId) +
    numberField('timeMs', timeMs) +
    numberField('queued', queued) +
    (replayed ? ',"replayed":true' : '');
  return Buffer.from(`{"id":${id},"commit":{${commit.slice(1)}}}`, 'latin1');
}

export function encodeCommitProto(parts: CommitFrameFields): Buffer {
  const commit = SCRATCH;
  const length = writeCommit(commit, parts);
  const idLength = parts.id === 0 ? 0 : 1 + varintBytes(parts.id);
  const inFrame = idLength + 1 + varintBytes(length) + length;
  const out = Buffer.allocUnsafe(varintBytes(inFrame) + inFrame);
  let at = writeVarint(out, 0, inFrame);
  at = writeNumber(out, at, 1, parts.id);
  at = writeTag(out, at, 3, length);
  commit.copy(out, at, 0, length);
  return out;
}

/** Encodes a PublishResponse that contains a commit. */
export function encodePublishCommit(parts: CommitFields): Buffer {
  const length = writeCommit(SCRATCH, parts);
  const out = Buffer.allocUnsafe(1 + varintBytes(length) + length);
  SCRATCH.copy(out, writeTag(out, 0, 1, length), 0, length);
  return out;
}

function writeCommit(commit: Buffer, parts: CommitFields): number {
  let length = writeAscii(commit, 0, 1, parts.conversationId);
  length = writeNumber(commit, length, 2, parts.sequence);
  length = writeAscii(commit, length, 3, parts.messageId);
  length = writeNumber(commit, length, 4, parts.timeMs);
  length = writeNumber(commit, length, 5, parts.queued);
  return writeNumber(commit, length, 6, parts.replayed ? 1 : 0);
}

/**
 * Encodes the reply to a call. A response can be a whole page of history, so we avoid copying it by building the frame
 * in place when its buffer has enough headroom.
 */
export function encodeResultProto(id: number, response: Uint8Array): Buffer {
  const { length } = response;
  // An empty response is omitted, like any default value.
  const inResult = length === 0 ? 0 : 1 + varintBytes(length) + length;
  const idLength = id === 0 ? 0 : 1 + varintBytes(id);
  const inFrame = idLength + 1 + varintBytes(inResult) + inResult;
  const size = varintBytes(inFrame) + inFrame;
  const around = widenHold(response, size - length);
  const out = around ?? Buffer.allocUnsafe(size);
  let at = writeVarint(out, 0, inFrame);
  at = writeNumber(out, at, 1, id);
  at = writeTag(out, at, 4, inResult);
  if (length === 0) return out;
  at = writeTag(out, at, 1, length);
  if (around === undefined) out.set(response, at);
  return out;
}

/**
 * Encodes a `receipts` frame containing either the peer's markers or the user's own. Group receipt counts go through
 * the regular codec.
 */
export function encodeReceiptsProto(
  conversationId: string,
  receipts: Exclude<ReceiptsPayload, { is: 'counts' | 'thread' }>,
): Buffer {
  const marks = SCRATCH;
  let length = 0;
  if (receipts.is === 'peer') {
    length = writeIdDigits(marks, beginId(marks, length, 1, 'usr'), receipts.user, 0);
    length = writeNumber(marks, length, 2, receipts.deliveredThrough);
    length = writeNumber(marks, length, 3, receipts.readThrough);
    length = writeNumber(marks, length, 4, receipts.timeMs);
  } else {
    length = writeNumber(marks, length, 1, receipts.readThrough);
    length = writeNumber(marks, length, 2, receipts.deliveredThrough);
    length = writeNumber(marks, length, 3, receipts.unreadCount);
    length = writeNumber(marks, length, 4, receipts.mentionCount);
    length = writeNumber(marks, length, 5, receipts.head);
  }
  const inReceipts = 2 + conversationId.length + 1 + varintBytes(length) + length;
  const inFrame = 1 + varintBytes(inReceipts) + inReceipts;
  const out = Buffer.allocUnsafe(varintBytes(inFrame) + inFrame);
  let at = writeVarint(out, 0, inFrame);
  at = writeTag(out, at, 9, inReceipts);
  at = writeAscii(out, at, 1, conversationId);
  at = writeTag(out, at, receipts.is === 'peer' ? 2 : 4, length);
  marks.copy(out, at, 0, length);
  return out;
}

function hasId(bytes: Uint8Array, at: number): boolean {
  for (let i = at; i < at + ID_BYTES; i++) if (bytes[i] !== 0) return true;
  return false;
}

/** Writes an ID field up to its digits. */
function beginId(bytes: Buffer, at: number, field: number, prefix: IdPrefix): number {
  return writeIdPrefix(bytes, writeTag(bytes, at, field, ID_CHARACTERS), prefix);
}

/** Returns the number of bytes that `writeNumber` writes. */
function numberBytes(value: number): number {
  return value === 0 ? 0 : 1 + varintBytes(value);
}

function varintBytes(value: number): number {
  let count = 1;
  for (let limit = 128; value >= limit; limit *= 128) count++;
  return count;
}

function writeVarint(bytes: Buffer, at: number, value: number): number {
  let rest = value;
  let end = at;
  for (let i = 0; i < VARINT_MAX_BYTES && rest >= 128; i++) {
    bytes[end++] = (rest & 127) | 128;
    rest = Math.floor(rest / 128);
  }
  bytes[end++] = rest;
  return end;
}

function writeTag(bytes: Buffer, at: number, field: number, length: number): number {
  bytes[at] = field * 8 + LENGTH_DELIMITED;
  return writeVarint(bytes, at + 1, length);
}

/** Omits default values. */
function writeNumber(bytes: Buffer, at: number, field: number, value: number): number {
  if (value === 0) return at;
  bytes[at] = field * 8;
  return writeVarint(bytes, at + 1, value);
}

/** IDs and UUIDs are ASCII and at most 127 characters long. */
function writeAscii(bytes: Buffer, at: number, field: number, text: string): number {
  if (text === '') return at;
  const start = writeTag(bytes, at, field, text.length);
  for (let i = 0; i < text.length; i++) bytes[start + i] = text.charCodeAt(i);
  return start + text.length;
}

function numberField(name: string, value: number): string {
  return value === 0 ? '' : `,"${name}":${value}`;
}

/** IDs and UUIDs never need JSON escaping. */
function stringField(name: string, value: string): string {
  return value === '' ? '' : `,"${name}":"${value}"`;
}
