/** Reads one shard's records from an engine, and commits in the replica's log what continues its chain. */
import {
  decodeRecord,
  fitOf,
  isClaim,
  lastIndexOf,
  type ChainRecord,
} from '../../consensus/chain.ts';
import { eraOf } from '../../consensus/keeper.ts';
import type { Raft } from '../../consensus/raft.ts';
import type { EngineLine, LineReader } from './engine-line.ts';

/**
 * lacking: this replica needs what the engine never had, or has trimmed; a leader or a snapshot brings it.
 * lost: the engine no longer has, whole, what it acknowledged.
 */
export type ChainFault = 'lacking' | 'lost';

export interface ChainReaderParts {
  readonly shard: number;
  readonly era: number;
  readonly raft: Raft;
  readonly line: EngineLine;
  /** What this replica writes into its claims. */
  readonly writer: number;
  /** A record of another has continued the chain, or a claim of another has tried to. */
  readonly met: (record: ChainRecord) => void;
  /** Reading has ended. */
  readonly failed: (fault: ChainFault) => void;
  readonly advanced: () => void;
}

export class ChainReader implements LineReader {
  readonly #parts: ChainReaderParts;
  #isFollowing = false;
  /** All records through this position are read, or were in the log before. */
  seen = 0;
  /** The highest index that a record was seen to hold. */
  reached = 0;
  /** Of records that have continued the chain. */
  bytes = 0;

  constructor(parts: ChainReaderParts) {
    this.#parts = parts;
  }

  follow(): void {
    if (this.#isFollowing) return;
    const { shard, era, raft, line } = this.#parts;
    const { keepers, commit } = raft.log;
    const committed = keepers.at(commit);
    const { position } = committed.era === era ? committed : keepers.current;
    this.seen = Math.max(this.seen, position);
    this.#isFollowing = true;
    line.follow(shard, this.seen, this);
  }

  leave(): void {
    if (this.#isFollowing) this.#parts.line.leave(this.#parts.shard);
    this.#isFollowing = false;
  }

  /** What was read counts no longer. */
  fail(fault: ChainFault): void {
    this.leave();
    this.seen = 0;
    this.reached = 0;
    this.#parts.failed(fault);
  }

  /** The engine has put this replica's record there. With no room for another before it, the feed is not needed. */
  written(position: number, record: ChainRecord, bytes: number): void {
    if (this.#isFollowing && position === this.seen + 1) this.#take(position, record, bytes);
  }

  readonly record: LineReader['record'] = (position, open) => {
    if (position <= this.seen) return;
    const bytes = open();
    if (bytes === undefined) this.fail('lost');
    else this.#take(position, decodeRecord(bytes), bytes.length);
  };

  readonly shown = (): void => this.#parts.advanced();

  readonly trimmed = (): void => this.fail('lacking');

  #take(position: number, record: ChainRecord, bytes: number): void {
    const { era, raft } = this.#parts;
    const { log } = raft;
    this.seen = position;
    // An earlier stay on this engine has left its records, or this one has ended.
    if (eraOf(record.term) < era || log.keepers.at(log.commit).era > era) return;
    const fit = eraOf(record.term) === era ? fitOf(record, log) : 'gap';
    if (fit === 'gap') return this.fail('lacking');
    this.reached = Math.max(this.reached, lastIndexOf(record));
    if (fit === 'continues') {
      this.bytes += bytes;
      this.#commit(record);
    } else if (record.term > raft.term && record.writer !== this.#parts.writer) {
      // The claim came too late. An owner that went on writing would beat every further one as well.
      if (raft.role === 'leader') raft.decided(raft.term, 'follower');
      this.#parts.met(record);
    }
  }

  #commit(record: ChainRecord): void {
    const { raft, writer, met } = this.#parts;
    const { log } = raft;
    const { previous, term, entries } = record;
    if (previous.index > log.commit) log.commitTo(previous.index);
    if (isClaim(record) && record.writer === writer && term > raft.term) {
      log.dropUncommitted();
      // A leader begins with the entry that the claim holds.
      raft.decided(term, 'leader');
    } else if (raft.role !== 'leader' || term !== raft.term) {
      if (term > raft.term) raft.decided(term, 'follower');
      log.merge(entries.slice(log.commit - previous.index));
      met(record);
    }
    log.commitTo(lastIndexOf(record));
    raft.leadership?.persisted();
  }
}
