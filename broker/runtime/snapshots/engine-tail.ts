/**
 * Scans the records that follow a snapshot before a replica restores from it. A replica that has lost its disk has also
 * forgotten its votes and acknowledgments. This is harmless while the log is on an engine, but not after the log has
 * moved off the engine. In that case, the replica must not restore from a snapshot, and can only rejoin through a
 * leader that is aware of the data loss.
 */
import type {
  Feed,
  FeedListener,
  LogEngine,
  RecordCipher,
} from '../../../storage-engine/log-engines/contract.ts';
import { decodeRecord, getLastIndex, type ChainRecord } from '../../consensus/chain.ts';
import type { EntryId } from '../../consensus/contract.ts';
import { BackendHistory, getEra } from '../../consensus/log-backend.ts';
import { decodeApplied } from '../flush/shard-meta.ts';
import type { Snapshot } from './contract.ts';

/**
 * kept: the log is still on the engine. left: the log has moved elsewhere. trimmed: records after the snapshot have
 * been removed. lost: the engine is behind the snapshot, so it is unknown whether the log has moved.
 */
export type TailStatus = 'kept' | 'left' | 'trimmed' | 'lost';

/** The result reflects the engine's state at the time of the call or later. Rejects if the engine cannot be read. */
export async function scanTail(
  snapshot: Snapshot,
  engine: LogEngine,
  seal: RecordCipher,
): Promise<TailStatus> {
  const { shard, keeper } = snapshot;
  const { first = 1, last = 0 } = (await engine.getBounds())[shard] ?? {};
  if (first > keeper.position + 1) return 'trimmed';
  // At a minimum, the engine must contain the leadership claim of the replica that wrote the snapshot.
  if (last < Math.max(1, keeper.position)) return 'lost';
  if (last === keeper.position) return 'kept';
  let feed: Feed | undefined;
  try {
    return await new Promise<TailStatus>((resolve, reject) => {
      feed = engine.createFeed(createListener(snapshot, { seal, last, resolve, reject }));
      feed.follow(shard, keeper.position);
    });
  } finally {
    await feed?.close();
  }
}

interface ListenerOptions {
  readonly seal: RecordCipher;
  readonly last: number;
  readonly resolve: (tail: TailStatus) => void;
  readonly reject: (cause: unknown) => void;
}

function createListener(
  snapshot: Snapshot,
  { seal, last, resolve, reject }: ListenerOptions,
): FeedListener {
  const chain = new ChainEnd(snapshot);
  return {
    onRecords: (records) => {
      try {
        for (const { shard, position, bytes } of records) {
          const opened = seal.open(shard, bytes);
          if (opened !== undefined && chain.detectMove(decodeRecord(opened))) resolve('left');
          if (position >= last) resolve('kept');
        }
      } catch (error) {
        reject(error);
      }
    },
    trimmed: () => resolve('trimmed'),
    onError: (cause) => {
      if (cause !== undefined) reject(cause);
    },
  };
}

/** Follows a chain (consensus/chain.ts) and tracks only its end. */
class ChainEnd {
  readonly #era: number;
  readonly #keepers: BackendHistory;
  #end: EntryId;

  constructor({ applied, keeper, at }: Snapshot) {
    this.#era = keeper.era;
    this.#keepers = new BackendHistory(decodeApplied(applied).at);
    this.#end = at;
  }

  detectMove(record: ChainRecord): boolean {
    const { previous, term, entries } = record;
    if (getEra(term) > this.#era) return true;
    const { index } = this.#end;
    // A snapshot may end in the middle of a record.
    const follows = previous.index === index ? previous.term : term;
    if (previous.index > index || getLastIndex(record) <= index || follows !== this.#end.term)
      return false;
    this.#end = { index: getLastIndex(record), term };
    for (const entry of entries) if (entry.kind === 'claim') this.#keepers.append(entry);
    this.#keepers.compact(this.#end.index);
    return this.#keepers.current.era > this.#era;
  }
}
