/**
 * A hand-written protobuf encoder for pages of messages. Message pages are the most frequent read, and the
 * general-purpose codec is five times slower. message-writer.test.ts checks that both encoders produce the same bytes.
 */
import { allocateTransient, EMPTY } from '../../core/bytes.ts';
import { writeIdDigits } from '../../core/ids.ts';
import {
  ROW_AT,
  ROW_FIXED_BYTES,
  ROW_FLAG,
  RowView,
  revealsDevice,
} from '../../core/commands/row.ts';
import { messageIdRaw } from '../../core/portable/id-format.ts';
import { getCodec, type Plain } from '../../proto/codec.ts';
import type {
  ScanAnswer,
  ScannedMessage,
} from '../../proto/gen/parley/broker/v1/search_link_pb.ts';
import { ReactionCountSchema } from '../../proto/gen/parley/v1/types_pb.ts';
import { decodeOverlay, NO_OVERLAY, type Overlay } from '../conversation/overlay.ts';
import { tallyReactions } from '../conversation/reactions.ts';
import type { CurrentRow } from '../runtime/contract.ts';
import { encodeMessage, type Reader } from './render.ts';

/** Field numbers of parley.v1.Message. */
const FIELD = {
  sequence: 1,
  timeMs: 2,
  sender: 3,
  device: 4,
  outbox: 5,
  clientSeq: 6,
  clientMessageId: 7,
  content: 8,
  reactions: 12,
  changeSequence: 13,
  messageId: 14,
} as const;

/** Field numbers of parley.broker.v1.ScansAnswer, ScanAnswer and ScannedMessage. */
const SCANS_FIELD = { answers: 1 } as const;
const SCAN_FIELD = { denied: 1, messages: 2, restLast: 3, restTimeMs: 4, channelName: 5 } as const;
const SCANNED_FIELD = { sequence: 1, timeMs: 2, sender: 3, content: 4 } as const;

const reactionCodec = getCodec(ReactionCountSchema);

const VARINT = 0;
const BYTES = 2;
const ID_TEXT_BYTES = 30;
const UUID_TEXT_BYTES = 36;
/** An upper bound on the size of a message, excluding its body. */
const HEAD_BYTES_MAX = 320;
const HYPHEN = 45;
const PREFIX = { usr: encodePrefix('usr_'), dev: encodePrefix('dev_'), msg: encodePrefix('msg_') };

function encodePrefix(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

/** The two hex characters for each byte value, with the first character in the low byte. */
const HEX = new Uint16Array(256);
for (let i = 0; i < 256; i++) {
  const digits = i.toString(16).padStart(2, '0');
  HEX[i] = digits.charCodeAt(0) | (digits.charCodeAt(1) << 8);
}

/** Large enough for most pages. A larger page gets its own buffer. */
const SCRATCH_BYTES = 512 * 1024;
const SCRATCH = new Uint8Array(SCRATCH_BYTES);

/**
 * Encodes the rows as `repeated Message` with the given field number, and appends `rest`. The result is only valid
 * until the next call. The buffer is reused because allocating one per page accounted for most of a store's GC
 * pressure.
 */
export function encodeMessages(
  field: number,
  reader: Reader,
  rows: readonly CurrentRow[],
  rest: Uint8Array,
): Uint8Array {
  const heads = rows.length * (HEAD_BYTES_MAX - ROW_FIXED_BYTES) + HEAD_BYTES_MAX;
  const out = new PageWriter(rows.reduce((sum, { row }) => sum + row.length, heads + rest.length));
  for (const current of rows) {
    const overlay = current.overlay.length === 0 ? NO_OVERLAY : decodeOverlay(current.overlay);
    // Edited messages, deleted messages and thread roots are rare, so they use the general codec.
    const isPlain = !overlay.deleted && overlay.editCount === 0 && overlay.thread === undefined;
    const row = new RowView(current.row);
    const isErased = overlay === NO_OVERLAY && row.has(ROW_FLAG.redacted);
    if (isPlain && !isErased) out.message(field, reader, row, overlay);
    else out.bytes(field, encodeMessage(reader, current));
  }
  out.raw(rest);
  return out.finish();
}

/** Encodes one Message that the general codec embeds in a response. The result outlives the next page. */
export function encodeTransientMessage(reader: Reader, row: CurrentRow): Uint8Array {
  const page = encodeMessages(1, reader, [row], EMPTY);
  // Skip the one-byte tag and the length, which is a varint.
  const start = page.findIndex((byte, i) => i > 0 && byte < 128) + 1;
  const message = allocateTransient(page.length - start);
  message.set(page.subarray(start));
  return message;
}

/** Encodes a ScansAnswer. As with `encodeMessages`, the result is only valid until the next page is encoded. */
export function encodeScanAnswers(answers: readonly Plain<ScanAnswer>[]): Uint8Array {
  const out = new PageWriter(0);
  for (const answer of answers) out.scanAnswer(answer);
  return out.finish();
}

class PageWriter {
  #out: Uint8Array;
  #at = 0;

  constructor(size: number) {
    this.#out = size <= SCRATCH_BYTES ? SCRATCH : new Uint8Array(size);
  }

  finish(): Uint8Array {
    return this.#out.subarray(0, this.#at);
  }

  bytes(field: number, value: Uint8Array): void {
    this.#reserve(value.length + 16);
    this.#tag(field, BYTES);
    this.#varint(value.length);
    this.#copy(value);
  }

  raw(value: Uint8Array): void {
    this.#reserve(value.length);
    this.#copy(value);
  }

  /** The overlay must not contain anything other than reactions. */
  message(field: number, reader: Reader, row: RowView, overlay: Overlay): void {
    const body = row.has(ROW_FLAG.redacted) ? undefined : row.body;
    this.#reserve((body?.length ?? 0) + HEAD_BYTES_MAX);
    this.#tag(field, BYTES);
    // Reserve three bytes for the length, and close the gap later if the length needs fewer bytes.
    const lengthAt = this.#at;
    this.#at += 3;
    this.#writeHeader(row, reader);
    if (body !== undefined) {
      this.#tag(FIELD.content, BYTES);
      this.#varint(body.length);
      this.#copy(body);
    } else this.#number(11, 1);
    if (overlay.rest.length > 0) this.#writeReactions(overlay.rest, reader.slot);
    this.#number(FIELD.changeSequence, overlay.changeSequence || row.sequence);
    const messageId = messageIdRaw(row.timeMs, row.sequence, reader.raw);
    this.#id(FIELD.messageId, PREFIX.msg, messageId, 0);
    this.#endMessage(lengthAt);
  }

  scanAnswer({ denied, messages, restLast, restTimeMs, channelName }: Plain<ScanAnswer>): void {
    this.#reserve(HEAD_BYTES_MAX);
    this.#tag(SCANS_FIELD.answers, BYTES);
    const lengthAt = this.#at;
    this.#at += 3;
    this.#number(SCAN_FIELD.denied, Number(denied));
    for (const message of messages) this.#writeScanned(message);
    this.#reserve(HEAD_BYTES_MAX);
    this.#number(SCAN_FIELD.restLast, restLast);
    this.#number(SCAN_FIELD.restTimeMs, restTimeMs);
    if (channelName !== '') this.bytes(SCAN_FIELD.channelName, Buffer.from(channelName));
    this.#endMessage(lengthAt);
  }

  #writeScanned({ sequence, timeMs, sender, content }: Plain<ScannedMessage>): void {
    this.#reserve(HEAD_BYTES_MAX);
    this.#tag(SCAN_FIELD.messages, BYTES);
    const lengthAt = this.#at;
    this.#at += 3;
    this.#number(SCANNED_FIELD.sequence, sequence);
    this.#number(SCANNED_FIELD.timeMs, timeMs);
    this.bytes(SCANNED_FIELD.sender, sender);
    if (content.length > 0) this.bytes(SCANNED_FIELD.content, content);
    this.#endMessage(lengthAt);
  }

  #writeReactions(part: Uint8Array, slot: number): void {
    for (const reaction of tallyReactions(part, slot))
      this.bytes(FIELD.reactions, reactionCodec.encode(reaction));
    this.#reserve(HEAD_BYTES_MAX);
  }

  #writeHeader(row: RowView, reader: Reader): void {
    this.#number(FIELD.sequence, row.sequence);
    this.#number(FIELD.timeMs, row.timeMs);
    const { bytes } = row;
    this.#id(FIELD.sender, PREFIX.usr, bytes, ROW_AT.sender);
    if (reader.slot < 0 || revealsDevice(row))
      this.#id(FIELD.device, PREFIX.dev, bytes, ROW_AT.device);
    if (row.has(ROW_FLAG.outbox)) {
      this.#uuid(FIELD.outbox, bytes, ROW_AT.outbox);
      this.#number(FIELD.clientSeq, row.clientSeq);
    }
    if (!isZeroAt(bytes, ROW_AT.clientMessageId))
      this.#uuid(FIELD.clientMessageId, bytes, ROW_AT.clientMessageId);
  }

  #endMessage(lengthAt: number): void {
    const start = lengthAt + 3;
    const length = this.#at - start;
    const end = this.#at;
    this.#at = lengthAt;
    this.#varint(length);
    const moved = start - this.#at;
    if (moved > 0) this.#out.copyWithin(this.#at, start, end);
    this.#at = end - moved;
  }

  #reserve(count: number): void {
    if (this.#at + count <= this.#out.length) return;
    const grown = new Uint8Array(Math.max(this.#out.length * 2, this.#at + count));
    grown.set(this.#out);
    this.#out = grown;
  }

  #tag(field: number, wire: number): void {
    this.#varint(field * 8 + wire);
  }

  #number(field: number, value: number): void {
    if (value === 0) return;
    this.#tag(field, VARINT);
    this.#varint(value);
  }

  #varint(value: number): void {
    let rest = value;
    while (rest >= 0x80000000) {
      this.#out[this.#at++] = (rest % 128) | 128;
      rest = Math.floor(rest / 128);
    }
    while (rest >= 128) {
      this.#out[this.#at++] = (rest & 127) | 128;
      rest >>>= 7;
    }
    this.#out[this.#at++] = rest;
  }

  #copy(value: Uint8Array): void {
    this.#out.set(value, this.#at);
    this.#at += value.length;
  }

  /** Writes the ID at `from` as text, without allocating a string. Writes nothing if the ID is zero. */
  #id(field: number, prefixBytes: Uint8Array, raw: Uint8Array, from: number): void {
    if (isZeroAt(raw, from)) return;
    this.#tag(field, BYTES);
    this.#varint(ID_TEXT_BYTES);
    for (let i = 0; i < prefixBytes.length; i++) this.#out[this.#at++] = prefixBytes[i] ?? 0;
    this.#at = writeIdDigits(this.#out, this.#at, raw, from);
  }

  /** Writes the UUID at `from` as text. */
  #uuid(field: number, raw: Uint8Array, from: number): void {
    this.#tag(field, BYTES);
    this.#varint(UUID_TEXT_BYTES);
    let at = this.#at;
    for (let i = 0; i < 16; i++) {
      if (i === 4 || i === 6 || i === 8 || i === 10) this.#out[at++] = HYPHEN;
      const digits = HEX[raw[from + i] ?? 0] ?? 0;
      this.#out[at++] = digits & 0xff;
      this.#out[at++] = digits >>> 8;
    }
    this.#at = at;
  }
}

function isZeroAt(raw: Uint8Array, from: number): boolean {
  for (let i = from; i < from + 16; i++) if (raw[i] !== 0) return false;
  return true;
}
