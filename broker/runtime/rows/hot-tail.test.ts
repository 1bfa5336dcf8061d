import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { testId } from '../../conversation/test-kit.ts';
import { createBlankRow } from '../testing/blank-row.ts';
import { HotTail, type TailCut } from './hot-tail.ts';

const A = testId(1);
const B = testId(2);

function createRow(n: number): Uint8Array {
  return createBlankRow(100, n);
}

function createFilledTail(bytesMax: number): HotTail {
  const tail = new HotTail({ shards: 2, bytesMax });
  for (let n = 1; n <= 5; n++) tail.append(0, A, n, createRow(n));
  tail.append(1, B, 41, createRow(41));
  return tail;
}

describe('the hot tail', () => {
  it('never drops a row before a flush has made it durable', () => {
    const tail = createFilledTail(1);
    assert.equal(tail.bytes, 600);
    const cuts = tail.cut(0);
    tail.append(0, A, 6, createRow(6));
    assert.deepEqual(
      cuts.map(({ from, rows }) => [from, rows.length]),
      [[1, 5]],
    );
    assert.ok(tail.getRow(A, 1) !== undefined);
    tail.flushed(cuts);
    assert.equal(tail.getRow(A, 5), undefined);
    assert.deepEqual(tail.getRow(A, 6), createRow(6));
    assert.deepEqual(tail.getRow(B, 41), createRow(41));
    assert.equal(tail.getTail(A)?.first, 6);
  });

  it('keeps recent rows up to its limit, and first evicts those that have been durable longest', () => {
    const tail = createFilledTail(450);
    tail.flushed(tail.cut(0));
    assert.equal(tail.getRow(A, 1), undefined);
    assert.deepEqual(tail.getRow(B, 41), createRow(41));
    tail.flushed(tail.cut(1));
    assert.deepEqual(tail.getRow(B, 41), createRow(41));
    assert.equal(tail.bytes, 100);
  });

  it('includes each row in a cut once, in order, and separately per shard', () => {
    const tail = createFilledTail(1e6);
    assert.equal(tail.unflushedBytes, 600);
    const first = tail.cut(0);
    tail.append(0, A, 6, createRow(6));
    const second = tail.cut(0);
    assert.deepEqual(
      [first, second].map((cuts) => cuts.map(({ from, rows }) => [from, rows.length])),
      [[[1, 5]], [[6, 1]]],
    );
    assert.equal(tail.unflushedBytes, 100);
    assert.deepEqual(tail.cut(0), []);
    assert.equal(tail.cut(1).length, 1);
    assert.equal(tail.unflushedBytes, 0);
  });

  it('treats a gap between rows as a fault', () => {
    const tail = createFilledTail(1e6);
    assert.throws(() => tail.append(0, A, 7, createRow(7)), /tail.rows-dense/);
  });

  it('reads and flushes the replacement of a replaced row', () => {
    const tail = createFilledTail(1e6);
    assert.ok(tail.replace(A, 2, createBlankRow(10)));
    assert.equal(tail.getRow(A, 2)?.length, 10);
    const [cut] = tail.cut(0);
    assert.equal(cut?.rows[1]?.length, 10);
    assert.equal(tail.unflushedBytes, 100);
    assert.equal(tail.replace(A, 99, createRow(1)), false);
    // Once a flush has taken a row, it no longer counts as unflushed, even if it changes later.
    assert.ok(tail.replace(A, 1, createBlankRow(10)));
    assert.equal(tail.unflushedBytes, 100);
  });

  it('matches a plain list model under any sequence of appends, cuts, flushes, replacements and evictions', async () => {
    const step = fc.oneof(
      {
        weight: 6,
        arbitrary: fc.record({ is: fc.constant('append'), of: fc.nat(3), n: fc.nat(30) }),
      },
      {
        weight: 2,
        arbitrary: fc.record({ is: fc.constant('cut'), of: fc.nat(1), n: fc.constant(0) }),
      },
      {
        weight: 2,
        arbitrary: fc.record({ is: fc.constant('flushed'), of: fc.nat(1), n: fc.constant(0) }),
      },
      {
        weight: 1,
        arbitrary: fc.record({ is: fc.constant('replace'), of: fc.nat(3), n: fc.nat(40) }),
      },
    );
    await fc.assert(
      fc.property(
        fc.array(step, { maxLength: 60 }),
        fc.integer({ min: 1, max: 4000 }),
        (steps, max) => {
          const tail = new HotTail({ shards: 2, bytesMax: max });
          const ids = [testId(1), testId(2), testId(3), testId(4)];
          const lists = ids.map((_, i): Uint8Array[] =>
            Array<Uint8Array>(i * 5).fill(createRow(0)),
          );
          const cuts: TailCut[][][] = [[], []];
          for (const { is, of, n } of steps) {
            const id = ids[of] as Uint8Array;
            const list = lists[of] as Uint8Array[];
            if (is === 'append')
              for (let i = 0; i < n; i++)
                tail.append(of % 2, id, list.push(createRow(n + i)), createRow(n + i));
            else if (is === 'cut') cuts[of]?.push(tail.cut(of));
            else if (is === 'flushed') tail.flushed(cuts[of]?.shift() ?? []);
            else if (tail.replace(id, n, createBlankRow(200, n)))
              list[n - 1] = createBlankRow(200, n);
            for (const [i, each] of lists.entries()) {
              const first = tail.getTail(ids[i] as Uint8Array)?.first ?? each.length + 1;
              assert.deepEqual(
                tail.getRows(ids[i] as Uint8Array, 1, each.length),
                each.slice(first - 1),
              );
              assert.equal(tail.getRow(ids[i] as Uint8Array, first - 1), undefined);
              assert.equal(tail.getRow(ids[i] as Uint8Array, each.length + 1), undefined);
            }
          }
          for (const shard of [0, 1]) {
            for (const cut of [...(cuts[shard] ?? []), tail.cut(shard)]) tail.flushed(cut);
          }
          assert.ok(tail.bytes <= max);
          assert.equal(tail.unflushedBytes, 0);
        },
      ),
      { numRuns: 200 },
    );
  });
});
