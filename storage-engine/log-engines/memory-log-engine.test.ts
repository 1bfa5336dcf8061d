import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { MemoryLogs } from './memory-log-engine.ts';
import { LOGS, testLogEngineContract, createRecord } from './testing/log-engine-contract.ts';

const WAIT_MS_MAX = 60_000;

for (const isWeak of [false, true])
  describe(`the ${isWeak ? 'weak ' : ''}in-memory log engine`, () => {
    const time = new VirtualTime();
    const random = seededRandom(7);
    let isOver = false;
    let running: Promise<void>;
    before(() => {
      running = (async () => {
        while (!isOver) await time.advance(10);
      })();
    });
    after(() => {
      isOver = true;
      return running;
    });

    testLogEngineContract(() => {
      const logs = new MemoryLogs({ timers: time, random, isWeak });
      return {
        connect: () => Promise.resolve(logs.connect()),
        waitUntil: async (holds, what) => {
          for (const endMs = time.monotonicMs() + WAIT_MS_MAX; !holds();) {
            assert.ok(time.monotonicMs() < endMs, what);
            await new Promise<void>((done) => time.after(10, done));
          }
        },
        withOutage: async (meanwhile) => {
          logs.isAway = true;
          await meanwhile();
          logs.isAway = false;
        },
      };
    });

    it(`${isWeak ? 'takes every' : 'takes no'} liberty that the contract allows`, async () => {
      const logs = new MemoryLogs({ timers: time, random, isWeak });
      const engine = logs.connect();
      await engine.open(LOGS);
      const texts = Array.from({ length: 1000 }, (_, at) => String(at));
      const ends = await Promise.allSettled(
        texts.map((text) => engine.append([createRecord(0, text)])),
      );
      await new Promise<void>((done) => time.after(10_000, done));
      const stored =
        logs.shards[0]?.records.map(({ bytes }) => Buffer.from(bytes).toString()) ?? [];
      const taken = {
        doubled: new Set(stored).size < stored.length,
        reordered: stored.some((text, at) => Number(text) < Number(stored[at - 1] ?? 0)),
        storedRejected: stored.some((text) => ends[Number(text)]?.status === 'rejected'),
      };
      assert.deepEqual(taken, { doubled: isWeak, reordered: isWeak, storedRejected: isWeak });
    });
  });
