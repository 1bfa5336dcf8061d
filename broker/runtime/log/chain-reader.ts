/** Reads one shard's records from an engine. Records that extend the shard's chain are committed to the replica's log. */
import {
  decodeRecord,
  classifyRecord,
  isClaim,
  getLastIndex,
  type ChainRecord,
} from '../../consensus/chain.ts';
import { getEra } from '../../consensus/log-backend.ts';
import type { Raft } from '../../consensus/raft.ts';
import type { EngineConnection, RecordListener } from './engine-connection.ts';

/**
 * `lacking`: this replica needs entries that the engine never had or has trimmed, so they must come from a leader or a
 * snapshot. `lost`: data that the engine acknowledged is missing or corrupt.
 */
export type ChainFault = 'lacking' | 'lost';

export interface ChainReaderOptions {
  readonly shard: number;
  readonly era: number;
  readonly raft: Raft;
  readonly line: EngineConnection;
  /** The writer ID that this replica puts in its claims. */
  readonly writer: number;
  /** Called when another writer has extended the chain with a record, or has tried to extend it with a claim. */
  readonly onOtherWriter: (record: ChainRecord) => void;
  /** Called when reading stops because of a fault. */
  readonly onFault: (fault: ChainFault) => void;
  readonly onAdvance: () => void;
}

export class ChainReader implements RecordListener {
  readonly #options: ChainReaderOptions;
  #isFollowing = false;
  /** All records up to this position have been read or were already in the log. */
  seen = 0;
  /** The highest index seen in any record. */
  reached = 0;
  /** The total size of the records that have extended the chain. */
  bytes = 0;

  constructor(options: ChainReaderOptions) {
    this.#options = options;
  }

  follow(): void {
    if (this.#isFollowing) return;
    const { shard, era, raft, line } = this.#options;
    const { keepers, commit } = raft.log;
    const committed = keepers.at(commit);
    const { position } = committed.era === era ? committed : keepers.current;
    this.seen = Math.max(this.seen, position);
    this.#isFollowing = true;
    line.follow(shard, this.seen, this);
  }

  unfollow(): void {
    if (this.#isFollowing) this.#options.line.unfollow(this.#options.shard);
    this.#isFollowing = false;
  }

  /** Stops reading and resets the read position. */
  fail(fault: ChainFault): void {
    this.unfollow();
    this.seen = 0;
    this.reached = 0;
    this.#options.onFault(fault);
  }

  /**
   * Called when the engine has stored this replica's record at `position`. If there cannot be any unread records before
   * it, we do not need to wait for the feed.
   */
  onWritten(position: number, record: ChainRecord, bytes: number): void {
    if (this.#isFollowing && position === this.seen + 1)
      this.#handleRecord(position, record, bytes);
  }

  readonly onRecord: RecordListener['onRecord'] = (position, open) => {
    if (position <= this.seen) return;
    const bytes = open();
    if (bytes === undefined) this.fail('lost');
    else this.#handleRecord(position, decodeRecord(bytes), bytes.length);
  };

  readonly onBatchEnd = (): void => this.#options.onAdvance();

  readonly onTrimmed = (): void => this.fail('lacking');

  #handleRecord(position: number, record: ChainRecord, bytes: number): void {
    const { era, raft } = this.#options;
    const { log } = raft;
    this.seen = position;
    // Skip records left over from an earlier era on this engine, and all records once the current era has ended.
    if (getEra(record.term) < era || log.keepers.at(log.commit).era > era) return;
    const fit = getEra(record.term) === era ? classifyRecord(record, log) : 'gap';
    if (fit === 'gap') return this.fail('lacking');
    this.reached = Math.max(this.reached, getLastIndex(record));
    if (fit === 'continues') {
      this.bytes += bytes;
      this.#commit(record);
    } else if (record.term > raft.term && record.writer !== this.#options.writer) {
      // The claim lost the race, but the owner steps down anyway. If it kept writing, every later claim would lose too.
      if (raft.role === 'leader') raft.assumeRole(raft.term, 'follower');
      this.#options.onOtherWriter(record);
    }
  }

  #commit(record: ChainRecord): void {
    const { raft, writer, onOtherWriter } = this.#options;
    const { log } = raft;
    const { previous, term, entries } = record;
    if (previous.index > log.commit) log.commitTo(previous.index);
    if (isClaim(record) && record.writer === writer && term > raft.term) {
      log.dropUncommitted();
      // A new leader's first entry is the one in its claim.
      raft.assumeRole(term, 'leader');
    } else if (raft.role !== 'leader' || term !== raft.term) {
      if (term > raft.term) raft.assumeRole(term, 'follower');
      log.merge(entries.slice(log.commit - previous.index));
      onOtherWriter(record);
    }
    log.commitTo(getLastIndex(record));
    raft.leadership?.persisted();
  }
}
