/**
 * Buffers messages on disk until they are imported. They are read back one conversation at a time and in chronological
 * order, regardless of their order in the source. Only each message's position (about 30 bytes) is kept in memory.
 * The file has no name and is encrypted with a key that exists only in memory, so nothing readable outlives the process.
 */
import { createCipheriv, createSecretKey, randomBytes, randomUUID } from 'node:crypto';
import { closeSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ITEM_KINDS, countItems, type ItemKind, type SourceMessage } from './contract.ts';
import { SAME_TIME_MAX, type RowPosition } from './row-names.ts';

export interface PlacedMessage extends SourceMessage {
  readonly place: RowPosition;
  readonly isRepliedTo?: boolean;
  /** The position of the message that this one replies to. */
  readonly answers: RowPosition | undefined;
  /** Set if an earlier message has the same ID and timestamp. The value indicates whether the sender and text also match. */
  readonly duplicate?: 'same' | 'different';
}

interface ConversationIndex {
  readonly timesUs: number[];
  readonly offsets: number[];
  readonly lengths: number[];
  readonly senders: Set<string>;
  readonly items: Partial<Record<ItemKind, number>>;
}

const WRITE_BYTES = 1024 * 1024;
const AES_BLOCK_BYTES = 16;

export class Spool {
  readonly #file: number = openUnnamedFile();
  readonly #key = createSecretKey(randomBytes(32));
  readonly #conversations = new Map<string, ConversationIndex>();
  /** The IDs of messages that have replies. */
  readonly #repliedTo = new Set<string>();
  #buffered: Buffer[] = [];
  #bufferedBytes = 0;
  #bytes = 0;
  #count = 0;

  get count(): number {
    return this.#count;
  }

  /** All conversations that have messages. */
  get conversations(): readonly string[] {
    return [...this.#conversations.keys()];
  }

  /** Returns the time of the oldest message, or 0 if there are no messages. */
  getFirstTimeUs(conversation: string): number {
    const { timesUs = [] } = this.#conversations.get(conversation) ?? {};
    return timesUs.reduce((first, time) => (first === 0 || time < first ? time : first), 0);
  }

  getCount(conversation: string): number {
    return this.#conversations.get(conversation)?.offsets.length ?? 0;
  }

  getItemCounts(conversation: string): Readonly<Partial<Record<ItemKind, number>>> {
    return this.#conversations.get(conversation)?.items ?? {};
  }

  getSenders(conversation: string): ReadonlySet<string> {
    return this.#conversations.get(conversation)?.senders ?? new Set();
  }

  add(conversation: string, message: SourceMessage): void {
    const bytes = Buffer.from(JSON.stringify(message));
    const stored: ConversationIndex = this.#conversations.get(conversation) ?? {
      timesUs: [],
      offsets: [],
      lengths: [],
      senders: new Set(),
      items: {},
    };
    this.#conversations.set(conversation, stored);
    stored.timesUs.push(message.timeUs);
    stored.offsets.push(this.#bytes);
    stored.lengths.push(bytes.length);
    stored.senders.add(message.sender);
    const items = countItems(message);
    for (const kind of ITEM_KINDS)
      stored.items[kind] = (stored.items[kind] ?? 0) + (items[kind] ?? 0);
    if (message.replyTo !== '') this.#repliedTo.add(`${conversation}\n${message.replyTo}`);
    this.#bytes += bytes.length;
    this.#count += 1;
    this.#buffered.push(bytes);
    this.#bufferedBytes += bytes.length;
    if (this.#bufferedBytes >= WRITE_BYTES) this.#flush();
  }

  /** Yields messages oldest first. Messages with the same timestamp keep their source order. */
  *messages(conversation: string): Generator<PlacedMessage> {
    this.#flush();
    const stored = this.#conversations.get(conversation);
    if (stored === undefined) return;
    const { timesUs, offsets, lengths } = stored;
    const order = Uint32Array.from(timesUs, (_, i) => i);
    order.sort((a, b) => (timesUs[a] ?? 0) - (timesUs[b] ?? 0) || a - b);
    const places = new Map<string, RowPosition>();
    let last: RowPosition = { timeUs: 0, order: -1 };
    // Maps message IDs to their positions in the spool.
    let sameTime = new Map<string, number>();
    for (const at of order) {
      const message = this.#read(offsets[at] ?? 0, lengths[at] ?? 0);
      if (message.timeUs > last.timeUs) sameTime = new Map();
      const earlier = sameTime.get(message.id);
      if (earlier !== undefined) {
        const { sender, text } = this.#read(offsets[earlier] ?? 0, lengths[earlier] ?? 0);
        const isSame = sender === message.sender && text.body === message.text.body;
        yield {
          ...message,
          place: last,
          answers: undefined,
          duplicate: isSame ? 'same' : 'different',
        };
        continue;
      }
      sameTime.set(message.id, at);
      last = nextPosition(last, message.timeUs);
      const name = `${conversation}\n${message.id}`;
      const isRepliedTo = this.#repliedTo.has(name);
      if (isRepliedTo) places.set(message.id, last);
      yield { ...message, place: last, isRepliedTo, answers: places.get(message.replyTo) };
    }
  }

  close(): void {
    closeSync(this.#file);
  }

  #flush(): void {
    if (this.#bufferedBytes === 0) return;
    const bytes = this.#crypt(Buffer.concat(this.#buffered), this.#bytes - this.#bufferedBytes);
    for (let at = 0; at < bytes.length; ) at += writeSync(this.#file, bytes, at);
    [this.#buffered, this.#bufferedBytes] = [[], 0];
  }

  #read(offset: number, length: number): SourceMessage {
    const bytes = Buffer.allocUnsafe(length);
    for (let at = 0; at < length; ) {
      const read = readSync(this.#file, bytes, at, length - at, offset + at);
      if (read === 0) throw new Error('the import’s temporary file was truncated');
      at += read;
    }
    // The cast is safe because `add` wrote this data.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    return JSON.parse(this.#crypt(bytes, offset).toString()) as SourceMessage;
  }

  /** Encrypts or decrypts the bytes at this position in the file. */
  #crypt(bytes: Buffer, offset: number): Buffer {
    const counter = Buffer.alloc(AES_BLOCK_BYTES);
    counter.writeUIntBE(Math.floor(offset / AES_BLOCK_BYTES), AES_BLOCK_BYTES - 6, 6);
    const cipher = createCipheriv('aes-256-ctr', this.#key, counter);
    cipher.update(counter.subarray(0, offset % AES_BLOCK_BYTES));
    return cipher.update(bytes);
  }
}

function openUnnamedFile(): number {
  const path = join(tmpdir(), `parley-import-${randomUUID()}.tmp`);
  const file = openSync(path, 'wx+', 0o600);
  unlinkSync(path);
  return file;
}

/** Returns the next position. Positions always increase, even when more messages share a timestamp than a row name can distinguish. */
function nextPosition(last: RowPosition, timeUs: number): RowPosition {
  if (timeUs > last.timeUs) return { timeUs, order: 0 };
  return last.order + 1 < SAME_TIME_MAX
    ? { timeUs: last.timeUs, order: last.order + 1 }
    : { timeUs: last.timeUs + 1, order: 0 };
}
