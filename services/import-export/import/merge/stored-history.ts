/**
 * An index of what earlier imports stored in one conversation, and of the changes that imports and people have made to
 * it. It holds no text, and takes about 60 bytes per message and 16 per change.
 */
import { hex } from '../../../../core/bytes.ts';
import { splitIntoChunks } from '../../../../core/collections/chunks.ts';
import type { Plain } from '../../../../proto/codec.ts';
import type * as pb from '../../../../proto/gen/parley/admin/v1/import_rows_pb.ts';
import type { ImportPort } from '../import-port.ts';
import { parseRowName, ROWS_MAX, type RowPosition } from '../../row-names.ts';
import type { Wording } from './content-digest.ts';

export interface StoredChange {
  readonly kind: 'edit' | 'delete' | 'reaction' | 'pin';
  /** Only for an edit. */
  readonly sequence: number;
  readonly userId: string;
  readonly emoji: string;
  /** False if a person made the change in Parley. */
  readonly isImported: boolean;
  readonly isRemoval: boolean;
  readonly hasFiles: boolean;
}

/** One of the messages that an export's message was split into. Most have only one. */
export interface StoredPart {
  /** The row index in the part's name. */
  readonly index: number;
  readonly sequence: number;
  /** The digest of the latest imported version. */
  readonly digest: number;
  /** The `Wording` of that version. */
  readonly wording: Wording;
  readonly isDeleted: boolean;
  /** Whether the original version has files. */
  readonly hasFiles: boolean;
  /** Oldest first. */
  readonly changes: readonly StoredChange[];
}

/** Except for `parts`, the fields describe the first part. */
export interface StoredMessage {
  readonly place: RowPosition;
  readonly sequence: number;
  readonly senderUserId: string;
  readonly fixedDigest: number;
  readonly replyTo: number;
  /** A `placeholder` stands for a deleted message, and an interrupted import has yet to delete it. */
  readonly state: 'live' | 'deleted' | 'trimmed' | 'placeholder';
  readonly hasPoll: boolean;
  readonly inThread: boolean;
  readonly parts: readonly [StoredPart, ...StoredPart[]];
}

type StoredPlaceholder = Pick<Plain<pb.StoredRow>, 'sequence' | 'trimmed'>;
type Source = Pick<ImportPort, 'listImportedRows'>;

const KINDS = ['edit', 'delete', 'reaction', 'pin'] as const;
const FLAG = {
  ...{ removed: 4, trimmed: 8, hasFiles: 16, hasPoll: 32 },
  ...{ inThread: 64, imported: 128, placeholder: 256 },
} as const;
/** A change keeps its kind in the lowest bits of its flags. */
const KIND_MASK = 3;
const INDEXES_MAX = 2 ** 12;

/** A growing list of numbers that is stored outside the heap. */
class Column {
  readonly #create: (length: number) => Float64Array | Uint32Array;
  #values: Float64Array | Uint32Array;
  length = 0;

  constructor(type: Float64ArrayConstructor | Uint32ArrayConstructor = Uint32Array) {
    this.#create = (length) => new type(length);
    this.#values = this.#create(0);
  }

  get(at: number): number {
    return this.#values[at] ?? 0;
  }

  set(at: number, value: number): void {
    if (at >= this.#values.length) {
      const grown = this.#create(Math.ceil(at * 1.25) + 64);
      grown.set(this.#values);
      this.#values = grown;
    }
    this.#values[at] = value;
    this.length = Math.max(this.length, at + 1);
  }
}

export class StoredHistory {
  /** The conversation when it was first read. */
  readonly conversation: Omit<Plain<pb.ListImportedRowsResponse>, 'rows' | 'files'>;
  /** The time of the newest imported message, or 0. */
  newestTimeUs = 0;
  /** The time of the newest imported message that retention has trimmed, or 0. */
  trimmedTimeUs = 0;
  readonly #source: Source;
  readonly #conversationId: string;
  /** The parts, in the order of the log. `lastChange` and `previous` are positions in `#changes` plus one. */
  readonly #parts = {
    ...{ timeUs: new Column(Float64Array), digest: new Column(Float64Array) },
    ...{ rank: new Column(), sequence: new Column(), sender: new Column(), flags: new Column() },
    ...{ fixedDigest: new Column(), replyTo: new Column(), lastChange: new Column() },
    ...{ wordingDigest: new Column(), referenceCount: new Column() },
  };
  /** `value` is an edit's sequence or a reaction's emoji. */
  readonly #changes = {
    previous: new Column(),
    user: new Column(),
    value: new Column(),
    flags: new Column(),
  };
  /** The positions in `#parts`, by time and rank. */
  #sorted = new Uint32Array(0);
  /** The distinct user IDs and emoji. */
  readonly #strings: string[] = [];
  readonly #stringNumbers = new Map<string, number>();
  readonly #placeholders = new Map<string, StoredPlaceholder>();

  private constructor(source: Source, id: string, conversation: StoredHistory['conversation']) {
    this.#source = source;
    this.#conversationId = id;
    this.conversation = conversation;
  }

  static async load(
    source: Source,
    conversationId: string,
    tag: Uint8Array,
  ): Promise<StoredHistory> {
    const { rows, ...conversation } = await source.listImportedRows({ conversationId, tag });
    const history = new StoredHistory(source, conversationId, conversation);
    for (let page = { rows, nextAfter: conversation.nextAfter }; ;) {
      for (const row of page.rows) history.#add(row);
      if (page.nextAfter === 0) break;
      page = await source.listImportedRows({ conversationId, tag, afterSequence: page.nextAfter });
    }
    const { timeUs, rank } = history.#parts;
    history.#sorted = new Uint32Array(timeUs.length)
      .map((_, i) => i)
      .sort((a, b) => timeUs.get(a) - timeUs.get(b) || rank.get(a) - rank.get(b));
    return history;
  }

  get isEmpty(): boolean {
    return this.#sorted.length === 0;
  }

  /** Returns the messages that were written in this microsecond, in order. */
  findAt(timeUs: number): readonly StoredMessage[] {
    return timeUs > this.newestTimeUs ? [] : [...this.listBetween(timeUs - 1, timeUs + 1)];
  }

  /** Yields the messages that were written after one time and before another, oldest first. */
  *listBetween(afterUs: number, beforeUs: number): Generator<StoredMessage> {
    const { timeUs, rank } = this.#parts;
    const sorted = this.#sorted;
    const getTimeUs = (i: number): number => timeUs.get(sorted[i] ?? 0);
    const getOrder = (i: number): number => Math.floor(rank.get(sorted[i] ?? 0) / INDEXES_MAX);
    let i = findFirst(sorted.length, (at) => getTimeUs(at) > afterUs);
    while (i < sorted.length && getTimeUs(i) < beforeUs) {
      const place = { timeUs: getTimeUs(i), order: getOrder(i) };
      const start = i;
      while (i < sorted.length && getTimeUs(i) === place.timeUs && getOrder(i) === place.order) i++;
      yield this.#toMessage(place, sorted.subarray(start, i));
    }
  }

  /** Returns the message that has a part with this sequence. */
  findBySequence(wanted: number): StoredMessage | undefined {
    const { sequence, timeUs } = this.#parts;
    const at = findFirst(sequence.length, (i) => sequence.get(i) >= wanted);
    return this.findAt(timeUs.get(at)).find(({ parts }) =>
      parts.some((part) => part.sequence === wanted),
    );
  }

  findPlaceholder(name: Uint8Array): StoredPlaceholder | undefined {
    return this.#placeholders.get(hex(name));
  }

  /** Reads the files of messages and edits from the server. */
  async listFiles(sequences: readonly number[]): Promise<readonly Plain<pb.StoredFile>[]> {
    const files: Plain<pb.StoredFile>[] = [];
    for (const fileSequences of splitIntoChunks(sequences, ROWS_MAX)) {
      const request = { conversationId: this.#conversationId, fileSequences };
      files.push(...(await this.#source.listImportedRows(request)).files);
    }
    return files;
  }

  #add(row: Plain<pb.StoredRow>): void {
    const kind = KINDS.findIndex((each) => each === row.kind);
    if (kind >= 0) return this.#addChange(row, kind);
    const { sequence, trimmed } = row;
    if (row.kind === 'placeholder' && row.digest === 0)
      return void this.#placeholders.set(hex(row.clientMessageId), { sequence, trimmed });
    const { timeUs, order, index } = parseRowName(row.clientMessageId);
    this.newestTimeUs = Math.max(this.newestTimeUs, timeUs);
    if (trimmed) this.trimmedTimeUs = Math.max(this.trimmedTimeUs, timeUs);
    const parts = this.#parts;
    const at = parts.sequence.length;
    parts.sequence.set(at, sequence);
    parts.timeUs.set(at, timeUs);
    parts.rank.set(at, order * INDEXES_MAX + index);
    parts.sender.set(at, this.#intern(row.senderUserId));
    this.#setVersion(at, row);
    parts.fixedDigest.set(at, row.fixedDigest);
    parts.replyTo.set(at, row.target);
    parts.flags.set(at, toFlags(row));
  }

  #addChange(row: Plain<pb.StoredRow>, kind: number): void {
    const { sequence, lastChange } = this.#parts;
    const target = findFirst(sequence.length, (at) => sequence.get(at) >= row.target);
    if (target === sequence.length || sequence.get(target) !== row.target) return;
    const changes = this.#changes;
    const at = changes.flags.length;
    changes.flags.set(at, toFlags(row) | kind);
    changes.previous.set(at, lastChange.get(target));
    changes.user.set(at, this.#intern(row.senderUserId));
    changes.value.set(at, row.kind === 'edit' ? row.sequence : this.#intern(row.emoji));
    lastChange.set(target, at + 1);
    if (row.kind === 'edit' && row.imported) this.#setVersion(target, row);
  }

  #setVersion(at: number, row: Plain<pb.StoredRow>): void {
    for (const field of ['digest', 'wordingDigest', 'referenceCount'] as const)
      this.#parts[field].set(at, row[field]);
  }

  #toMessage(place: RowPosition, positions: Uint32Array): StoredMessage {
    const { sender, fixedDigest, replyTo, flags } = this.#parts;
    const [at = 0, ...others] = positions;
    const has = (flag: number): boolean => (flags.get(at) & flag) !== 0;
    const first = this.#toPart(at);
    const live = has(FLAG.placeholder) ? 'placeholder' : 'live';
    return {
      place,
      sequence: first.sequence,
      senderUserId: this.#strings[sender.get(at)] ?? '',
      fixedDigest: fixedDigest.get(at),
      replyTo: replyTo.get(at),
      state: has(FLAG.trimmed) ? 'trimmed' : first.isDeleted ? 'deleted' : live,
      hasPoll: has(FLAG.hasPoll),
      inThread: has(FLAG.inThread),
      parts: [first, ...others.map((other) => this.#toPart(other))],
    };
  }

  #toPart(at: number): StoredPart {
    const { rank, sequence, digest, flags, lastChange, wordingDigest, referenceCount } =
      this.#parts;
    const changes: StoredChange[] = [];
    for (let next = lastChange.get(at); next > 0; next = this.#changes.previous.get(next - 1))
      changes.push(this.#toChange(next - 1));
    return {
      index: rank.get(at) % INDEXES_MAX,
      sequence: sequence.get(at),
      digest: digest.get(at),
      wording: { wordingDigest: wordingDigest.get(at), referenceCount: referenceCount.get(at) },
      isDeleted: (flags.get(at) & FLAG.removed) !== 0,
      hasFiles: (flags.get(at) & FLAG.hasFiles) !== 0,
      changes: changes.reverse(),
    };
  }

  #toChange(at: number): StoredChange {
    const [flags, value] = [this.#changes.flags.get(at), this.#changes.value.get(at)];
    const kind = KINDS[flags & KIND_MASK] ?? 'edit';
    return {
      kind,
      sequence: kind === 'edit' ? value : 0,
      userId: this.#strings[this.#changes.user.get(at)] ?? '',
      emoji: kind === 'edit' ? '' : (this.#strings[value] ?? ''),
      isImported: (flags & FLAG.imported) !== 0,
      isRemoval: (flags & FLAG.removed) !== 0,
      hasFiles: (flags & FLAG.hasFiles) !== 0,
    };
  }

  #intern(value: string): number {
    const number = this.#stringNumbers.get(value) ?? this.#strings.push(value) - 1;
    this.#stringNumbers.set(value, number);
    return number;
  }
}

export function countEdits({ changes }: StoredPart): number {
  return changes.filter(({ kind }) => kind === 'edit').length;
}

/** Whether an import deleted the part, because its message shrank or was deleted in the source. */
export function isDeletedByImport({ changes }: StoredPart): boolean {
  return changes.some(({ kind, isImported }) => kind === 'delete' && isImported);
}

/** Whether a person edited or deleted the part in Parley. */
export function isChangedHere(part: StoredPart): boolean {
  return part.isDeleted
    ? !isDeletedByImport(part)
    : part.changes.some(({ kind, isImported }) => kind === 'edit' && !isImported);
}

function toFlags(row: Plain<pb.StoredRow>): number {
  return (
    (row.removed ? FLAG.removed : 0) |
    (row.trimmed ? FLAG.trimmed : 0) |
    (row.hasFiles ? FLAG.hasFiles : 0) |
    (row.hasPoll ? FLAG.hasPoll : 0) |
    (row.inThread ? FLAG.inThread : 0) |
    (row.imported ? FLAG.imported : 0) |
    (row.kind === 'placeholder' ? FLAG.placeholder : 0)
  );
}

/** Returns the first position that passes the test, or `length`. Every later position must pass too. */
function findFirst(length: number, test: (at: number) => boolean): number {
  let [low, high] = [0, length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (test(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
