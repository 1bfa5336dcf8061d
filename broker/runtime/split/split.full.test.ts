// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { commandKey } from '../../../core/commands/command.ts';
import { getSlot, groupConversationRaw } from '../../../core/ids.ts';
import { BODY_KIND } from '../../../core/commands/row.ts';
import { dueKey, dueRange, readDueKey } from '../../../storage-engine/keys.ts';
import { buildSendCommand, testId } from '../../conversation/test-kit.ts';
import { trimJournal } from '../journal/journal-scan.ts';
import type { Store } from '../store.ts';
import { TestCluster } from '../testing/test-cluster.ts';
import { ALL_ROWS, ANA, BO, createGroup } from '../testing/test-commands.ts';
import { TestNode } from '../testing/test-node.ts';

const REQUESTS = Array.from({ length: 12 }, (_, i) => testId(i + 1, 4));
const GROUPS = REQUESTS.map((request) => groupConversationRaw(ANA, request));
const CREATE = REQUESTS.map((request) => createGroup(request, [BO]));

function buildSends(number: number, text = 'hello'): Uint8Array[] {
  return GROUPS.map((to) =>
    buildSendCommand({
      to,
      from: ANA,
      outbox: testId(1, 7),
      clientSeq: number,
      after: number - 1,
      clientMessageId: testId(number, 9),
      text,
    }),
  );
}

async function commit(node: TestNode, commands: readonly Uint8Array[]): Promise<number[]> {
  const gateway = node.connectGateway();
  const requests = commands.map((command) => gateway.command(command));
  await node.time.advance(20);
  return requests.map((request) => gateway.expectCommit(request).sequence);
}

async function createNode(): Promise<TestNode> {
  const node = await TestNode.create({ limits: { shards: 1 } });
  await commit(node, CREATE);
  await node.waitForFlush();
  await commit(node, buildSends(1));
  return node;
}

async function split(node: TestNode): Promise<void> {
  void node.store.splitter?.begin(2);
  await node.time.advance(1000);
  assert.deepEqual(
    node.store.units.map(({ shard }) => shard.isServing),
    [true, true],
  );
}

async function assertIntact(node: TestNode): Promise<void> {
  assert.deepEqual(new Set(await commit(node, buildSends(1))), new Set([2]));
  assert.deepEqual(new Set(await commit(node, buildSends(2))), new Set([3]));
  for (const shard of [0, 1]) {
    const range = { after: 0, epoch: 0, kinds: -1, marks: false };
    const { rows } = await node.until(node.store.reads.readLog(shard, range));
    const own = GROUPS.filter((group) => getSlot(group) % 2 === shard);
    assert.ok(own.length > 0);
    assert.equal(rows.length, 3 * own.length);
    for (const group of own)
      assert.equal((await node.until(node.store.reads.readRows(group, ALL_ROWS))).length, 3);
  }
  assert.equal(node.fatal, undefined);
}

/** Starts a split and cuts the power after this many steps of the state store. Returns true if the split had finished. */
async function crashDuringSplit(node: TestNode, steps: number): Promise<boolean> {
  let release = node.holdState();
  void node.store.splitter?.begin(2);
  for (let step = 0; step < steps; step++) {
    await node.time.advance(5);
    release();
    release = node.holdState();
  }
  await node.time.settle();
  const isDone = node.store.units[1]?.shard.isServing === true;
  node.crash();
  return isDone;
}

describe('splitting a shard', () => {
  for (const isRecovered of [false, true])
    it(`loses nothing to a power cut at any step${isRecovered ? ' that is followed by a new epoch' : ''}`, async () => {
      for (let steps = 0, isDone = false; !isDone; steps++) {
        assert.ok(steps < 100, 'the split never finishes');
        const node = await createNode();
        isDone = await crashDuringSplit(node, steps);
        if (isRecovered) {
          await node.beginEpoch(1_700_000_001, true);
          node.crash();
        }
        await node.start();
        await split(node);
        await assertIntact(node);
        for (const { machine } of node.store.units)
          assert.equal(machine.settings.epoch, 1_700_000_000 + Number(isRecovered));
      }
    });

  it('lets both shards report the rows that were trimmed from the journal, and no others', async () => {
    const node = await createNode();
    await node.waitForFlush();
    const keep = { sinceMs: 2 ** 45, untilMs: 2 ** 45, aboveIndex: 1e9 };
    await node.until(trimJournal(node.store.options.storage.state, 0, keep));
    await split(node);
    for (const shard of [0, 1]) {
      const findGap = async (after: number, kind: number): Promise<number | undefined> => {
        const range = { after, epoch: 0, kinds: 1 << kind, marks: false };
        return (await node.until(node.store.reads.readLog(shard, range))).gap?.through;
      };
      const last = (await findGap(0, BODY_KIND.message)) ?? assert.fail('no gap');
      assert.equal(await findGap(last - 1, BODY_KIND.message), last);
      assert.equal(await findGap(last, BODY_KIND.message), undefined);
      assert.equal(await findGap(0, BODY_KIND.pin), undefined);
    }
  });

  it('divides the expiry index', async () => {
    const node = await createNode();
    const { state } = node.store.options.storage;
    const batch = state.newBatch();
    for (const conversation of GROUPS)
      batch.put(dueKey(0, { conversation, sequence: 2, dueMs: 2 ** 45 }), Uint8Array.of(1));
    await node.until(batch.write({ sync: true }));
    await split(node);
    for (const shard of [0, 1]) {
      const entries = await node.until(state.range(dueRange(shard)));
      assert.deepEqual(
        entries.map(({ key }) => getSlot(readDueKey(key).conversation) % 2),
        GROUPS.filter((group) => getSlot(group) % 2 === shard).map(() => shard),
      );
    }
  });

  it('brings back a replica that missed two splits and the log that contains them', async () => {
    const cluster = await TestCluster.create(3, {
      usesMap: true,
      walBytesMax: 0,
      limits: { shards: 1, keptLogBytes: 0 },
    });
    const getLeader = (key: Uint8Array): Store => {
      const leaders = cluster.getLeaders();
      return cluster.node(leaders[getSlot(key) % leaders.length] ?? 0).store;
    };
    const submit = async (commands: readonly Uint8Array[]): Promise<void> => {
      let left = commands.length;
      const responder = {
        onCommit: () => {
          left--;
        },
        refused: () => undefined,
      };
      for (const command of commands) getLeader(commandKey(command)).submit(command, responder, 1);
      await cluster.until(() => left === 0);
    };
    const waitForLeaders = (shards: number): Promise<number> =>
      cluster.until(() => cluster.getLeaders().filter(Boolean).length === shards);
    await submit(CREATE);
    await cluster.until(() => cluster.nodes.every(({ store }) => store.clusterMap !== undefined));
    cluster.kill(3);
    for (const shards of [2, 4]) {
      await cluster.settle(cluster.node(1).store.changeClusterMap({ kind: 'split', shards }));
      await waitForLeaders(shards);
    }
    for (let number = 1; number <= 6; number++)
      await submit(buildSends(number, 'x'.repeat(40_000)));
    await cluster.advance(2500);

    await cluster.revive(3);
    const { store } = cluster.node(3);
    await cluster.until(
      () => store.units.every(({ modulus, log }) => modulus === 4 && !log.isPassive),
      30_000,
    );
    assert.equal(store.peerCounts.replaced, 4);
    cluster.node(1).store.drain(true);
    cluster.kill(2);
    await cluster.until(() => store.units.every(({ shard }) => shard.isServing), 30_000);
    await submit(buildSends(7));
    for (const group of GROUPS)
      assert.equal((await cluster.settle(store.reads.readRows(group, ALL_ROWS))).length, 8);
  });
});
