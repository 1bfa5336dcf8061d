/**
 * Counts the items that an import read, imported and skipped. Also records each reason for skipping, along with the
 * first few places where it occurred.
 */
import { ITEM_KINDS, type ItemKind, type NoteReason, type SkipInfo } from '../contract.ts';

export interface ItemCounts {
  read: number;
  imported: number;
  skipped: number;
}

export type StoredOutcome = 'added' | 'unchanged' | 'updated';

/** The outcomes add up to `imported`. `removed` counts the items of an earlier import that the export no longer has. */
type ChangeCounts = Record<StoredOutcome | 'removed', number>;

/** Counts content that the export only links to. In a dry run, `fetched` is the number that an import would request. */
export interface LinkCounts {
  found: number;
  fetched: number;
}

export interface ReportEntry {
  /** A description of the affected items and the reason. */
  readonly what: string;
  readonly count: number;
  readonly places: readonly string[];
  /** True if this is only a warning. Any other entry means that the import is incomplete. */
  readonly expected: boolean;
  readonly reason?: NoteReason;
}

const PLACES_MAX = 5;
const LISTED_PLACES_MAX = 200;
const ENTRIES_MAX = 200;

export class ImportReport {
  readonly counts: Readonly<Record<ItemKind, ItemCounts>> = {
    ...{ people: zeroCounts(), conversations: zeroCounts(), messages: zeroCounts() },
    ...{ files: zeroCounts(), reactions: zeroCounts(), pins: zeroCounts() },
  };
  readonly changes: Readonly<Record<ItemKind, ChangeCounts>> = {
    ...{ people: noChanges(), conversations: noChanges(), messages: noChanges() },
    ...{ files: noChanges(), reactions: noChanges(), pins: noChanges() },
  };
  readonly linked: Readonly<Record<'files' | 'photos' | 'emoji', LinkCounts>> = {
    files: { found: 0, fetched: 0 },
    photos: { found: 0, fetched: 0 },
    emoji: { found: 0, fetched: 0 },
  };
  /** The total size of the linked files, according to the export. */
  linkedBytes = 0;
  readonly #entries = new Map<
    string,
    { count: number; places: string[]; expected: boolean; reason?: NoteReason }
  >();

  /** Records a problem, and counts the items as skipped if `loss` specifies their kind. */
  note(
    what: string,
    where: string,
    { kind, count = 1, isExpected = false, isListed = false, reason }: SkipInfo = {},
  ): void {
    if (count === 0) return;
    if (kind !== undefined) this.counts[kind].skipped += count;
    // Warnings may use at most half of the entries, to leave room for errors.
    const max = isExpected ? ENTRIES_MAX / 2 : ENTRIES_MAX;
    const hasRoom = this.#entries.has(what) || this.#entries.size < max;
    const name = hasRoom ? what : `other ${isExpected ? 'warnings' : 'problems'}`;
    const entry = this.#entries.get(name) ?? {
      count: 0,
      places: [],
      expected: isExpected,
      ...(hasRoom && reason && { reason }),
    };
    this.#entries.set(name, entry);
    entry.count += count;
    if (entry.places.length < (isListed ? LISTED_PLACES_MAX : PLACES_MAX)) entry.places.push(where);
  }

  addRead(items: Readonly<Partial<Record<ItemKind, number>>>): void {
    for (const kind of ITEM_KINDS) this.counts[kind].read += items[kind] ?? 0;
  }

  /** Counts items that the server has. */
  record(outcome: StoredOutcome, items: Readonly<Partial<Record<ItemKind, number>>>): void {
    for (const kind of ITEM_KINDS) {
      this.counts[kind].imported += items[kind] ?? 0;
      this.changes[kind][outcome] += items[kind] ?? 0;
    }
  }

  /** Most frequent first. */
  get entries(): readonly ReportEntry[] {
    const entries = [...this.#entries].map(([what, entry]) => ({ what, ...entry }));
    return entries.sort((a, b) => b.count - a.count || a.what.localeCompare(b.what));
  }

  get isComplete(): boolean {
    return this.entries.every(({ expected }) => expected);
  }
}

function zeroCounts(): ItemCounts {
  return { read: 0, imported: 0, skipped: 0 };
}

function noChanges(): ChangeCounts {
  return { added: 0, unchanged: 0, updated: 0, removed: 0 };
}
