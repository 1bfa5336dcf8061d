/**
 * The feed for one gateway. For each shard, it tracks how far the data has been sent without gaps and whether any data
 * was skipped. A new or lagging gateway receives `resync`, and its clients catch up from the log.
 *
 * Limitation: a feed does not retain the data that it has sent, so a new Link starts with a resync of every shard. This is
 * cheap on a single node, because a Link only disconnects when one side restarts.
 */
import { invariant } from '../../core/invariant.ts';
import { RECORD, type SlabWriter } from '../../core/record.ts';

export class Feed {
  readonly #out: SlabWriter;
  /** The last index reported to the gateway for each shard. */
  readonly #reported: Float64Array;
  readonly #missed: Uint8Array;
  readonly #isLeader: (shard: number) => boolean;
  #hasMissed = false;

  /** `leads` returns true if this store is the leader of the given shard. The feed only sends announcements for those shards. */
  constructor(out: SlabWriter, shards: number, leads: (shard: number) => boolean) {
    this.#out = out;
    this.#isLeader = leads;
    this.#reported = new Float64Array(shards);
    this.#missed = new Uint8Array(shards);
  }

  /**
   * Records that some of the shard's data was not sent. The shard's progress is not reported until `sendResyncs` has sent
   * a resync.
   */
  markMissed(shard: number): void {
    this.#missed[shard] = 1;
    this.#hasMissed = true;
  }

  /** Called after the gateway resends all its routes, because there is no way to know which data it has already received. */
  markAllMissed(): void {
    this.#missed.fill(1);
    this.#hasMissed = true;
  }

  /** Sends `resync` for each shard whose data the gateway missed, once the Link is writable again. */
  sendResyncs(isWritable: boolean): void {
    if (!this.#hasMissed || !isWritable) return;
    this.#hasMissed = false;
    for (let shard = 0; shard < this.#missed.length; shard++) {
      if (this.#missed[shard] === 0) continue;
      if (!this.#isLeader(shard)) {
        this.#hasMissed = true;
        continue;
      }
      this.#missed[shard] = 0;
      this.#out.begin({ kind: RECORD.resync, shard }, 0);
    }
  }

  /** Reports that all of the shard's data up to and including `index` has been sent to the gateway. */
  reportProgress(shard: number, index: number): void {
    const reported = this.#reported[shard] ?? 0;
    invariant(index >= reported, 'feed.progress-never-falls', () => ({
      shard,
      index,
      told: reported,
    }));
    if (index === reported || this.#missed[shard] === 1) return;
    this.#reported[shard] = index;
    this.#out.begin({ kind: RECORD.progress, shard, position: index }, 0);
  }
}
