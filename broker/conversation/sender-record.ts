/**
 * The per-sender state in a conversation: the sender's own counters and send windows. On-disk format, version 1,
 * covered by golden tests.
 *
 *   Offset  Type      Field
 *   0       u8        version
 *   1       u8        window count
 *   2       u8        key ring capacity
 *   3       u8        key count
 *   4       u8        position of the next key, followed by three zero bytes
 *   8       u53       number of countable rows sent
 *   16      u53       number of those rows that mention everyone
 *   24      u53       the sender's latest countable row
 *   32      u53       time of the sender's latest message (for slow mode)
 *   40      variable  windows, one per outbox
 *
 * Each window has this layout:
 *
 *   Offset  Type           Field
 *   0       16 bytes       outbox ID
 *   16      u53            last accepted clientSeq
 *   24      u53            timestamp of that send
 *   32      u8             capacity
 *   33      u8             entry count
 *   34      u8             position of the next entry, followed by one zero byte
 *   36      28 bytes each  entries: u53 clientSeq, 8-byte hash, u48 sequence number, u48 timestamp
 *
 * The key ring follows the windows. Each of its entries takes 36 bytes: 16-byte clientMessageId, 8-byte hash, u48
 * sequence number, u48 timestamp.
 *
 * The windows and the key ring are in-place ring buffers. Once a buffer is full, `next` is the position of its next
 * entry.
 */
import { readU53, writeU53 } from '../../core/bytes.ts';
import { invariant } from '../../core/invariant.ts';
import { EMPTY_CHUNK, type Chunk } from './packed.ts';

export const SENDER_VERSION = 1;
export const SENDER_FIXED_BYTES = 40;
export const WINDOW_FIXED_BYTES = 36;
export const WINDOW_ENTRY_BYTES = 28;
export const KEY_ENTRY_BYTES = 36;

/** Reads and writes a sender record in place. Must be repositioned after any operation that may move the record. */
export class SenderCursor {
  view: DataView = EMPTY_CHUNK.view;
  bytes: Uint8Array = EMPTY_CHUNK.bytes;
  at = 0;
  /** 0 if the user does not have a sender record. */
  ref = 0;

  seek(chunk: Chunk, at: number, ref: number): void {
    this.view = chunk.view;
    this.bytes = chunk.bytes;
    this.at = at;
    this.ref = ref;
    invariant(this.bytes[at] === SENDER_VERSION, 'sender.version-known', () => ({
      version: this.bytes[at] ?? 0,
    }));
  }

  get windowCount(): number {
    return this.bytes[this.at + 1] ?? 0;
  }
  set windowCount(value: number) {
    this.bytes[this.at + 1] = value;
  }
  get keyCapacity(): number {
    return this.bytes[this.at + 2] ?? 0;
  }
  set keyCapacity(value: number) {
    this.bytes[this.at + 2] = value;
  }
  get keyCount(): number {
    return this.bytes[this.at + 3] ?? 0;
  }
  set keyCount(value: number) {
    this.bytes[this.at + 3] = value;
  }
  get keyNext(): number {
    return this.bytes[this.at + 4] ?? 0;
  }
  set keyNext(value: number) {
    this.bytes[this.at + 4] = value;
  }
  get own(): number {
    return readU53(this.view, this.at + 8);
  }
  set own(value: number) {
    writeU53(this.view, this.at + 8, value);
  }
  get ownMentionAll(): number {
    return readU53(this.view, this.at + 16);
  }
  set ownMentionAll(value: number) {
    writeU53(this.view, this.at + 16, value);
  }
  get lastOwnSequence(): number {
    return readU53(this.view, this.at + 24);
  }
  set lastOwnSequence(value: number) {
    writeU53(this.view, this.at + 24, value);
  }
  get lastMessageTimeMs(): number {
    return readU53(this.view, this.at + 32);
  }
  set lastMessageTimeMs(value: number) {
    writeU53(this.view, this.at + 32, value);
  }

  /** Returns the size of the window that starts at the given offset. */
  getWindowBytes(offset: number): number {
    return WINDOW_FIXED_BYTES + (this.bytes[this.at + offset + 32] ?? 0) * WINDOW_ENTRY_BYTES;
  }

  /** The offset just past the last window, where the key ring starts. */
  get keysOffset(): number {
    let offset = SENDER_FIXED_BYTES;
    for (let left = this.windowCount; left > 0; left--) offset += this.getWindowBytes(offset);
    return offset;
  }

  /** The required size of the unit in bytes. */
  get lengthBytes(): number {
    return this.keysOffset + this.keyCapacity * KEY_ENTRY_BYTES;
  }
}
