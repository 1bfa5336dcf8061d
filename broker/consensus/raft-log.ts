/**
 * A replica's in-memory log. Holds the entries above a base index and tracks how far the log has been written,
 * persisted, committed, handed to the state machine, and applied.
 *
 *     base <= applied <= handed <= min(commit, persisted)      commit <= last     persisted <= written
 *
 * While a snapshot is being installed, `persisted` is below the base and no entries are handed out.
 */
import { invariant } from '../../core/invariant.ts';
import type { Index, ReplicaId, Term } from '../../core/ids.ts';
import { ConfigurationHistory, isVoter } from './configuration.ts';
import type { EntryId, RestoredReplica } from './contract.ts';
import { BackendHistory } from './log-backend.ts';
import type { Configuration, Entry, SnapshotDescriptor } from './message.ts';

/** The pending disk writes. */
interface LogWrites {
  readonly installSnapshot: SnapshotDescriptor | undefined;
  readonly truncateTo: EntryId | undefined;
  readonly append: readonly Entry[];
}

const NO_ENTRIES: readonly Entry[] = [];

export class RaftLog {
  /** The entry with index i is at position i - base - 1. */
  #entries: Entry[];
  #base: Index;
  #baseTerm: Term;
  #configurations: ConfigurationHistory;
  #backends: BackendHistory;
  /** The highest index submitted to the disk. */
  #written: Index;
  #persisted: Index;
  #commit: Index;
  #applying: Index;
  #applied: Index;
  #generation = 0;
  #truncateFrom: Index | undefined;
  #installSnapshot: SnapshotDescriptor | undefined;
  #uncommittedBytes = 0;

  constructor(restored: RestoredReplica) {
    const { snapshot, entries, hard, applied } = restored;
    this.#entries = [...entries];
    this.#base = snapshot.index;
    this.#baseTerm = snapshot.term;
    this.#configurations = new ConfigurationHistory(snapshot);
    this.#backends = new BackendHistory(snapshot);
    this.#written = this.last;
    this.#persisted = this.last;
    this.#commit = Math.max(hard.commit, applied, snapshot.index) as Index;
    this.#applying = applied;
    this.#applied = applied;
    invariant(applied >= snapshot.index, 'log.restored-applied-above-base', { applied });
    invariant(this.#commit <= this.last, 'log.restored-holds-committed', { commit: this.#commit });
    this.#checkRestored(entries, hard.term);
  }

  get first(): Index {
    return (this.#base + 1) as Index;
  }
  get last(): Index {
    return (this.#base + this.#entries.length) as Index;
  }
  get lastTerm(): Term {
    return this.#entries.at(-1)?.term ?? this.#baseTerm;
  }
  get persisted(): Index {
    return this.#persisted;
  }
  get commit(): Index {
    return this.#commit;
  }
  get appliedIndex(): Index {
    return this.#applied;
  }
  get generation(): number {
    return this.#generation;
  }
  get written(): Index {
    return this.#written;
  }
  get uncommittedBytes(): number {
    return this.#uncommittedBytes;
  }
  get configuration(): Configuration {
    return this.#configurations.current;
  }
  get configurationIndex(): Index {
    return this.#configurations.currentIndex;
  }
  get keepers(): BackendHistory {
    return this.#backends;
  }

  /**
   * A replica that is being removed can still be the leader until its removal is committed, because it may be the only
   * replica that has the new configuration entry and can win an election (Ongaro 2014 §4.2.2).
   */
  mayBeLedBy(id: ReplicaId): boolean {
    if (isVoter(this.configuration, id)) return true;
    return this.configurationIndex > this.#commit && isVoter(this.#configurations.previous, id);
  }

  /** Returns undefined if the index is outside [base, last], meaning that the entry has been compacted or does not exist yet. */
  termAt(index: Index): Term | undefined {
    if (index === this.#base) return this.#baseTerm;
    return this.#entries[index - this.#base - 1]?.term;
  }

  entry(index: Index): Entry {
    const entry = this.#entries[index - this.#base - 1];
    invariant(entry !== undefined, 'log.entry-in-log', () => ({ index, last: this.last }));
    invariant(entry.index === index, 'log.entry-at-its-index', () => ({ index }));
    return entry;
  }

  /** Returns as many entries as fit in `bytesMax`, starting at `from`. Always returns at least one entry if there are any. */
  slice(from: Index, bytesMax: number): readonly Entry[] {
    invariant(from > this.#base, 'log.slice-above-base', () => ({ from, base: this.#base }));
    const start = from - this.#base - 1;
    let end = start;
    let bytes = 0;
    for (; end < this.#entries.length; end++) {
      bytes += this.#entries[end]?.payload.length ?? 0;
      if (bytes > bytesMax && end > start) break;
    }
    return start >= end ? NO_ENTRIES : this.#entries.slice(start, end);
  }

  configurationAt(index: Index): Configuration {
    invariant(index <= this.#applied, 'log.configuration-of-applied', { index });
    return this.#configurations.at(index);
  }

  /** Describes the state as of `index`, which must be in [base, applied]. */
  snapshotAt(index: Index): SnapshotDescriptor {
    const term = this.termAt(index);
    invariant(term !== undefined, 'log.snapshot-in-log', { index });
    invariant(index <= this.#applied, 'log.snapshot-of-applied', { index });
    return { index, term, configuration: this.#configurations.at(index) };
  }

  /**
   * Raft's up-to-date comparison (Ongaro 2014 §3.6.1): the log with the later last term wins, and the longer log breaks
   * a tie.
   */
  isUpToDate(lastIndex: Index, lastTerm: Term): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.last);
  }

  /**
   * Given another log that ends at (index, term), returns the last position at which the two logs could match. The
   * result's index is at most `index`, and its term is at most `term`.
   */
  findLastMatch(index: Index, term: Term): { index: Index; term: Term } {
    let at = Math.min(index, this.last) as Index;
    for (; at > this.#base; at = (at - 1) as Index) {
      const own = this.termAt(at);
      if (own !== undefined && own <= term) return { index: at, term: own };
    }
    return { index: at, term: at === this.#base ? this.#baseTerm : (0 as Term) };
  }

  append(entry: Entry): void {
    invariant(entry.index === this.last + 1, 'log.append-dense', () => ({ index: entry.index }));
    invariant(entry.term >= this.lastTerm, 'log.terms-never-fall', () => ({ index: entry.index }));
    this.#entries.push(entry);
    this.#uncommittedBytes += entry.payload.length;
    if (entry.kind === 'config') this.#configurations.append(entry);
    if (entry.kind === 'claim') this.#backends.append(entry);
  }

  /** Drops all uncommitted entries. */
  dropUncommitted(): void {
    if (this.last > this.#commit) this.#truncate((this.#commit + 1) as Index);
  }

  /**
   * Merges entries from the leader. Both logs must contain the preceding entry. Entries that already match are kept,
   * and so are the entries after them, because a stale message must not cause newer entries to be dropped.
   */
  merge(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index <= this.last) {
        if (this.termAt(entry.index) === entry.term) continue;
        this.#truncate(entry.index);
      }
      this.append(entry);
    }
  }

  commitTo(index: Index): void {
    invariant(index >= this.#commit, 'log.committed-never-regresses', () => ({ index }));
    invariant(index <= this.last, 'log.committed-within-log', () => ({ index, last: this.last }));
    for (let at = this.#commit + 1; at <= index; at++)
      this.#uncommittedBytes -= this.entry(at as Index).payload.length;
    invariant(this.#uncommittedBytes >= 0, 'log.uncommitted-bytes-counted');
    this.#commit = index;
  }

  /** Marks writes up to and including `index` as durable, unless an entry was replaced after those writes were issued. */
  persistedTo(index: Index, generation: number): void {
    invariant(generation <= this.#generation, 'log.generation-known', () => ({ generation }));
    if (generation !== this.#generation) return;
    invariant(index <= this.#written, 'log.persisted-was-written', () => ({ index }));
    if (index > this.#persisted) this.#persisted = index;
  }

  /**
   * Returns the next range of entries to apply. They must be both committed and durable locally, because if the applied
   * state got ahead of the local log, it could not be rebuilt after a crash.
   */
  takeCommitted(): { from: Index; to: Index } | undefined {
    const to = Math.min(this.#commit, this.#persisted) as Index;
    if (to <= this.#applying) return undefined;
    const from = (this.#applying + 1) as Index;
    invariant(from > this.#base, 'log.handed-above-base', () => ({ from }));
    this.#applying = to;
    return { from, to };
  }

  appliedTo(index: Index): void {
    invariant(index <= this.#applying, 'log.applied-was-handed', () => ({ index }));
    if (index > this.#applied) this.#applied = index;
  }

  takeWrites(): LogWrites {
    const append =
      this.#written === this.last
        ? NO_ENTRIES
        : this.#entries.slice(Math.max(0, this.#written - this.#base));
    const writes = {
      installSnapshot: this.#installSnapshot,
      truncateTo: this.#getTruncatePoint(),
      append,
    };
    invariant(
      append.length === 0 || append[0]?.index === this.#written + 1,
      'log.writes-dense',
      () => ({ written: this.#written }),
    );
    this.#written = this.last;
    this.#installSnapshot = undefined;
    this.#truncateFrom = undefined;
    return writes;
  }

  hasWork(): boolean {
    return (
      this.#written !== this.last ||
      this.#truncateFrom !== undefined ||
      this.#installSnapshot !== undefined ||
      Math.min(this.#commit, this.#persisted) > this.#applying
    );
  }

  /** Replaces the entire log with a snapshot whose last entry is not in the log. */
  install(snapshot: SnapshotDescriptor): void {
    invariant(snapshot.index > this.#commit, 'log.snapshot-above-commit', { at: snapshot.index });
    invariant(
      this.termAt(snapshot.index) !== snapshot.term,
      'log.snapshot-keeps-matching-suffix',
      () => ({ at: snapshot.index }),
    );
    // The old log is only known to match the snapshot up to the log's commit index. Later entries are discarded.
    this.#persisted = Math.min(this.#persisted, this.#commit) as Index;
    this.#entries = [];
    this.#base = snapshot.index;
    this.#baseTerm = snapshot.term;
    this.#backends = new BackendHistory(snapshot);
    this.#configurations = new ConfigurationHistory(snapshot);
    this.#written = snapshot.index;
    this.#commit = snapshot.index;
    this.#applying = snapshot.index;
    this.#applied = snapshot.index;
    this.#uncommittedBytes = 0;
    this.#generation++;
    this.#truncateFrom = undefined;
    this.#installSnapshot = snapshot;
  }

  compact(index: Index): void {
    if (index <= this.#base) return;
    invariant(index <= this.#applied, 'log.compacts-only-applied', { index });
    invariant(index <= this.#persisted, 'log.compacts-only-durable', { index });
    const term = this.termAt(index);
    invariant(term !== undefined, 'log.compacts-within-log', { index });
    this.#entries = this.#entries.slice(index - this.#base);
    this.#configurations.compact(index);
    this.#backends.compact(index);
    this.#base = index;
    this.#baseTerm = term;
  }

  #getTruncatePoint(): EntryId | undefined {
    if (this.#truncateFrom === undefined) return undefined;
    const index = (this.#truncateFrom - 1) as Index;
    const term = this.termAt(index);
    invariant(term !== undefined, 'log.truncates-above-base', { index });
    return { term, index };
  }

  #truncate(from: Index): void {
    invariant(from > this.#commit, 'log.committed-never-truncated', () => ({
      from,
      commit: this.#commit,
    }));
    for (let at = from; at <= this.last; at = (at + 1) as Index)
      this.#uncommittedBytes -= this.entry(at).payload.length;
    this.#entries.length = from - this.#base - 1;
    this.#configurations.truncateFrom(from);
    this.#backends.truncateFrom(from);
    if (from > this.#written) return;
    // Entries already submitted to the disk are being replaced, so the completion of an earlier write must be ignored.
    this.#written = (from - 1) as Index;
    if (this.#persisted >= from) this.#persisted = (from - 1) as Index;
    this.#truncateFrom = Math.min(this.#truncateFrom ?? from, from) as Index;
    this.#generation++;
  }

  #checkRestored(entries: readonly Entry[], term: Term): void {
    let previousTerm = this.#baseTerm;
    for (const [i, entry] of entries.entries()) {
      invariant(entry.index === this.#base + 1 + i, 'log.restored-dense', { index: entry.index });
      invariant(entry.term >= previousTerm, 'log.restored-terms-rise', { index: entry.index });
      previousTerm = entry.term;
      if (entry.kind === 'config') this.#configurations.append(entry);
      if (entry.kind === 'claim') this.#backends.append(entry);
      if (entry.index > this.#commit) this.#uncommittedBytes += entry.payload.length;
    }
    invariant(previousTerm <= term, 'log.restored-within-term', { term, last: previousTerm });
  }
}
