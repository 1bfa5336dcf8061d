// @gate
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Index, ReplicaId, Term } from '../../core/ids.ts';
import { RECORD, SlabWriter } from '../../core/wire/record.ts';
import { MemoryLink } from '../../core/testing/memory-link.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { MemoryDisk } from '../../storage-engine/memory-disk.ts';
import { WAL_DIRECTORY } from '../../storage-engine/wal/segment.ts';
import { encodeMessage } from '../consensus/message-codec.ts';
import type { Entry, Message } from '../consensus/message.ts';
import { testId, buildSendCommand } from '../conversation/test-kit.ts';
import { getDirectLeader, sendMessages } from './testing/cluster-messages.ts';
import { ALL_ROWS, ANA, DIRECT, buildMessage } from './testing/test-commands.ts';
import { TestCluster } from './testing/test-cluster.ts';

const LIMITS = { shards: 1 } as const;
/** If the flushed log is not kept on disk, this many long messages is more than a leader can retain. */
const LONG = { text: 'x'.repeat(60_000) };
const MANY = 120;
const NO_OLD_LOG = { limits: LIMITS, walBytesMax: 0 } as const;

function getOtherReplicas(replica: number): [number, number] {
  const [a = 0, b = 0] = [1, 2, 3].filter((one) => one !== replica);
  return [a, b];
}

async function countRows(cluster: TestCluster, replica: number): Promise<number> {
  const node = cluster.node(replica);
  return (await node.until(node.store.reads.readRows(DIRECT, ALL_ROWS))).length;
}

/** Creates three stores, one of which missed more messages than the log retains. */
async function createLaggingCluster(): Promise<{
  cluster: TestCluster;
  leader: number;
  late: number;
  third: number;
}> {
  const cluster = await TestCluster.create(3, NO_OLD_LOG);
  await sendMessages(cluster, 1, 5);
  const leader = getDirectLeader(cluster);
  const [late, third] = getOtherReplicas(leader);
  cluster.kill(late);
  await sendMessages(cluster, 6, MANY, LONG);
  await cluster.advance(3000);
  return { cluster, leader, late, third };
}

describe('state transfer between stores', () => {
  it('does not overwrite newer acknowledged data when it arrives late', async () => {
    const cluster = await TestCluster.create(3, NO_OLD_LOG);
    await sendMessages(cluster, 1, 5);
    const leader = getDirectLeader(cluster);
    const [late, third] = getOtherReplicas(leader);
    cluster.kill(late);
    // The third store has not flushed anything, so its log still contains everything that the lagging store is missing.
    const flushThird = cluster.node(third).holdState();
    await sendMessages(cluster, 6, MANY, LONG);
    await cluster.advance(3000);
    const arrive = cluster.delayMessages(leader, late, 'state');
    await cluster.revive(late);
    const [unit] = cluster.node(leader).store.units;
    await cluster.until(() => unit?.log.status.followers[0]?.state === 'snapshot');
    await cluster.advance(200);
    const join = cluster.isolate(leader);
    await cluster.until(() => cluster.getLeaders()[0] === third);
    await sendMessages(cluster, 126, 10);
    arrive();
    flushThird();
    cluster.kill(third);
    await cluster.advance(5000);
    join();
    await cluster.until(() => ![third, undefined].includes(cluster.getLeaders()[0]), 20_000);
    assert.equal(await countRows(cluster, getDirectLeader(cluster)), 135);
  });

  it('is requested again if the sending store exits', async () => {
    const { cluster, leader, late } = await createLaggingCluster();
    await cluster.revive(late);
    await cluster.until(() => cluster.node(late).store.peerCounts.receivedBytes > 0);
    cluster.kill(leader);
    await cluster.advance(2000);
    await cluster.revive(leader);
    await cluster.until(() => cluster.transfers === 1, 60_000);
    await sendMessages(cluster, 126, 5);
  });

  it('is repeated for a store whose disk lost acknowledged data, and that store does not vote until then', async () => {
    const cluster = await TestCluster.create(3, {
      limits: { ...LIMITS, flushIntervalMs: 60_000 },
    });
    await sendMessages(cluster, 1, 5);
    const leader = getDirectLeader(cluster);
    const [forgetful, third] = getOtherReplicas(leader);
    const node = cluster.node(forgetful);
    const older = copyDisk(node.disk);
    // The third store receives entries but its disk hangs, so the next messages only reach two disks.
    const disk = cluster.node(third).holdSyncs();
    await sendMessages(cluster, 6, 10);
    cluster.kill(forgetful);
    node.disk = older;
    node.crash();
    await cluster.revive(forgetful);
    await cluster.until(() => node.store.units.some(({ shard }) => shard.isStopped), 5000);
    cluster.kill(leader);
    cluster.kill(third);
    disk.release();
    await cluster.revive(third);
    await cluster.advance(3000);
    assert.deepEqual(cluster.getLeaders(), [undefined]);
    await cluster.revive(leader);
    await cluster.until(() => cluster.transfers === 1, 20_000);
    await cluster.until(() => cluster.getLeaders()[0] !== undefined);
    assert.equal(await countRows(cluster, getDirectLeader(cluster)), 15);
  });
});

/** Returns a copy of the log that is currently on the disk. */
function copyDisk(disk: MemoryDisk): MemoryDisk {
  const copy = new MemoryDisk({ random: seededRandom(5) });
  copy.makeDirectory(WAL_DIRECTORY);
  for (const name of disk.list(WAL_DIRECTORY)) {
    const path = `${WAL_DIRECTORY}/${name}`;
    const bytes = new Uint8Array(disk.getSize(path) ?? 0);
    disk.open(path).read(0, bytes);
    const file = copy.open(path, { create: true });
    file.write(0, [bytes]);
    file.sync();
  }
  copy.syncDirectory(WAL_DIRECTORY);
  return copy;
}

describe('a leader that cannot write', () => {
  it('hands over every shard when its disk stalls, also those without a pending write', async () => {
    const cluster = await TestCluster.create(3, { limits: { shards: 8 } });
    await cluster.advance(30_000);
    const leader = cluster.getLeaders()[cluster.node(1).store.map.getShard(DIRECT)] ?? 0;
    assert.ok(cluster.getLeaders().filter((one) => one === leader).length > 1);
    const disk = cluster.node(leader).holdSyncs();
    cluster.node(leader).connectGateway().command(buildMessage(1));
    await cluster.until(
      () => cluster.getLeaders().every((one) => one !== undefined && one !== leader),
      5000,
    );
    disk.release();
    await cluster.until(() => cluster.getLeaders().includes(leader), 60_000);
  });

  it('hands over its shards when its disk is nearly full', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await sendMessages(cluster, 1, 5);
    const leader = getDirectLeader(cluster);
    cluster.node(leader).store.loop.onSpaceChanged(true);
    await cluster.until(() => ![leader, undefined].includes(cluster.getLeaders()[0]), 2000);
    await sendMessages(cluster, 6, 5);
    await cluster.advance(20_000);
    assert.notEqual(getDirectLeader(cluster), leader);
    // When all disks are full, leadership must not keep bouncing between stores.
    for (const { store } of cluster.nodes) store.loop.onSpaceChanged(true);
    await cluster.advance(3000);
    const last = getDirectLeader(cluster);
    const { term } = cluster.node(last).store.units[0]?.log.status ?? {};
    await cluster.advance(10_000);
    assert.equal(cluster.node(last).store.units[0]?.log.status.term, term);
  });

  it('stops leading when its own state is faulty', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await sendMessages(cluster, 1, 5);
    const leader = getDirectLeader(cluster);
    const [unit] = cluster.node(leader).store.units;
    assert.ok(unit !== undefined);
    const apply = (): never => {
      throw new Error('a block is damaged');
    };
    Object.assign(unit.machine, { apply });
    cluster.node(leader).connectGateway().command(buildMessage(6));
    await cluster.until(() => ![leader, undefined].includes(cluster.getLeaders()[0]), 2000);
    await sendMessages(cluster, 6, 5);
  });
});

describe('a leader whose successor does not respond', () => {
  it('queues incoming commands in order and then resumes', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await sendMessages(cluster, 1, 5);
    const leader = getDirectLeader(cluster);
    const [heir] = getOtherReplicas(leader);
    const stopDropping = cluster.dropMessages(leader, heir);
    const node = cluster.node(leader);
    node.store.units[0]?.log.transferLeader(heir as ReplicaId);
    const gateway = node.connectGateway();
    // Without an outbox, messages are ordered purely by arrival.
    const requests = [6, 7, 8, 9].map((name) =>
      gateway.command(
        buildSendCommand({ to: DIRECT, from: ANA, clientMessageId: testId(name, 9) }),
      ),
    );
    await cluster.until(() => requests.every((one) => gateway.findResponse(one) !== undefined));
    stopDropping();
    assert.deepEqual(
      requests.map((one) => gateway.expectCommit(one).sequence),
      [6, 7, 8, 9],
    );
  });
});

describe('a follower whose state store hangs', () => {
  it('accepts no more than it can buffer, does not block the others, and catches up later', async () => {
    const flushBytesMax = 500_000;
    const cluster = await TestCluster.create(3, { limits: { ...LIMITS, flushBytesMax } });
    await sendMessages(cluster, 1, 5);
    const [slow] = getOtherReplicas(getDirectLeader(cluster));
    const node = cluster.node(slow);
    const release = node.holdState();
    await sendMessages(cluster, 6, 50, LONG);
    await cluster.advance(500);
    const { unflushedBytes } = node.store.hotTail;
    assert.ok(unflushedBytes < 3 * flushBytesMax, `${unflushedBytes} bytes`);
    release();
    await sendMessages(cluster, 56, 5);
    const [unit] = node.store.units;
    await cluster.until(() => unit?.shard.applied === unit?.log.status.last, 10_000);
    await cluster.advance(500);
    const applied = cluster.nodes.map(({ store }) => store.units[0]?.shard.applied);
    assert.equal(new Set(applied).size, 1, String(applied));
  });
});

describe('messages from another store', () => {
  const log = {
    commit: 0 as Index,
    previousIndex: 900 as Index,
    previousTerm: 1 as Term,
    entries: [] as Entry[],
  };
  const entry = (index: number, term: number, kind: Entry['kind'] = 'command'): Entry => ({
    index: index as Index,
    term: term as Term,
    kind,
    payload: new Uint8Array(3),
  });

  it('are rejected without effect if no valid replica would send them', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await sendMessages(cluster, 1, 5);
    const leader = getDirectLeader(cluster);
    const [follower, third] = getOtherReplicas(leader);
    const term = 99 as Term;
    const to = (replica: number): { from: ReplicaId; to: ReplicaId; term: Term } => ({
      from: third as ReplicaId,
      to: replica as ReplicaId,
      term,
    });
    const { status } = cluster.node(leader).store.units[0]?.log ?? {};
    const ack = { kind: 'append-reply', ...to(leader), term: status?.term ?? term } as const;
    const configuration = { voters: [1 as ReplicaId], outgoing: [], learners: [] };
    const snapshot = { index: 5000 as Index, term, configuration };
    const bad: Message[] = [
      { ...ack, index: 5000 as Index },
      { kind: 'heartbeat', ...to(third), commit: 0 as Index, round: 0 },
      {
        kind: 'heartbeat',
        ...to(follower),
        from: follower as ReplicaId,
        commit: 0 as Index,
        round: 0,
      },
      { kind: 'snapshot', ...to(follower), snapshot },
      { kind: 'append', ...to(follower), ...log, entries: [entry(902, 1)] },
      { kind: 'append', ...to(follower), ...log, entries: [entry(901, 2), entry(902, 1)] },
      { kind: 'append', ...to(follower), ...log, entries: [entry(901, 100)] },
      { kind: 'append', ...to(follower), ...log, entries: [entry(901, 2, 'config')] },
    ];
    const terms = (): unknown =>
      cluster.nodes.map(({ store }) => store.units.map((unit) => unit.log.status.term));
    const before = terms();
    for (const message of bad) {
      const node = cluster.node(message.kind === 'append-reply' ? leader : follower);
      const [ours, theirs] = MemoryLink.createPair(node.time);
      let closed = '';
      ours.listen({
        onSlab: () => undefined,
        onWritable: () => undefined,
        closed: (reason) => (closed = reason?.reason ?? 'in good order'),
      });
      node.store.acceptPeer(theirs);
      const writer = new SlabWriter(
        (slab) => ours.send(slab),
        () => undefined,
      );
      writer.write({ kind: RECORD.raft, shard: 0 }, encodeMessage(message));
      writer.flush();
      await node.time.settle();
      assert.equal(closed, 'MALFORMED', JSON.stringify(message));
    }
    assert.deepEqual(terms(), before);
    for (const { fatal } of cluster.nodes) assert.equal(fatal, undefined);
    await sendMessages(cluster, 6, 5);
  });
});
