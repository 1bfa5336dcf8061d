/** Tests deferred indexing with the real follower and indexer, in virtual time. */
import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { describe, it } from 'mocha';
import { encodeUuid } from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/observe.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import type { BrokerJournal } from '../../../platform/broker-client/broker-queries.ts';
import type { ShardPosition } from '../../../platform/journal/contract.ts';
import { JournalFollower } from '../../../platform/journal/journal-follower.ts';
import { Backlog, DEFER_MS_MAX } from './backlog.ts';
import { type IndexProgress, SEARCH_JOB } from './contract.ts';
import { SearchIndexer } from './indexer.ts';
import { PartBuilder, type ConversationState } from './part-builder.ts';
import { TokenHashes } from './token-hashes.ts';

const HASHES = new TokenHashes(new Uint8Array(32));
const NEVER = 1e7;
const toId = (n: number): Uint8Array => new Uint8Array(16).with(0, n).with(10, n * 157);

/** One shard. Conversations are numbered from 0. */
class Shard {
  readonly time = new VirtualTime();
  /** The second in which each read happened. */
  readonly reads: number[] = [];
  readonly indexer: SearchIndexer;
  saved: ShardPosition = { shard: 0, epoch: 1, position: 0, walked: undefined, isWhole: true };
  firstKept = 1;
  hasHeads = true;
  readonly #log: number[] = [];
  readonly #heads: number[] = [];
  readonly #progress = new Map<string, IndexProgress>();

  constructor(lazyRate: number) {
    const { time } = this;
    const journal = this.#createJournal();
    const nothing = (): Promise<void> => Promise.resolve();
    this.indexer = new SearchIndexer({
      tables: {
        through: async () => this.#progress,
        trim: async (rows) =>
          rows.filter(({ first }) => first % 64 > 0).map((one) => ({ ...one, block: 0 })),
        put: async ({ through }) => {
          for (const one of through) this.#progress.set(encodeUuid(one.conversation), one);
          return true;
        },
      },
      ...{ journal, clock: time, resetPosition: nothing, throttle: nothing },
      builder: new PartBuilder(journal, HASHES),
      backlog: new Backlog(lazyRate, time),
      getShards: () => ({ owned: [0], count: 1 }),
      sleep: (ms) => new Promise((done) => time.after(ms, done)),
      upgrade: async () => false,
      isIdle: () => false,
    });
    new JournalFollower({
      ...{
        ...SEARCH_JOB,
        journal,
        consumer: this.indexer,
        clock: time,
        timers: time,
        log: NOOP_LOGGER,
      },
      positions: {
        prepare: nothing,
        release: nothing,
        acquire: async () => [this.saved],
        save: async ([position = this.saved]) => void (this.saved = position),
      },
    }).start();
  }

  get indexedRows(): number {
    return [...this.#progress.values()].reduce((sum, { through }) => sum + through, 0);
  }

  /** A change without rows is a marker or a trim. */
  change(conversation: number, rows: number): void {
    this.#log.push(conversation);
    this.#heads[conversation] = (this.#heads[conversation] ?? 0) + rows;
  }

  async run(seconds: number, each?: (second: number) => void): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      each?.(second);
      await this.time.advance(1000);
      for (let turn = 0; turn < 8; turn++) await setImmediate();
    }
  }

  #createJournal(): BrokerJournal {
    return {
      stored: () => assert.fail('the scan is complete'),
      readChanges: async (_, after) => {
        const changed = [...new Set(this.#log.slice(after))];
        return {
          ...{ through: this.#log.length, epoch: 1, trimmed: false, hasMore: false, firstRows: [] },
          conversations: Buffer.concat(changed.map(toId)),
          heads: this.hasHeads ? changed.map((n) => this.#heads[n] ?? 0) : [],
          firstKept: changed.map(() => this.firstKept),
        };
      },
      readState: async ([n = 0]) => {
        this.reads.push(Math.floor(this.time.monotonicMs() / 1000));
        const head = this.#heads[n];
        const page = { messages: [], through: head, changesThrough: head, first: this.firstKept };
        return page as unknown as ConversationState;
      },
    };
  }
}

describe('deferred indexing', () => {
  it('reads no conversation for a marker, and one for a trim only if it cuts a part', async () => {
    const shard = new Shard(NEVER);
    shard.change(0, 100);
    await shard.run(10, () => shard.change(0, 0));
    shard.firstKept = 64;
    await shard.run(10, () => shard.change(0, 0));
    assert.equal(shard.reads.length, 1);
    shard.firstKept = 70;
    shard.change(0, 0);
    await shard.run(3);
    assert.ok(shard.reads.length > 1);
  });

  it('needs at most 0.3 times the reads for five messages per conversation in five minutes', async () => {
    const [eager, lazy] = [new Shard(NEVER), new Shard(0)];
    let lagMs = 0;
    for (const shard of [eager, lazy]) {
      await shard.run(1200, (second) => {
        shard.change(second % 60, 1);
        lagMs = Math.max(lagMs, shard.indexer.lagMs ?? 0);
      });
      await shard.run(310);
      assert.deepEqual([shard.indexedRows, shard.saved.position], [1200, 1200]);
    }
    assert.ok(lazy.reads.length <= 0.3 * eager.reads.length, `${lazy.reads.length} reads`);
    assert.ok(lagMs > DEFER_MS_MAX / 2 && lagMs < DEFER_MS_MAX + 10_000, `a lag of ${lagMs} ms`);
  });

  it('spreads out conversations that changed together, and saves no position past them', async () => {
    const shard = new Shard(0);
    for (let n = 0; n < 200; n++) shard.change(n, 1);
    await shard.run(250);
    assert.equal(shard.saved.position, 0);
    await shard.run(70);
    assert.deepEqual([shard.indexedRows, shard.saved.position], [200, 200]);
    for (const second of shard.reads)
      assert.ok(shard.reads.filter((one) => one === second).length <= 5);
  });

  it('indexes a busy conversation in batches, and the rest soon after the load ends', async () => {
    const shard = new Shard(10);
    await shard.run(20, () => shard.change(1, 20));
    shard.reads.length = 0;
    await shard.run(60, (second) => {
      assert.ok(400 + 20 * second - shard.indexedRows <= 220);
      shard.change(1, 20);
    });
    assert.ok(shard.reads.length <= 15, `${shard.reads.length} reads`);
    shard.change(2, 1);
    await shard.run(20);
    assert.equal(shard.indexedRows, 1601);
  });

  it('defers nothing while a node runs an older version', async () => {
    const shard = new Shard(0);
    shard.hasHeads = false;
    shard.change(0, 1);
    await shard.run(3);
    assert.equal(shard.indexedRows, 1);
  });
});
