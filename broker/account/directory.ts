/**
 * A user's directory in packed form: the conversations that the user has joined or left, the row that made each change,
 * and when the account log recorded it. These are version 1 of the on-disk formats, protected by golden tests.
 *
 * Page 0 is the head:
 *
 *   Offset  Type           Field
 *   0       u8             version
 *   1       u8             number of revoked sessions
 *   2       u16            zero
 *   4       u32            total number of entries
 *   8       u53            account sequence number
 *   16      24 bytes each  revoked sessions: 16-byte session ID, u53 account sequence number
 *
 * Each later page holds up to 256 entries:
 *
 *   Offset  Type           Field
 *   0       u8             version
 *   1       u8             zero
 *   2       u16            number of entries in the page
 *   4       u32            zero
 *   8       32 bytes each  entries: 16-byte conversation ID, u48 row, u48 account sequence number, u8 that is 1 if the
 *                          user is a current member, three zero bytes
 *
 * Entries never move after they are appended, so a change rewrites only one page and the head.
 *
 * Limitation: finding an entry requires a search (30 µs for 10,000 entries), but memberships rarely change. Entries for
 * conversations that the user has left are retained, so that a replayed older join is still recognized as stale.
 */
import { EMPTY, readU53, toDataView, writeU53 } from '../../core/bytes.ts';
import { invariant } from '../../core/invariant.ts';
import type { DirectoryPage, DirectoryView } from './contract.ts';
import { LOGGED_REVOCATIONS_MAX } from '../../core/rules/field-limits.ts';

const DIRECTORY_VERSION = 1;
const PAGE_ENTRIES = 256;
export const REVOKED_MAX: number = LOGGED_REVOCATIONS_MAX;
const ENTRY_BYTES = 32;
const PAGE_FIXED_BYTES = 8;
const HEAD_FIXED_BYTES = 16;
const REVOKED_BYTES = 24;
const ENTRIES_AT_FIRST = 8;
const HIGH = 2 ** 32;

export class Directory implements DirectoryView {
  #accountSequence = 0;
  #count = 0;
  #entries: Uint8Array = new Uint8Array(ENTRIES_AT_FIRST * ENTRY_BYTES);
  #view: DataView = toDataView(this.#entries);
  /** Oldest first. */
  #revoked: { readonly session: Uint8Array; readonly accountSequence: number }[] = [];

  /** Builds a directory from its stored pages. A user with an empty account log has no pages. */
  static fromPages(pages: readonly DirectoryPage[]): Directory {
    const directory = new Directory();
    const head = pages.find((page) => page.page === 0);
    if (head === undefined) {
      invariant(pages.length === 0, 'directory.pages-have-a-head', { pages: pages.length });
      return directory;
    }
    directory.#readHead(head.value);
    const wanted = directory.#count;
    directory.#count = 0;
    const rest = pages.filter((page) => page.page > 0).sort((a, b) => a.page - b.page);
    for (const [i, page] of rest.entries()) {
      invariant(page.page === i + 1, 'directory.pages-dense', { page: page.page, i });
      directory.#readPage(page.value);
    }
    invariant(directory.#count === wanted, 'directory.all-entries-there', {
      wanted,
      found: directory.#count,
    });
    return directory;
  }

  get accountSequence(): number {
    return this.#accountSequence;
  }

  /**
   * Applies a join or leave. The highest row number wins, and duplicates have no effect. Returns the page that changed
   * (in addition to the head), or undefined if nothing changed.
   */
  applyMembership(conversation: Uint8Array, sequence: number, joined: boolean): number | undefined {
    const found = this.#find(conversation);
    if (found >= 0 && this.#sequenceAt(found) >= sequence) return undefined;
    this.#accountSequence += 1;
    const entry = found >= 0 ? found : this.#append(conversation);
    const at = entry * ENTRY_BYTES;
    this.#writeU48(at + 16, sequence);
    this.#writeU48(at + 22, this.#accountSequence);
    this.#entries[at + 28] = joined ? 1 : 0;
    return Math.floor(entry / PAGE_ENTRIES) + 1;
  }

  /** Records a revoked session. Returns false if it was already recorded. */
  revoke(session: Uint8Array): boolean {
    if (this.#revoked.some((known) => compareIds(known.session, 0, session) === 0)) return false;
    this.#accountSequence += 1;
    if (this.#revoked.length === REVOKED_MAX) this.#revoked.shift();
    this.#revoked.push({ session: session.slice(), accountSequence: this.#accountSequence });
    return true;
  }

  /** Erases the account. Returns the previous page count, including the head. All of those pages are now empty. */
  erase(): number {
    const pages = Math.ceil(this.#count / PAGE_ENTRIES) + 1;
    this.#accountSequence = 0;
    this.#count = 0;
    this.#revoked = [];
    return pages;
  }

  open(): Uint8Array {
    return this.#collect((isOpen) => isOpen);
  }

  leftSince(accountSequence: number): Uint8Array {
    return this.#collect((isOpen, changed) => !isOpen && changed > accountSequence);
  }

  joinedSince(accountSequence: number): Uint8Array {
    return this.#collect((isOpen, changed) => isOpen && changed > accountSequence);
  }

  revokedSessions(): Uint8Array {
    const ids = new Uint8Array(this.#revoked.length * 16);
    for (const [i, { session }] of this.#revoked.entries()) ids.set(session, i * 16);
    return ids;
  }

  /** Returns a copy of the page in its stored form. An empty result means that the page no longer exists. */
  encode(page: number): Uint8Array {
    if (page === 0) return this.#accountSequence === 0 ? EMPTY : this.#encodeHead();
    const first = (page - 1) * PAGE_ENTRIES;
    const count = Math.min(this.#count - first, PAGE_ENTRIES);
    if (count <= 0) return EMPTY;
    const bytes = new Uint8Array(PAGE_FIXED_BYTES + count * ENTRY_BYTES);
    bytes[0] = DIRECTORY_VERSION;
    toDataView(bytes).setUint16(2, count, true);
    const from = first * ENTRY_BYTES;
    bytes.set(this.#entries.subarray(from, from + count * ENTRY_BYTES), PAGE_FIXED_BYTES);
    return bytes;
  }

  #encodeHead(): Uint8Array {
    const bytes = new Uint8Array(HEAD_FIXED_BYTES + this.#revoked.length * REVOKED_BYTES);
    const view = toDataView(bytes);
    bytes[0] = DIRECTORY_VERSION;
    bytes[1] = this.#revoked.length;
    view.setUint32(4, this.#count, true);
    writeU53(view, 8, this.#accountSequence);
    for (const [i, revoked] of this.#revoked.entries()) {
      const at = HEAD_FIXED_BYTES + i * REVOKED_BYTES;
      bytes.set(revoked.session, at);
      writeU53(view, at + 16, revoked.accountSequence);
    }
    return bytes;
  }

  #readHead(value: Uint8Array): void {
    invariant(value[0] === DIRECTORY_VERSION, 'directory.version-known', {
      version: value[0] ?? 0,
    });
    const view = toDataView(value);
    const revoked = value[1] ?? 0;
    invariant(
      value.length === HEAD_FIXED_BYTES + revoked * REVOKED_BYTES && revoked <= REVOKED_MAX,
      'directory.head-length',
      { length: value.length, revoked },
    );
    this.#count = view.getUint32(4, true);
    this.#accountSequence = readU53(view, 8);
    for (let i = 0; i < revoked; i++) {
      const at = HEAD_FIXED_BYTES + i * REVOKED_BYTES;
      this.#revoked.push({
        session: value.slice(at, at + 16),
        accountSequence: readU53(view, at + 16),
      });
    }
  }

  #readPage(value: Uint8Array): void {
    invariant(value[0] === DIRECTORY_VERSION, 'directory.version-known', {
      version: value[0] ?? 0,
    });
    const count = toDataView(value).getUint16(2, true);
    invariant(
      value.length === PAGE_FIXED_BYTES + count * ENTRY_BYTES && count <= PAGE_ENTRIES,
      'directory.page-length',
      { length: value.length, count },
    );
    this.#reserve(this.#count + count);
    this.#entries.set(value.subarray(PAGE_FIXED_BYTES), this.#count * ENTRY_BYTES);
    this.#count += count;
  }

  #find(conversation: Uint8Array): number {
    for (let entry = 0; entry < this.#count; entry++)
      if (compareIds(this.#entries, entry * ENTRY_BYTES, conversation) === 0) return entry;
    return -1;
  }

  #append(conversation: Uint8Array): number {
    this.#reserve(this.#count + 1);
    this.#entries.set(conversation, this.#count * ENTRY_BYTES);
    this.#count += 1;
    return this.#count - 1;
  }

  #reserve(count: number): void {
    const bytes = count * ENTRY_BYTES;
    if (bytes <= this.#entries.length) return;
    const grown = new Uint8Array(Math.max(bytes, this.#entries.length * 2));
    grown.set(this.#entries);
    this.#entries = grown;
    this.#view = toDataView(grown);
  }

  #collect(wants: (isOpen: boolean, accountSequence: number) => boolean): Uint8Array {
    const ids = new Uint8Array(this.#count * 16);
    let used = 0;
    for (let entry = 0; entry < this.#count; entry++) {
      const at = entry * ENTRY_BYTES;
      if (!wants(this.#entries[at + 28] === 1, this.#readU48(at + 22))) continue;
      ids.set(this.#entries.subarray(at, at + 16), used);
      used += 16;
    }
    return ids.subarray(0, used);
  }

  #sequenceAt(entry: number): number {
    return this.#readU48(entry * ENTRY_BYTES + 16);
  }

  #readU48(at: number): number {
    return this.#view.getUint32(at, true) + this.#view.getUint16(at + 4, true) * HIGH;
  }

  #writeU48(at: number, value: number): void {
    invariant(value >= 0 && value < 2 ** 48, 'directory.u48-range', { value });
    this.#view.setUint32(at, value >>> 0, true);
    this.#view.setUint16(at + 4, Math.floor(value / HIGH), true);
  }
}

/** Compares from the last byte backward, because IDs are most likely to differ at the end. */
function compareIds(bytes: Uint8Array, at: number, id: Uint8Array): number {
  for (let i = 15; i >= 0; i--) {
    const difference = (bytes[at + i] ?? 0) - (id[i] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}
