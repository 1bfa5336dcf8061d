import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { hex } from '../../core/bytes.ts';
import { COMMAND_KIND, NO_ID } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { FEATURE_LEVEL } from './features.ts';
import { readStoredHeader } from './stored-header.ts';
import { DirectFixture, getSequence, Shard, testId } from './test-kit.ts';

const [ANA, BO] = [testId(1), testId(2)];
const DIRECT_HEADER_BYTES = 360;

interface Chat {
  readonly shard: Shard;
  readonly id: Uint8Array;
}

describe('the receipt times of a message', () => {
  it('survive later markers, clock corrections and restarts', () => {
    const chat = createChat(5);
    const delivered = mark(chat, { delivered: 3 });
    const first = mark(chat, { read: 2 });
    chat.shard.nowMs += 2 ** 36;
    const second = mark(chat, { read: 3 });
    chat.shard.nowMs -= 2 ** 36;
    const third = mark(chat, { read: 4 });
    chat.shard.restart();
    assert.deepEqual(listReadTimes(chat, 5), [first, first, second, third, 0]);
    assert.deepEqual(getTimes(chat, 1), [delivered, first]);
    assert.deepEqual(getTimes(chat, 4), [third, third]);
  });

  it('are stored in a stable format', () => {
    const chat = createChat(3);
    mark(chat, { delivered: 3 });
    mark(chat, { read: 1 });
    mark(chat, { read: 3 });
    assert.equal(flushHistories(chat), '06c5a907' + '04c1a907' + '0200');
  });

  it('become unknown, but never wrong, when the history is full', () => {
    const chat = createChat(200);
    const times = Array.from({ length: 200 }, (_, i) => mark(chat, { read: i + 1 }));
    assert.deepEqual(listReadTimes(chat, 200), times.fill(0, 0, -64));
    assert.equal(flushHistories(chat).length / 2, 510);
  });

  it('are not stored in a log from below their level', () => {
    const chat = createChat(4, FEATURE_LEVEL.kept);
    const before = mark(chat, { read: 2 });
    assert.equal(flushHistories(chat), '');
    chat.shard.settings({});
    const after = mark(chat, { read: 4 });
    assert.deepEqual(listReadTimes(chat, 4), [0, 0, after, after]);
    assert.deepEqual(getTimes(chat, 2), [before, 0]);
  });

  it('survive the growth of a group into pages, and other members leaving', () => {
    const shard = new Shard();
    shard.settings({});
    const chat = { shard, id: shard.createGroup(ANA, [BO]).id };
    const users = [BO];
    const expected: { user: Uint8Array; sequence: number; times: number[] }[] = [];
    for (let round = 1; round <= 10; round++) {
      const added = Array.from({ length: 7 }, (_, i) => testId(round * 10 + i));
      shard.add(chat.id, ANA, added);
      users.push(...added);
      const send = { to: chat.id, from: ANA, mentions: [BO, ...added] };
      const sequence = getSequence(shard.send({ ...send, clientSeq: round }));
      shard.send({ ...send, clientSeq: 100 + round });
      for (const user of users) {
        const times = [
          mark(chat, { delivered: sequence }, user),
          mark(chat, { read: sequence }, user),
        ];
        if (user !== BO) expected.push({ user, sequence, times });
      }
      shard.update(chat.id, ANA, { description: 'x'.repeat(round) });
      shard.restart();
    }
    shard.remove(chat.id, ANA, BO);
    shard.add(chat.id, ANA, [BO]);
    for (const { user, sequence, times } of expected) {
      assert.deepEqual(getTimes(chat, sequence, user), times);
      assert.deepEqual(getTimes(chat, sequence, BO), [0, 0]);
    }
  });
});

describe('the privacy of receipt times', () => {
  it('does not reveal hidden reads when read receipts are turned on again', () => {
    const chat = createChat(4);
    mark(chat, { read: 1 });
    mark(chat, { read: 2, hidesReads: true });
    assert.deepEqual(listReadTimes(chat, 2), [0, 0]);
    const delivered = mark(chat, { delivered: 4 });
    const visible = mark(chat, { read: 4 });
    assert.deepEqual(listReadTimes(chat, 4), [0, 0, visible, visible]);
    mark(chat, { hidesReads: true }, ANA);
    assert.deepEqual(getTimes(chat, 4), [delivered, 0]);
  });

  it('does not reveal activity during a block', () => {
    const chat = createChat(4);
    const before = mark(chat, { read: 2 });
    chat.shard.block(BO, ANA, true);
    mark(chat, { read: 3 });
    const last = mark(chat, { read: 4 });
    assert.deepEqual(listReadTimes(chat, 4), [before, before, 0, 0]);
    chat.shard.block(BO, ANA, false);
    chat.shard.restart();
    assert.deepEqual(listReadTimes(chat, 4), [before, before, 0, last]);
  });

  it('deletes the times of an erased user', () => {
    const chat = createChat(2);
    mark(chat, { read: 2 });
    const kind = COMMAND_KIND.forgetMember;
    chat.shard.apply(encodeCommand({ kind, timeMs: 0, key: chat.id, caller: NO_ID, user: BO }));
    assert.deepEqual(getTimes(chat, 2), [0, 0]);
    assert.equal(flushHistories(chat), '');
  });

  it('deletes the times of trimmed messages', () => {
    const chat = createChat(5);
    const [, , third, fourth] = [1, 2, 4, 5].map((read) => mark(chat, { read }));
    mark(chat, { read: 2 }, ANA);
    chat.shard.trim(chat.id, { deletes: false, from: 1, through: 2 });
    chat.shard.restart();
    assert.deepEqual(listReadTimes(chat, 5), [0, 0, third, third, fourth]);
  });
});

function createChat(messages: number, featureLevel: number = FEATURE_LEVEL.hardening): Chat {
  const direct = new DirectFixture();
  direct.shard.settings({ featureLevel });
  for (let i = 0; i < messages; i++) direct.send(direct.a);
  return direct;
}

/** Applies a marker one minute after the previous command, and returns its time. */
function mark({ shard, id }: Chat, markers: Parameters<Shard['mark']>[2], user = BO): number {
  shard.nowMs += 59_999;
  getSequence(shard.mark(id, user, markers));
  return shard.nowMs;
}

/** Returns the delivery and read times that Ana sees. */
function getTimes({ shard, id }: Chat, sequence: number, user = BO): [number, number] {
  shard.load(id);
  const view = shard.machine.view(id) ?? assert.fail();
  const times = view.getReceiptTimes(view.member(user, ANA) ?? assert.fail(), sequence);
  return [times.messageDeliveredTimeMs, times.messageReadTimeMs];
}

function listReadTimes(chat: Chat, length: number): number[] {
  return Array.from({ length }, (_, i) => getTimes(chat, i + 1)[1]);
}

function flushHistories({ shard }: Chat): string {
  const { value } = shard.flush()[0] ?? assert.fail();
  return hex(readStoredHeader(value).header.subarray(DIRECT_HEADER_BYTES));
}
