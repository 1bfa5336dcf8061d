import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { hex } from '../../core/bytes.ts';
import { appendChangeKey } from '../../core/commands/change-key.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { COMMAND_KIND } from '../../core/commands/command.ts';
import { directConversationRaw } from '../../core/ids.ts';
import { setOriginTime } from '../../core/commands/origin-time.ts';
import type { ApplyResult } from './contract.ts';
import { FEATURE_LEVEL } from './features.ts';
import { RECENT_IDS_MAX, RecentIds, TICK_MS, RETAINED_TICKS } from './recent-ids.ts';
import {
  assertRejected,
  assertReplayed,
  DirectFixture,
  testId,
  buildSendCommand,
  getSequence,
  Shard,
} from './test-kit.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 3_600_000;

/** A user who publishes to another user without an outbox. */
class Publisher {
  readonly shard: Shard;
  readonly #address: { to: Uint8Array; from: Uint8Array; peer: Uint8Array };

  constructor(shard: Shard, from = 11, to = 12) {
    this.shard = shard;
    const [sender, peer] = [testId(from), testId(to)];
    this.#address = { to: directConversationRaw(sender, peer), from: sender, peer };
  }

  command(id: number, text = 'hello'): Uint8Array {
    return buildSendCommand({ ...this.#address, clientMessageId: testId(id, 9), text });
  }

  send(id: number, text?: string): ApplyResult {
    return this.shard.apply(this.command(id, text));
  }

  sendRange(first: number, last: number): ApplyResult[] {
    return Array.from({ length: last - first + 1 }, (_, i) => this.send(first + i));
  }
}

function createShard(recentIdsMax = RECENT_IDS_MAX): Shard {
  const shard = new Shard({ recentIdsMax });
  shard.settings({});
  return shard;
}

/** Advances time while other users keep sending messages, as on a busy shard. */
function advanceTime(shard: Shard, durationMs: number): void {
  const other = new DirectFixture(shard);
  for (let leftMs = durationMs; leftMs > 0; leftMs -= 1000) {
    shard.nowMs += 999;
    getSequence(other.send(other.a));
  }
}

function getStoredPages(shard: Shard): number[] {
  shard.flush();
  const units = [...(shard.stored.get(testId(0, 5).join())?.values() ?? [])];
  return units.filter(({ kind }) => kind === 1).map(({ page }) => page);
}

describe('recent message ids', () => {
  it('deduplicate 3,000 sends retried ten minutes later, after an eviction and a restart', () => {
    const publisher = new Publisher(createShard());
    const { shard } = publisher;
    const sent = publisher.sendRange(1, 3000);
    shard.flush();
    assert.ok(shard.machine.evict(sent[0]?.conversation ?? assert.fail()));
    advanceTime(shard, 5 * MINUTE_MS);
    shard.restart();
    advanceTime(shard, 5 * MINUTE_MS);
    for (const [i, original] of sent.entries()) assertReplayed(publisher.send(i + 1), original);
    assertRejected(publisher.send(1, 'other content'), 'IDEMPOTENCY_CONFLICT');
    assert.equal(getSequence(publisher.send(3001)), 3001);
  });

  it('are still found after their hash index has grown', () => {
    const ids = new RecentIds();
    const all = Array.from({ length: 20_000 }, (_, i) => {
      const digest = new Uint8Array(Uint32Array.of(Math.imul(i, 0x9e3779b1), 0, 0).buffer);
      return { digest, command: digest, idAt: 0, hashAt: 0 };
    });
    for (const [sequence, id] of all.entries()) ids.add(id, { sequence, timeMs: 1 });
    assert.ok(all.every((id) => ids.find(id)?.is === 'hit'));
  });

  it('belong to one sender in one conversation', () => {
    const shard = createShard();
    new Publisher(shard, 11, 12).sendRange(1, 100);
    for (const other of [new Publisher(shard, 12, 11), new Publisher(shard, 11, 13)]) {
      other.send(500);
      assert.notEqual(other.send(1).row, undefined);
    }
  });

  it('expire, and leave nothing stored', () => {
    const publisher = new Publisher(createShard());
    publisher.sendRange(1, 600);
    assert.deepEqual(getStoredPages(publisher.shard), [0, 1, 2]);
    advanceTime(publisher.shard, 12 * MINUTE_MS);
    assert.deepEqual(getStoredPages(publisher.shard), []);
    assert.equal(getSequence(publisher.send(1)), 601);
    assert.deepEqual(getStoredPages(publisher.shard), [0]);
  });

  it('survive an outage of hours, but not of a day', () => {
    const publisher = new Publisher(createShard());
    const first = publisher.send(1);
    publisher.sendRange(2, 100);
    publisher.shard.nowMs += DAY_MS / 2;
    assertReplayed(publisher.send(1), first);
    publisher.shard.nowMs += DAY_MS / 2;
    const reused = publisher.send(1, 'another day');
    assert.equal(getSequence(reused), 101);
    publisher.sendRange(101, 200);
    assertReplayed(publisher.send(1, 'another day'), reused);
  });

  it('still expire after the clock was set back', () => {
    const publisher = new Publisher(createShard());
    publisher.send(1);
    publisher.shard.nowMs -= 30 * DAY_MS;
    advanceTime(publisher.shard, 12 * MINUTE_MS);
    assert.deepEqual(getStoredPages(publisher.shard), []);
  });

  it('cover an import whose rows are years apart', () => {
    const publisher = new Publisher(createShard());
    const importRow = (id: number): ApplyResult => {
      const command = publisher.command(id);
      setOriginTime(command, 1_000_000_000_000 + id * 10 * DAY_MS);
      return publisher.shard.apply(command);
    };
    const imported = Array.from({ length: 500 }, (_, i) => importRow(i + 1));
    publisher.shard.restart();
    for (const [i, original] of imported.entries()) assertReplayed(importRow(i + 1), original);
  });

  it('cover a group change that a gateway retries after 100 sends by the same user', () => {
    const shard = createShard();
    const [caller, user] = [testId(1), testId(2)];
    const { id: key } = shard.createGroup(caller, []);
    const kind = COMMAND_KIND.addMembers;
    const command = encodeCommand({ kind, timeMs: 0, key, caller, users: [user], role: 0 });
    const added = shard.apply(appendChangeKey(command, testId(1, 3)));
    shard.remove(key, caller, user);
    for (let id = 1; id <= 100; id++)
      shard.send({ to: key, from: caller, clientMessageId: testId(id, 9) });
    assertReplayed(shard.apply(appendChangeKey(command, testId(1, 3))), added);
  });

  it('flush only the changed pages, and nothing for sends with an outbox', () => {
    const publisher = new Publisher(createShard());
    const { shard } = publisher;
    const flushedPages = (): number[] =>
      shard.flush().flatMap(({ kind, page }) => (kind === 1 ? [page] : []));
    publisher.sendRange(1, 2600);
    assert.equal(flushedPages().length, 11);
    publisher.send(2601);
    assert.deepEqual(flushedPages(), [10]);
    advanceTime(shard, 2000);
    assert.deepEqual(flushedPages(), []);
  });

  it('are not kept in a log from below their feature level', () => {
    const shard = new Shard();
    shard.settings({ featureLevel: FEATURE_LEVEL.hardening - 1 });
    const publisher = new Publisher(shard);
    publisher.sendRange(1, 65);
    assert.equal(getSequence(publisher.send(1)), 66);
    assert.deepEqual(getStoredPages(shard), []);
  });
});

describe('a shard that has no room for more recent ids', () => {
  it('throttles a bulk sender, and accepts its retry once ids have expired', () => {
    const publisher = new Publisher(createShard(160));
    const first = publisher.send(1);
    publisher.sendRange(2, 140);
    const details = { limit: 'recentIds', retryAfterMs: TICK_MS - 140 };
    assertRejected(publisher.send(141), 'OVERLOADED', details);
    assertReplayed(publisher.send(1), first);
    // Nobody else is writing, so the retries alone must be enough to expire old IDs.
    let retries = 0;
    for (let { answer } = publisher.send(141); answer.is === 'refused'; retries++) {
      assert.ok(retries <= RETAINED_TICKS);
      publisher.shard.nowMs += Number(answer.details['retryAfterMs']);
      ({ answer } = publisher.send(141));
    }
    assert.equal(getSequence(publisher.send(142)), 142);
  });

  it('accepts other senders up to the limit, and sends with an outbox beyond it', () => {
    const shard = createShard(160);
    new Publisher(shard).sendRange(1, 200);
    const other = new Publisher(shard, 13, 14);
    assert.equal(other.sendRange(1, 20).map(getSequence).at(-1), 20);
    assertRejected(other.send(21), 'OVERLOADED');
    assertRejected(new Publisher(shard, 15, 16).send(1), 'OVERLOADED');
    const direct = new DirectFixture(shard);
    assert.equal(getSequence(direct.send(direct.a)), 1);
  });
});

describe('a stored page of recent ids', () => {
  const PAGE = [
    '01000000 010000000000 33dde5cf8b01',
    'df248ea6e18b2b0e031a5d80 57bd52659d4114e8 020000000000 33dde5cf8b01',
    '1189d93562cbbdfeb3136877 4983c5cf9141bdd1 030000000000 34dde5cf8b01',
  ]
    .join('')
    .replaceAll(' ', '');

  it('matches the expected bytes', () => {
    const publisher = new Publisher(createShard());
    publisher.send(1);
    publisher.shard.flush();
    publisher.shard.nowMs += TICK_MS;
    publisher.sendRange(2, 3);
    const pages = publisher.shard.flush().filter(({ kind }) => kind === 1);
    assert.deepEqual(
      pages.map(({ conversation, page, value }) => [conversation, page, hex(value)]),
      [[testId(0, 5), 1, PAGE]],
    );
  });

  it('is rejected if it has a later version, is truncated, or follows a missing page', () => {
    const value = new Uint8Array(Buffer.from(PAGE, 'hex'));
    const load = (...pages: [page: number, value: Uint8Array][]): void =>
      new RecentIds().load(pages.map(([page, bytes]) => ({ page, value: bytes })));
    load([4, value], [5, value]);
    assert.throws(() => load([4, value.with(0, 2)]), /recent-ids.page-known/);
    assert.throws(() => load([4, value.subarray(0, -1)]), /recent-ids.page-known/);
    assert.throws(() => load([4, value], [6, value]), /recent-ids.dense/);
  });
});
