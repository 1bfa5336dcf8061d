// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { text } from '../../../core/bytes.ts';
import { COMMAND_KIND, NO_ID, SEND_FLAG } from '../../../core/commands/command.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import { encodeId, getSlot } from '../../../core/ids.ts';
import { syncConversation } from '../../service/sync-reads.ts';
import { BODY_KIND, ROW_FIXED_BYTES, RowView } from '../../../core/commands/row.ts';
import { buildMarkCommand, buildSendCommand, testId } from '../../conversation/test-kit.ts';
import { getSettingsKey } from '../../placement/shard-settings.ts';
import { findAttachedRow } from '../commands/attached-rows.ts';
import { getDirectLeader, sendMessages } from '../testing/cluster-messages.ts';
import { MemoryArchive } from '../testing/memory-archive.ts';
import { TestCluster } from '../testing/test-cluster.ts';
import { ALL_ROWS, ANA, BO, DIRECT, buildMessage, sendMany } from '../testing/test-commands.ts';
import { TestNode, type TestNodeOptions } from '../testing/test-node.ts';
import type { ArchiveOptions } from './archiver.ts';
import { decodeStub, isStub, type Stub } from './segment.ts';
import { scanStubs } from './stub-scan.ts';

const DAY_MS = 86_400_000;
const AFTER_MS = 3000;
/** Rows 1 to 8 form two segments, and the rest stay in the state store. */
const TEXTS = Array.from({ length: 11 }, (_, i) => `hello ${i + 1}`);
const UNAVAILABLE = { reason: 'BACKEND_UNAVAILABLE', message: /older messages are temporarily/ };

class ArchiveFixture {
  readonly archive = new MemoryArchive();
  /** The mode for the next start. */
  mode: ArchiveOptions['mode'] | 'off' = 'archive';
  readonly options: TestNodeOptions;
  readonly node: TestNode;

  constructor(limits: TestNodeOptions['limits'] = {}, segmentRows = 4) {
    this.options = {
      limits: { shards: 1, hotTailBytesMax: 1, ...limits },
      history: ({ time }) => {
        const { mode } = this;
        if (mode === 'off') return undefined;
        const archive = this.archive.connect((run) => time.soon(run));
        return { archive, mode, afterMs: AFTER_MS, segmentRows, keptRows: 2 };
      },
    };
    this.node = new TestNode(this.options);
  }

  async fill(count = TEXTS.length): Promise<this> {
    await this.node.start();
    sendMany(this.node.connectGateway(), 1, count);
    await this.node.waitForFlush();
    return this;
  }

  async runPasses(): Promise<void> {
    await this.node.time.advance(3 * AFTER_MS);
    assert.equal(this.node.fatal, undefined);
  }

  async commit(command: Uint8Array): Promise<void> {
    const gateway = this.node.connectGateway();
    const request = gateway.command(command);
    await this.node.time.settle();
    gateway.expectCommit(request);
  }

  async read(from = 1): Promise<string[]> {
    const range = { ...ALL_ROWS, from, through: TEXTS.length };
    const rows = await this.node.until(this.node.store.reads.readRows(DIRECT, range));
    return rows.map(({ row }) => text(new RowView(row).body));
  }

  async readHeld(): Promise<string[]> {
    const rows = this.node.store.reads.readHeldRows(DIRECT, { above: 0, limit: 10 });
    return (await this.node.until(rows)).map((row) => text(new RowView(row).body));
  }

  async readSegment(key: Uint8Array): Promise<Buffer> {
    const segment = await this.archive.connect((run) => run()).read(key);
    assert.ok(segment);
    return Buffer.from(segment);
  }
}

async function createArchived(limits?: TestNodeOptions['limits']): Promise<ArchiveFixture> {
  const fixture = await new ArchiveFixture(limits).fill();
  await fixture.runPasses();
  assert.equal(listStubs(fixture.node).length, 2);
  return fixture;
}

function listStubs({ medium }: TestNode): Stub[] {
  const stubs = [...medium.getContents().values()].filter(isStub).map(decodeStub);
  return stubs.sort((a, b) => a.first - b.first);
}

function getFirstKey(node: TestNode): Uint8Array {
  return listStubs(node)[0]?.key ?? assert.fail('no stub');
}

function isStored({ medium }: TestNode, wanted: string | Uint8Array): boolean {
  return [...medium.getContents().values()].some((value) =>
    Buffer.from(value).includes(Buffer.from(wanted)),
  );
}

function encodeDelete(sequence: number): Uint8Array {
  const at = { from: sequence, through: sequence, dueMs: 0, deletes: true };
  return encodeCommand({ kind: COMMAND_KIND.trim, timeMs: 0, key: DIRECT, caller: NO_ID, ...at });
}

function encodeHolds(held: Uint8Array): Uint8Array {
  const key = getSettingsKey(0);
  return encodeCommand({ kind: COMMAND_KIND.holds, timeMs: 0, key, caller: NO_ID, held });
}

describe('moving history to the archive', () => {
  it('reads a row that is more than a block away from the start of its segment', async () => {
    const fixture = new ArchiveFixture({}, 128);
    const { node } = await fixture.fill(140);
    await fixture.runPasses();
    assert.equal(listStubs(node).length, 1);
    const range = { ...ALL_ROWS, from: 100, through: 100 };
    const rows = await node.until(node.store.reads.readRows(DIRECT, range));
    assert.deepEqual(
      rows.map(({ row }) => text(new RowView(row).body)),
      ['hello 100'],
    );
  });

  it('moves only old rows, encrypted, and reads across both tiers', async () => {
    const fixture = await new ArchiveFixture().fill();
    assert.equal(fixture.archive.records.size, 0);
    await fixture.runPasses();
    assert.deepEqual(
      [8, 9].map((n) => isStored(fixture.node, `hello ${n}`)),
      [false, true],
    );
    assert.ok(!Buffer.concat([...fixture.archive.records.values()]).includes('hello'));
    assert.deepEqual(await fixture.read(), TEXTS);
  });

  it('lists every stub for a backup, in the shard that stores it', async () => {
    const fixture = await createArchived();
    const { node } = fixture;
    sendMany(node.connectGateway(), TEXTS.length + 1, 300);
    await node.waitForFlush();
    await fixture.runPasses();
    const scan = async (shard: number): Promise<Uint8Array[]> => {
      const keys = [];
      for await (const { key } of scanStubs(node.store.options.storage.state, { shard, shards: 2 }))
        keys.push(key);
      return keys;
    };
    const expected = listStubs(node).map(({ key }) => key);
    assert.ok(expected.length > 70);
    assert.deepEqual(await node.until(scan(getSlot(DIRECT) % 2)), expected);
    assert.deepEqual(await node.until(scan(1 - (getSlot(DIRECT) % 2))), []);
  });

  for (const fault of ['isDown', 'dropsWrites'] as const)
    it(`keeps its blocks during the fault ${fault}, and drains the backlog afterward`, async () => {
      const fixture = await new ArchiveFixture().fill();
      fixture.archive[fault] = true;
      await fixture.runPasses();
      assert.equal(fixture.node.store.archiver?.isStalled, true);
      assert.deepEqual(await fixture.read(), TEXTS);
      fixture.archive[fault] = false;
      await fixture.runPasses();
      assert.equal(listStubs(fixture.node).length, 2);
    });

  for (const mode of ['archive', 'recall'] as const)
    for (const event of ['power failure', 'flushed delete'])
      it(`is correct with a ${event} at each step of a pass in ${mode} mode`, async () => {
        const seen = new Set<number>();
        for (let steps = 0; seen.size < 3; steps++) {
          assert.ok(steps < 200, 'the pass ends');
          const fixture = await (mode === 'recall'
            ? createArchived()
            : new ArchiveFixture().fill());
          const { node } = fixture;
          fixture.mode = mode;
          await node.restart();
          await node.until(node.store.flusher?.flushNow(0) ?? assert.fail());
          node.time.skip(AFTER_MS);
          await node.time.runIterations(steps);
          seen.add(listStubs(node).length);
          const isDelete = event === 'flushed delete';
          if (isDelete) {
            const release = fixture.archive.hold();
            await fixture.commit(encodeDelete(6));
            await node.waitForFlush();
            release();
            await node.time.advance(10);
          }
          await node.restart();
          const expected = isDelete ? TEXTS.with(5, '') : TEXTS;
          assert.deepEqual(await fixture.read(), expected, `after ${steps} steps`);
          await fixture.runPasses();
          assert.equal(listStubs(node).length, mode === 'recall' ? 0 : 2);
          assert.deepEqual(await fixture.read(), expected, `after ${steps} steps`);
        }
      });

  it('stores one copy for three replicas, which a wiped replica reads after a state transfer', async () => {
    const { options, archive } = new ArchiveFixture();
    const cluster = await TestCluster.create(3, options);
    await sendMessages(cluster, 1, TEXTS.length);
    await cluster.until(() => cluster.nodes.every((node) => listStubs(node).length === 2));
    assert.equal(archive.records.size, 2);
    const wiped = (getDirectLeader(cluster) % 3) + 1;
    archive.isDown = true;
    cluster.kill(wiped);
    cluster.node(wiped).wipe();
    await cluster.revive(wiped);
    await cluster.until(() => cluster.transfers === 1);
    assert.equal(listStubs(cluster.node(wiped)).length, 2);
    archive.isDown = false;
    await cluster.advance(2000);
    const { store } = cluster.node(wiped);
    const leader = cluster.node(getDirectLeader(cluster)).store;
    await cluster.settle(leader.transferShard(0, store.options.replica));
    await cluster.until(() => cluster.getLeaders()[0] === wiped);
    const rows = await cluster.settle(store.reads.readRows(DIRECT, ALL_ROWS));
    assert.deepEqual(
      rows.map(({ row }) => text(new RowView(row).body)),
      TEXTS,
    );
  });
});

describe('an unavailable archive', () => {
  it('fails only the reads and commands that need archived rows', async () => {
    const fixture = await createArchived();
    fixture.archive.isDown = true;
    await assert.rejects(fixture.read(), UNAVAILABLE);
    assert.deepEqual(await fixture.read(9), TEXTS.slice(8));
    const gateway = fixture.node.connectGateway();
    const [deletion, send] = [gateway.command(encodeDelete(2)), gateway.command(buildMessage(12))];
    await fixture.node.time.settle();
    assert.throws(() => gateway.expectCommit(deletion), UNAVAILABLE);
    assert.equal(gateway.expectCommit(send).sequence, 12);
  });

  it('fails a change in an outbox without blocking later sends, unless the change has committed', async () => {
    const fixture = await createArchived();
    const react = (clientSeq: number): Promise<void> =>
      fixture.commit(
        buildMessage(clientSeq, { bodyKind: BODY_KIND.reaction, emoji: '👍', target: 2 }),
      );
    await react(12);
    await fixture.node.waitForFlush();
    fixture.archive.isDown = true;
    await fixture.node.restart();
    await react(12);
    const refused = { ...UNAVAILABLE, reason: 'MESSAGE_REFUSED' };
    await assert.rejects(react(13), refused);
    await assert.rejects(fixture.commit(buildMessage(14, { after: 12, threadRoot: 3 })), refused);
    await fixture.node.restart();
    await fixture.commit(buildMessage(15, { after: 12 }));
  });

  it('moves a read marker over archived rows with exact counts, and keeps delivery markers', async () => {
    const fixture = await createArchived();
    const flags = SEND_FLAG.countable | SEND_FLAG.mentionAll;
    for (const [i, from] of [BO, ANA, BO, ANA, BO].entries())
      await fixture.commit(
        buildSendCommand({ to: DIRECT, from, flags, clientMessageId: testId(i + 1, 3) }),
      );
    fixture.archive.isDown = true;
    const mark = buildMarkCommand(DIRECT, ANA, { read: 3, delivered: 16 });
    await assert.rejects(fixture.commit(mark), UNAVAILABLE);
    await fixture.commit(buildMarkCommand(DIRECT, ANA, { read: 13 }));
    const me = fixture.node.store.units[0]?.machine.view(DIRECT)?.me(ANA);
    assert.deepEqual(
      [me?.readThrough, me?.deliveredThrough, me?.unreadCount, me?.mentionCount],
      [13, 16, 2, 2],
    );
  });

  it('rejects a change to a lost row permanently', async () => {
    const fixture = await createArchived();
    fixture.archive.records.clear();
    await assert.rejects(fixture.commit(encodeDelete(2)), { reason: 'BAD_FIELD' });
  });

  it('syncs recent messages and defers archived changes', async () => {
    const fixture = await createArchived();
    const { node } = fixture;
    await fixture.commit(encodeDelete(2));
    await fixture.commit(buildMessage(12));
    await fixture.runPasses();
    const { reads } = node.store;
    const request = {
      conversationId: encodeId('cnv', DIRECT),
      cursor: { epoch: reads.epoch, sequence: 11 },
      limit: 5,
      omitMembers: false,
      omitThreadReplies: false,
    };
    const sync = async (pageToken = '') => {
      const { response } = await node.until(
        syncConversation({ reads, caller: { user: ANA, device: ANA } }, { ...request, pageToken }),
      );
      return typeof response === 'function' || response instanceof Uint8Array
        ? assert.fail()
        : response;
    };
    fixture.archive.isDown = true;
    const { messages, nextPageToken } = await sync();
    assert.equal(messages?.length, 1);
    await assert.rejects(sync(nextPageToken), UNAVAILABLE);
    fixture.archive.isDown = false;
    assert.equal((await sync(nextPageToken)).changed?.length, 1);
  });

  it('does not delay the replay of committed changes to archived rows', async () => {
    const fixture = await createArchived();
    await fixture.commit(encodeDelete(2));
    await fixture.commit(buildMessage(12, { bodyKind: BODY_KIND.edit, target: 3 }));
    await fixture.commit(buildMessage(13, { threadRoot: 6 }));
    const { node } = fixture;
    const readAll = () =>
      node.until(node.store.reads.readRows(DIRECT, { ...ALL_ROWS, through: 14 }));
    const before = await readAll();
    fixture.archive.isDown = true;
    await node.restart();
    await fixture.commit(buildMessage(14));
    fixture.archive.isDown = false;
    assert.deepEqual(await readAll(), before);
  });

  it('does not delay followers, even for the deletion of a pending reply to an archived root', async () => {
    const { options, archive } = new ArchiveFixture();
    const cluster = await TestCluster.create(3, options);
    await sendMessages(cluster, 1, TEXTS.length);
    await cluster.until(() => cluster.nodes.every((node) => listStubs(node).length === 2));
    const leader = cluster.node(getDirectLeader(cluster));
    await cluster.settle(leader.store.reads.readRows(DIRECT, ALL_ROWS));
    archive.isDown = true;
    const gateway = leader.connectGateway();
    const deletion = { bodyKind: BODY_KIND.delete, flags: SEND_FLAG.targetIsClientSeq, target: 12 };
    gateway.command(buildMessage(12, { threadRoot: 2 }));
    gateway.command(buildMessage(13, deletion));
    await cluster.until(() =>
      cluster.nodes.every(({ store }) => store.units[0]?.machine.view(DIRECT)?.head === 13),
    );
    const { log } = leader.store.units[0]?.shard ?? assert.fail();
    const root = findAttachedRow(log.getEntry(log.committed).payload, 2);
    assert.equal(root?.length, ROW_FIXED_BYTES, 'the deletion carries the root without its body');
  });

  it('is reported if the setting was removed or a record is corrupt', async () => {
    const fixture = await createArchived();
    for (const mode of ['off', 'recall'] as const) {
      fixture.mode = mode;
      await fixture.node.restart();
      await assert.rejects(fixture.read(), /not found in the history archive/);
      assert.equal(fixture.node.store.blockReads?.archive.hasMissing, true);
      for (const record of fixture.archive.records.values()) record.fill(0, 20, 30);
    }
    await fixture.runPasses();
    assert.equal(fixture.node.store.archiver?.isRecalling, true);
  });
});

describe('erasing archived rows', () => {
  it('discards the key of the old segment, and later overwrites that segment with a redirect', async () => {
    const fixture = await createArchived();
    const { node } = fixture;
    const oldKey = getFirstKey(node);
    await fixture.commit(encodeDelete(2));
    await fixture.runPasses();
    assert.equal(isStored(node, oldKey), false);
    const current = await fixture.readSegment(getFirstKey(node));
    assert.ok(!current.includes('hello 2'));
    assert.ok((await fixture.readSegment(oldKey)).includes('hello 2'), 'for lagging replicas');
    node.time.skip(36 * DAY_MS);
    await fixture.runPasses();
    assert.deepEqual(await fixture.readSegment(oldKey), current);
    assert.deepEqual(listStubs(node)[0]?.redirects, []);
  });

  it('in a restored copy leaves the segments of the original intact', async () => {
    const fixture = await createArchived();
    const { node } = fixture;
    const oldKey = getFirstKey(node);
    await node.restartStore();
    await node.beginEpoch(1_700_000_100, true);
    await node.restart();
    await fixture.commit(encodeDelete(2));
    await fixture.runPasses();
    node.time.skip(36 * DAY_MS);
    await fixture.runPasses();
    assert.deepEqual(await fixture.read(), TEXTS.with(1, ''));
    assert.ok((await fixture.readSegment(oldKey)).includes('hello 2'));
  });

  for (const mode of ['archive', 'recall'] as const)
    it(`under a legal hold preserves them in ${mode} mode, even if the flush has no archive`, async () => {
      const fixture = await createArchived();
      await fixture.commit(encodeHolds(ANA));
      await fixture.commit(encodeDelete(2));
      fixture.archive.isDown = true;
      await fixture.node.waitForFlush();
      fixture.mode = mode;
      await fixture.node.restart();
      fixture.archive.isDown = false;
      assert.deepEqual(listStubs(fixture.node)[0]?.erased, [1]);
      assert.deepEqual(await fixture.readHeld(), ['hello 2']);
      await fixture.runPasses();
      assert.deepEqual(await fixture.read(), TEXTS.with(1, ''));
      assert.deepEqual(
        listStubs(fixture.node).flatMap((stub) => stub.redirects),
        [],
      );
      fixture.archive.records.clear();
      assert.deepEqual(await fixture.readHeld(), ['hello 2']);
    });

  it('keeps a held row reachable from an outdated stub, through earlier and later redirects', async () => {
    const fixture = await createArchived();
    const oldKey = getFirstKey(fixture.node);
    for (const command of [encodeDelete(1), encodeHolds(ANA), encodeDelete(2), encodeDelete(3)]) {
      await fixture.commit(command);
      await fixture.runPasses();
    }
    fixture.node.time.skip(36 * DAY_MS);
    await fixture.runPasses();
    const outdated = await fixture.readSegment(oldKey);
    assert.deepEqual(
      [1, 2, 3].map((n) => outdated.includes(`hello ${n}`)),
      [false, true, true],
    );
  });

  it('by retention waits for the end of an outage', async () => {
    const fixture = await createArchived({ historyMs: DAY_MS, blockCacheBytesMax: 1 });
    for (const user of [ANA, BO]) await fixture.commit(buildMarkCommand(DIRECT, user, { read: 6 }));
    for (const isDown of [true, false]) {
      fixture.archive.isDown = isDown;
      fixture.node.time.skip(2 * DAY_MS);
      await fixture.runPasses();
    }
    assert.equal((await fixture.read()).join(''), '');
    for (const { key } of listStubs(fixture.node))
      assert.ok(!(await fixture.readSegment(key)).includes('hello'));
  });
});

describe('archived rows that a split hands to a new shard', () => {
  /** The highest count at which the conversation is still in shard 0. */
  const shards = getSlot(DIRECT) & -getSlot(DIRECT);

  it('are read, held, purged and recalled by that shard', async () => {
    const fixture = await createArchived({ shards });
    const { node } = fixture;
    await fixture.commit(encodeHolds(ANA));
    await fixture.commit(encodeDelete(2));
    void node.store.splitter?.begin(2 * shards);
    await fixture.runPasses();
    assert.equal(node.store.reads.getShard(DIRECT), shards);
    await fixture.commit(encodeDelete(3));
    await fixture.runPasses();
    assert.doesNotMatch(String(await fixture.readSegment(getFirstKey(node))), /hello [23]/);
    fixture.mode = 'recall';
    await node.restart();
    await fixture.runPasses();
    fixture.archive.records.clear();
    assert.deepEqual(await fixture.read(), TEXTS.with(1, '').with(2, ''));
    assert.deepEqual(await fixture.readHeld(), ['hello 2', 'hello 3']);
  });

  it('keep a recall that overlaps the split from completing without them', async () => {
    // The conversation must leave a shard other than the first, so that the scan reaches that shard after the split.
    const rest = getSlot(DIRECT) - shards;
    const count = rest & -rest;
    const fixture = await createArchived({ shards: count });
    const { node } = fixture;
    fixture.mode = 'recall';
    await node.restart();
    const release = node.holdState();
    await node.time.advance(1000);
    node.store.splitter?.grow(2 * count);
    release();
    for (let steps = 0; node.store.archiver?.passes === 0; steps++) {
      assert.ok(steps < 200, 'the recall ends');
      await node.time.advance(50);
    }
    assert.equal(listStubs(node).length, 0);
  });
});
