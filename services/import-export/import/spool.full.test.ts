// @gate
// @group services
import assert from 'node:assert/strict';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import type { SourceMessage } from '../contract.ts';
import { buildRowName, SAME_TIME_MAX, TIME_US_MAX } from '../row-names.ts';
import { Spool } from './spool.ts';

function createMessage(id: number, timeUs: number, body = ''): SourceMessage {
  return {
    id: String(id),
    timeUs,
    text: { body, entities: [] },
    sender: 'ana',
    senderName: '',
    where: '',
    replyTo: '',
    files: [],
    reactions: [],
    editTimeMs: 0,
    isPinned: false,
    expireAfterMs: 0,
  };
}

describe('the spool', () => {
  it('returns each conversation in order of time, however its messages were interleaved', async () => {
    const run = fc.record({
      key: fc.constantFrom('a', 'b'),
      timeUs: fc.integer({ min: 1, max: 300 }),
      count: fc.integer({ min: 1, max: 200 }),
      chars: fc.nat(500),
    });
    const property = fc.property(fc.array(run, { maxLength: 6 }), (runs) => {
      const spool = new Spool();
      const added = { a: [] as SourceMessage[], b: [] as SourceMessage[] };
      for (const { key, timeUs, count, chars } of runs)
        for (let i = 0; i < count; i++) {
          const message = createMessage(spool.count, timeUs + i, 'é'.repeat(chars));
          added[key].push(message);
          spool.add(key, message);
        }
      const summarize = ({ id, text }: SourceMessage): string => id + text.body;
      for (const [key, messages] of Object.entries(added)) {
        messages.sort((a, b) => a.timeUs - b.timeUs);
        assert.deepEqual([...spool.messages(key)].map(summarize), messages.map(summarize));
        assert.equal(spool.getCount(key), messages.length);
        assert.equal(spool.getFirstTimeUs(key), messages[0]?.timeUs ?? 0);
      }
      spool.close();
    });
    await fc.assert(property, { seed: 1, numRuns: 20 });
  });

  it('does not keep an index entry per message in memory', () => {
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as () => void;
    const spool = new Spool();
    const measureAfter = (count: number): number => {
      for (let i = 1; i <= count; i++) spool.add('a', createMessage(0, i));
      collect();
      return getHeapStatistics().used_heap_size;
    };
    const before = measureAfter(5000);
    const bytes = (measureAfter(50_000) - before) / 50_000;
    spool.close();
    assert.ok(bytes < 12, `${bytes} bytes per message`);
  });
});

describe('a row name', () => {
  it('stores the row number, the time and the order in big-endian order', async () => {
    const place = fc.record({
      timeUs: fc.integer({ min: 0, max: TIME_US_MAX }),
      order: fc.nat(SAME_TIME_MAX - 1),
    });
    const property = fc.property(place, fc.nat(4095), ({ timeUs, order }, row) => {
      const name = Buffer.from(buildRowName(new Uint8Array(6), { timeUs, order }, row));
      assert.equal(name.readUInt16BE(6), 0x8000 + row);
      assert.equal(name.readBigUInt64BE(8), (1n << 63n) | (BigInt(timeUs) << 11n) | BigInt(order));
    });
    await fc.assert(property, { seed: 1 });
  });
});
