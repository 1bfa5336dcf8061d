import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { Tasks } from '../../../core/concurrency/tasks.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import type { StateStore } from '../../../storage-engine/contract.ts';
import { testId } from '../../conversation/test-kit.ts';
import { BlockCache } from '../rows/block-cache.ts';
import { HotTail } from '../rows/hot-tail.ts';
import { createBlankRow } from '../testing/blank-row.ts';
import type { FlushCut } from './flush-cut.ts';
import { Flusher } from './flusher.ts';

const SHARD = 3;
const CONVERSATION = testId(1, 4);

interface FlusherFixture {
  readonly flusher: Flusher;
  readonly time: VirtualTime;
  readonly hotTail: HotTail;
  readonly cache: BlockCache;
  /** The operations performed, in order. */
  readonly done: string[];
  readonly failures: unknown[];
  /** Completes the in-flight write. */
  end(error?: Error): void;
  append(): void;
}

/** Creates a flusher for one shard, backed by a state store whose writes only complete when the test says so. */
function createFixture(): FlusherFixture {
  const time = new VirtualTime();
  const done: string[] = [];
  const failures: unknown[] = [];
  const hotTail = new HotTail({ shards: SHARD + 1, bytesMax: 1 });
  const cache = new BlockCache(1e6);
  let under: { resolve: () => void; reject: (error: Error) => void } | undefined;
  const state = {
    newBatch: () => ({
      bytes: 1,
      put: () => undefined,
      del: () => undefined,
      write: ({ sync }: { sync: boolean }) =>
        new Promise<void>((resolve, reject) => {
          assert.ok(sync && under === undefined, 'one synced batch in flight');
          done.push('written');
          under = { resolve, reject };
        }),
    }),
    getMany: (keys: readonly Uint8Array[]) => Promise.resolve(keys.map(() => undefined)),
  } as unknown as StateStore;
  let index = 0;
  const configuration = { voters: [], outgoing: [], learners: [] };
  const cut = (): FlushCut | undefined => {
    const rows = hotTail.cut(SHARD);
    if (rows.length === 0) return undefined;
    const value = new Uint8Array(1);
    return {
      shard: SHARD,
      applied: { at: { index, term: 1, configuration }, stampMs: 0 },
      couriers: new Float64Array(1),
      rows,
      units: [],
      pages: [],
      overlays: [
        { conversation: CONVERSATION, target: 1, value, erased: false, changeSequence: 1 },
      ],
      evictedThreads: [],
      erasures: [],
      held: [],
      due: [],
      trimmed: [],
      journal: undefined,
      access: [],
    } as unknown as FlushCut;
  };
  const shards = [
    { cut, onFlushed: ({ applied }: FlushCut) => void done.push(`flushed ${applied.at.index}`) },
  ];
  const flusher = new Flusher({
    state,
    shards,
    local: { units: shards },
    hotTail,
    cache,
    clock: time,
    timers: time,
    tasks: new Tasks({
      max: 4,
      log: NOOP_LOGGER,
      onError: (_, error) => void failures.push(error),
    }),
    intervalMs: 1000,
    bytesMax: 1e6,
    trimWal: (flushed) => void done.push(`trimmed ${flushed.get(SHARD)}`),
    onErase: () => new Uint8Array(0),
    maintain: () => Promise.resolve(),
  });
  return {
    flusher,
    time,
    hotTail,
    cache,
    done,
    failures,
    end: (error) => {
      const { resolve, reject } = under ?? assert.fail('nothing is being written');
      under = undefined;
      if (error === undefined) resolve();
      else reject(error);
    },
    append: () => hotTail.append(SHARD, CONVERSATION, ++index, createBlankRow(200)),
  };
}

describe('the flusher', () => {
  it('lets the log, the tail and the shard release only durable data, in that order', async () => {
    const { flusher, time, hotTail, cache, done, end, append } = createFixture();
    flusher.start();
    append();
    await time.advance(1500);
    assert.deepEqual(done, ['written']);
    assert.equal(hotTail.getTail(CONVERSATION)?.durable, 0);
    assert.ok(hotTail.getRow(CONVERSATION, 1) !== undefined);
    const { generation } = cache;
    end();
    await time.settle();
    assert.deepEqual(done, ['written', 'flushed 1', 'trimmed 1']);
    assert.equal(hotTail.getRow(CONVERSATION, 1), undefined);
    // Overlays found by an earlier read are now stale.
    assert.ok(cache.generation > generation);
  });

  it('releases nothing and reports the error if the state store fails', async () => {
    const { flusher, time, hotTail, done, failures, end, append } = createFixture();
    flusher.start();
    append();
    await time.advance(1500);
    end(new Error('the state store failed'));
    await time.settle();
    assert.deepEqual(done, ['written']);
    assert.equal(failures.length, 1);
    assert.ok(hotTail.getRow(CONVERSATION, 1) !== undefined);
  });

  it('waits for the flush in progress on stop, then flushes the rest', async () => {
    const { flusher, time, done, end, append } = createFixture();
    flusher.start();
    append();
    await time.advance(1500);
    append();
    const stopped = flusher.stop(Infinity);
    await time.advance(100);
    assert.deepEqual(done, ['written']);
    end();
    await time.advance(100);
    assert.deepEqual(done, ['written', 'flushed 1', 'trimmed 1', 'written']);
    end();
    await stopped;
    assert.deepEqual(done.slice(4), ['flushed 2', 'trimmed 2']);
  });
});
