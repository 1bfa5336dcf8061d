import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { hex } from '../../core/bytes.ts';
import { InvariantViolation } from '../../core/invariant.ts';
import type { ApplyResult, StateUnit } from './contract.ts';
import { INLINE_SLOTS_MAX } from './header.ts';
import { INLINE_BYTES_MAX, readStoredHeader, listSeparateSenders } from './stored-header.ts';
import {
  createConversationMachine,
  assertReplayed,
  DirectFixture,
  testId,
  Shard,
} from './test-kit.ts';

/** The number of additional messages. Their senders and outboxes vary, so that records grow at different rates. */
const TURNS = 200;

function getKinds(units: readonly StateUnit[]): number[] {
  return units.map((unit) => unit.kind);
}

function getStoredUnits(shard: Shard, id: Uint8Array): Map<string, string> {
  const units = shard.stored.get(id.join()) ?? new Map<string, StateUnit>();
  return new Map([...units].map(([key, unit]) => [key, hex(unit.value)]));
}

/** Creates a direct conversation whose first user has used so many outboxes that their record outgrows the header. */
function createOversizedDirect(): {
  direct: DirectFixture;
  sent: { again: () => ApplyResult; original: ApplyResult }[];
  before: number[];
  after: number[];
} {
  const direct = new DirectFixture();
  const { shard, id, a, b } = direct;
  const sent: { again: () => ApplyResult; original: ApplyResult }[] = [];
  const send = (from: Uint8Array, outbox: Uint8Array, clientSeq: number): void => {
    const peer = from === a ? b : a;
    const again = (): ApplyResult =>
      shard.send({ to: id, from, peer, outbox, clientSeq, after: clientSeq - 1 });
    sent.push({ again, original: again() });
  };
  send(b, testId(1, 8), 1);
  send(a, testId(1, 7), 1);
  const before = getKinds(shard.flush());
  for (let box = 2; box <= 20; box++) send(a, testId(box, 7), 1);
  const after = getKinds(shard.flush());
  return { direct, sent, before, after };
}

describe('a small conversation', () => {
  it('is stored as a single value after any change, and is fully restored from it', () => {
    const direct = new DirectFixture();
    const { shard, id, a, b } = direct;
    const sent = [direct.send(b), direct.send(a), direct.send(a)];
    assert.deepEqual(getKinds(shard.flush()), [0]);
    shard.mark(id, a, { read: 1 });
    assert.deepEqual(getKinds(shard.flush()), [0]);
    shard.restart();
    const again = [
      direct.send(b, { clientSeq: 1, after: 0 }),
      direct.send(a, { clientSeq: 1, after: 0 }),
      direct.send(a, { clientSeq: 2, after: 1 }),
    ];
    for (const [i, original] of sent.entries()) assertReplayed(again[i] as ApplyResult, original);
    assert.equal(shard.getMyView(id, b).unreadCount, 2);
  });

  it('has the same bytes regardless of who wrote first or how often it was loaded', () => {
    const [kept, loaded] = [new DirectFixture(), new DirectFixture()];
    const boxes = new Map<number, number>();
    for (let turn = 0; turn < TURNS; turn++) {
      const box = (turn * 7) % 5;
      const last = boxes.get(box) ?? 0;
      boxes.set(box, last + 1);
      for (const { shard, id, a, b } of [kept, loaded]) {
        const [from, peer] = box % 2 === 0 ? [b, a] : [a, b];
        const numbers = { outbox: testId(box, 7), clientSeq: last + 1, after: last };
        shard.send({ to: id, from, peer, ...numbers });
        shard.flush();
      }
      loaded.shard.restart();
      assert.deepEqual(
        getStoredUnits(loaded.shard, loaded.id),
        getStoredUnits(kept.shard, kept.id),
        `turn ${turn}`,
      );
    }
    assert.equal(getStoredUnits(kept.shard, kept.id).size, 3);
  });

  it('permanently moves all records to their own keys in one flush when they outgrow it', () => {
    const { direct, sent, before, after } = createOversizedDirect();
    const { shard, id, b } = direct;
    assert.deepEqual([before, after.sort((x, y) => x - y)], [[0], [0, 2, 2]]);
    shard.restart();
    for (const { again, original } of sent) assertReplayed(again(), original);
    // A duplicate does not change anything, and a new message changes only the units that it touches.
    assert.deepEqual(getKinds(shard.flush()), []);
    shard.send({ to: id, from: b, peer: direct.a, outbox: testId(1, 8), clientSeq: 2, after: 1 });
    const units = shard.flush();
    assert.deepEqual(getKinds(units), [0, 2]);
    assert.deepEqual(units[1]?.user, b);
    assert.ok((units[0]?.value.length ?? 0) < INLINE_BYTES_MAX);
  });

  it('lists the senders whose records are stored separately, and none while the records are inline', () => {
    const small = new DirectFixture();
    small.send(small.a);
    const [whole] = small.shard.flush();
    assert.equal(listSeparateSenders(whole?.value ?? new Uint8Array(0))?.length, 0);
    const { shard, id, a, b } = createOversizedDirect().direct;
    const header = shard.stored.get(id.join())?.get('0/0/')?.value ?? new Uint8Array(0);
    assert.equal(
      hex(listSeparateSenders(header) ?? new Uint8Array(0)),
      [a, b]
        .map((user) => hex(user))
        .sort()
        .join(''),
    );
  });

  it('keeps every window when it becomes large', () => {
    const shard = new Shard();
    const [owner, other] = [testId(1), testId(2)];
    const { id } = shard.createGroup(owner, [other]);
    const send = (from: Uint8Array): ApplyResult =>
      shard.send({ to: id, from, outbox: testId(1, 7), clientSeq: 1 });
    const sent = [send(owner), send(other)];
    assert.deepEqual(getKinds(shard.flush()), [0]);
    const more = Array.from({ length: INLINE_SLOTS_MAX }, (_, i) => testId(i + 3));
    shard.add(id, owner, more);
    assert.deepEqual(
      getKinds(shard.flush()).sort((x, y) => x - y),
      [0, 1, 2, 2],
    );
    shard.restart();
    assertReplayed(send(owner), sent[0] as ApplyResult);
    assertReplayed(send(other), sent[1] as ApplyResult);
  });

  it('is rejected if it is truncated at any point', () => {
    const direct = new DirectFixture();
    direct.send(direct.a);
    direct.send(direct.b);
    const value = direct.shard.flush()[0]?.value ?? new Uint8Array(0);
    const { header, senders } = readStoredHeader(value);
    assert.equal(senders.length, 2);
    // A value truncated at a record boundary just looks like a conversation with fewer senders. Only the envelope can
    // detect that.
    const seams = new Set([header.length]);
    let seam = header.length;
    for (const sender of senders) seams.add((seam += 4 + sender.value.length));
    for (let length = 1; length < value.length; length++) {
      const cut = { kind: 0, page: 0, user: new Uint8Array(0), value: value.subarray(0, length) };
      const load = (): void => createConversationMachine().load(direct.id, [cut as StateUnit]);
      if (seams.has(length)) load();
      else assert.throws(load, { name: /^(InvariantViolation|RangeError)$/ }, `cut to ${length}`);
    }
    const slotless = value.slice();
    slotless[header.length] = 9;
    assert.throws(() => readStoredHeader(slotless), InvariantViolation);
  });
});
