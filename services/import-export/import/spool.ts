/**
 * Buffers messages on disk until they are imported. They are read back one conversation at a time and in chronological
 * order, regardless of their order in the source. A conversation's index is on disk too, except while it is being read.
 */
import { freeBytes } from '../../../core/bytes.ts';
import { ITEM_KINDS, countItems, type ItemKind, type SourceMessage } from '../contract.ts';
import { SAME_TIME_MAX, type RowPosition } from '../row-names.ts';
import { TemporaryFile } from './temporary-file.ts';

export interface PlacedMessage extends SourceMessage {
  readonly place: RowPosition;
  readonly isRepliedTo?: boolean;
  /** The position of the message that this one replies to. */
  readonly answers: RowPosition | undefined;
  /** True if the message that this one replies to has a later position. */
  readonly isEarly?: boolean;
  /** Set if an earlier message has the same ID and timestamp. The value indicates whether the sender and text also match. */
  readonly duplicate?: 'same' | 'different';
}

interface Extent {
  readonly offset: number;
  readonly length: number;
}

interface ConversationIndex {
  /** The file offsets of the full index pages. */
  readonly pages: number[];
  /** The entries that follow those pages. */
  readonly entries: number[];
  firstTimeUs: number;
  readonly senders: Set<string>;
  readonly items: Partial<Record<ItemKind, number>>;
}

/** An index entry consists of three numbers. */
const FIELD = { timeUs: 0, offset: 1, length: 2 } as const;
const FIELDS = 3;
const PAGE_NUMBERS = 128 * FIELDS;
const PAGE_BYTES = PAGE_NUMBERS * Float64Array.BYTES_PER_ELEMENT;
const WRITE_BYTES = 64 * 1024;
const READ_BYTES_MAX = 64 * 1024;

export class Spool {
  readonly #file = new TemporaryFile();
  readonly #conversations = new Map<string, ConversationIndex>();
  /** The IDs of messages that have replies. */
  readonly #repliedTo = new Set<string>();
  readonly #withFiles: (Extent & { readonly conversation: string })[] = [];
  #buffered: Buffer[] = [];
  #bufferedBytes = 0;
  #bytes = 0;
  #count = 0;

  get count(): number {
    return this.#count;
  }

  get countWithFiles(): number {
    return this.#withFiles.length;
  }

  /** All conversations that have messages. */
  get conversations(): readonly string[] {
    return [...this.#conversations.keys()];
  }

  /** Returns the time of the oldest message, or 0 if there are no messages. */
  getFirstTimeUs(conversation: string): number {
    return this.#conversations.get(conversation)?.firstTimeUs ?? 0;
  }

  getCount(conversation: string): number {
    return this.#conversations.get(conversation)?.items.messages ?? 0;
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
      pages: [],
      entries: [],
      firstTimeUs: 0,
      senders: new Set(),
      items: {},
    };
    this.#conversations.set(conversation, stored);
    const { timeUs } = message;
    if (stored.firstTimeUs === 0 || timeUs < stored.firstTimeUs) stored.firstTimeUs = timeUs;
    const offset = this.#append(bytes);
    if (message.files.some(({ link, unavailable }) => (link ?? unavailable) === undefined))
      this.#withFiles.push({ offset, length: bytes.length, conversation });
    if (stored.entries.push(timeUs, offset, bytes.length) === PAGE_NUMBERS)
      stored.pages.push(
        this.#append(Buffer.from(new Float64Array(stored.entries.splice(0)).buffer)),
      );
    stored.senders.add(message.sender);
    const items = countItems(message);
    for (const kind of ITEM_KINDS)
      stored.items[kind] = (stored.items[kind] ?? 0) + (items[kind] ?? 0);
    if (message.replyTo !== '') this.#repliedTo.add(`${conversation}\n${message.replyTo}`);
    this.#count += 1;
  }

  /** Yields messages oldest first. Messages with the same timestamp keep their source order. */
  *messages(conversation: string): Generator<PlacedMessage> {
    this.#flush();
    const stored = this.#conversations.get(conversation);
    if (stored === undefined) return;
    const places = new Map<string, RowPosition>();
    let last: RowPosition = { timeUs: 0, order: -1 };
    // Maps message IDs to their positions in the spool.
    const sameTime = new Map<string, Extent>();
    let parents: ReadonlySet<string> | undefined;
    for (const [message, at] of this.#readInOrder(stored)) {
      if (message.timeUs > last.timeUs) sameTime.clear();
      const earlier = sameTime.get(message.id);
      if (earlier !== undefined) {
        const { sender, text } = parseMessage(this.#read(earlier).toString());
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
      const { replyTo } = message;
      const isLinked = replyTo !== '' && replyTo !== message.id;
      const answers = isLinked ? places.get(replyTo) : undefined;
      const isEarly =
        isLinked &&
        answers === undefined &&
        (parents ??= this.#listParents(conversation, stored)).has(replyTo);
      yield Object.assign(message, { place: last, isRepliedTo, answers, isEarly });
    }
  }

  /** Returns the IDs of the conversation's messages that have replies. */
  #listParents(conversation: string, stored: ConversationIndex): ReadonlySet<string> {
    const ids = new Set<string>();
    for (const [{ id }] of this.#readInOrder(stored))
      if (this.#repliedTo.has(`${conversation}\n${id}`)) ids.add(id);
    return ids;
  }

  /** Yields the messages that have files other than links, in source order. */
  *messagesWithFiles(): Generator<readonly [conversation: string, SourceMessage]> {
    this.#flush();
    for (const extent of this.#withFiles)
      yield [extent.conversation, parseMessage(this.#read(extent).toString())];
  }

  close(): void {
    this.#file.close();
  }

  *#readInOrder({ pages, entries }: ConversationIndex): Generator<[SourceMessage, Extent]> {
    const index = new Float64Array(pages.length * PAGE_NUMBERS + entries.length);
    const indexBytes = new Uint8Array(index.buffer);
    for (const [i, offset] of pages.entries())
      indexBytes.set(this.#read({ offset, length: PAGE_BYTES }), i * PAGE_BYTES);
    index.set(entries, pages.length * PAGE_NUMBERS);
    const order = new Uint32Array(index.length / FIELDS).map((_, i) => i * FIELDS);
    order.sort((a, b) => (index[a + FIELD.timeUs] ?? 0) - (index[b + FIELD.timeUs] ?? 0) || a - b);
    const get = (rank: number, field: number): number => index[(order[rank] ?? 0) + field] ?? 0;
    for (let rank = 0; rank < order.length;) {
      // Adjacent messages share one read, because creating a cipher costs more than parsing a message.
      const start = get(rank, FIELD.offset);
      const extents: Extent[] = [];
      let end = start;
      do {
        extents.push({ offset: end, length: get(rank, FIELD.length) });
        end += get(rank++, FIELD.length);
      } while (
        rank < order.length &&
        get(rank, FIELD.offset) === end &&
        end - start < READ_BYTES_MAX
      );
      const bytes = this.#read({ offset: start, length: end - start });
      for (const extent of extents) {
        const from = extent.offset - start;
        yield [parseMessage(bytes.toString('utf8', from, from + extent.length)), extent];
      }
      freeBytes(bytes);
    }
    freeBytes(indexBytes);
  }

  /** Returns the offset of the bytes in the file. */
  #append(bytes: Buffer): number {
    this.#bytes += bytes.length;
    this.#buffered.push(bytes);
    this.#bufferedBytes += bytes.length;
    if (this.#bufferedBytes >= WRITE_BYTES) this.#flush();
    return this.#bytes - bytes.length;
  }

  #flush(): void {
    if (this.#bufferedBytes === 0) return;
    const bytes = Buffer.concat(this.#buffered);
    this.#file.write(bytes, this.#bytes - this.#bufferedBytes);
    freeBytes(bytes);
    [this.#buffered, this.#bufferedBytes] = [[], 0];
  }

  #read({ offset, length }: Extent): Buffer {
    return this.#file.read(offset, length);
  }
}

function parseMessage(json: string): SourceMessage {
  // The cast is safe because `add` wrote this data.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return JSON.parse(json) as SourceMessage;
}

/** Returns the next position. Positions always increase, even when more messages share a timestamp than a row name can distinguish. */
function nextPosition(last: RowPosition, timeUs: number): RowPosition {
  if (timeUs > last.timeUs) return { timeUs, order: 0 };
  return last.order + 1 < SAME_TIME_MAX
    ? { timeUs: last.timeUs, order: last.order + 1 }
    : { timeUs: last.timeUs + 1, order: 0 };
}
