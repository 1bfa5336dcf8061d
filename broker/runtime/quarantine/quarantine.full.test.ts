// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { hex } from '../../../core/bytes.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import { COMMAND_KIND, commandKind, NO_ID } from '../../../core/commands/command.ts';
import { directConversationRaw, getSlot } from '../../../core/ids.ts';
import { RECORD } from '../../../core/wire/record.ts';
import { LEADS_FLAG } from '../../../core/wire/record-flags.ts';
import { BODY_KIND } from '../../../core/commands/row.ts';
import { testId } from '../../conversation/test-kit.ts';
import { getSettingsKey } from '../../placement/shard-settings.ts';
import { FaultyCluster } from '../testing/faulty-cluster.ts';
import { ANA, BO, buildMessage, CEM, DIRECT, sendMany } from '../testing/test-commands.ts';
import { QuarantineTable } from './quarantine-table.ts';

const QUARANTINED = 'BACKEND_UNAVAILABLE';
const poison = (number: number): Uint8Array => buildMessage(number, { text: 'poison' });
const toOther = (number: number): Uint8Array =>
  buildMessage(number, { to: directConversationRaw(ANA, CEM), peer: CEM });

/** The leader acknowledges and flushes two messages, and is killed before its faulty followers can copy its state. */
async function acknowledgeAndKill(): Promise<{ test: FaultyCluster; old: number }> {
  const test = await FaultyCluster.create(3);
  const { cluster, leader: old } = test;
  test.faulty = test.faulty.filter((replica) => replica !== old);
  const heals = test.faulty.map((replica) => cluster.dropMessages(old, replica, 'state'));
  assert.deepEqual([await test.submit(poison(1)), await test.submit(buildMessage(2))], [1, 2]);
  await cluster.advance(1200);
  cluster.kill(old);
  for (const heal of heals) heal();
  assert.equal(await test.submit(toOther(1)), 1);
  return { test, old };
}

describe('an exception in apply', () => {
  for (const replicas of [1, 3])
    for (const beginsOnEngine of [false, true])
      it(`costs one conversation until its release, with ${replicas} replicas${beginsOnEngine ? ' on a log engine' : ''}`, async () => {
        const test = await FaultyCluster.create(replicas, { beginsOnEngine });
        const gateway = (await test.waitForLeader()).connectGateway();
        await test.submit(toOther(1));
        // A sole replica has to read these entries back from disk.
        sendMany(gateway, 1, 100);
        assert.equal(await test.submit(buildMessage(101)), 101);
        for (const command of [poison(102), toOther(2), buildMessage(103)])
          gateway.command(command);
        assert.equal(await test.submit(toOther(3)), 3);
        assert.equal(await test.submit(poison(102)), QUARANTINED);
        assert.equal((await test.getQuarantine())?.mayBeAcknowledged, false);
        await test.release('retry');
        assert.equal((await test.getQuarantine())?.commands.length, 2);
        assert.equal((await test.readTexts()).length, 101);
        await test.assertConverged();
        test.faulty = [];
        await test.release('retry');
        assert.equal(await test.submit(poison(102)), 102);
        assert.deepEqual((await test.readTexts()).slice(101), ['poison', 'hello 103']);
        await test.assertConverged();
        assert.equal(test.cluster.transfers, 0);
      });

  for (const role of ['leader', 'follower'])
    it(`quarantines nothing if only one ${role} throws`, async () => {
      const test = await FaultyCluster.create(3);
      test.faulty = [role === 'leader' ? test.leader : (test.leader % 3) + 1];
      assert.equal(await test.submit(poison(1)), 1);
      for (let number = 2; number < 30; number++)
        assert.equal(await test.submit(buildMessage(number)), number);
      assert.equal(test.cluster.transfers, 1, 'the replica recovers under load');
      await test.assertConverged();
    });

  it('does not return leadership to a failed replica', async () => {
    const test = await FaultyCluster.create(3);
    const { cluster } = test;
    await test.submit(buildMessage(1));
    await cluster.until(() => test.leader === 1, 30_000);
    test.faulty = [1];
    // The others reject the fault report, so the failed replica's log keeps up.
    for (const replica of [2, 3]) test.getUnit(replica).quarantine.isKept = () => true;
    cluster.node(1).connectGateway().command(poison(2));
    await cluster.until(() => test.leader > 1);
    const { log } = test.getUnit(2);
    const { term } = log.status;
    await cluster.advance(15_000);
    assert.ok(test.getUnit(1).shard.hasFailed);
    assert.equal(log.status.term, term);
  });

  it('rejects the repeat of a discarded block', async () => {
    const test = await FaultyCluster.create(1);
    const kind = COMMAND_KIND.setBlock;
    const block = encodeCommand({
      kind,
      timeMs: 0,
      key: DIRECT,
      caller: ANA,
      peer: BO,
      blocked: true,
    });
    test.isPoison = (command) => commandKind(command) === kind;
    await test.submit(block);
    await test.release('discard');
    assert.equal(await test.submit(block), 'MESSAGE_REFUSED');
  });

  it('loses nothing that a dead leader acknowledged and flushed', async () => {
    const { test, old } = await acknowledgeAndKill();
    assert.equal((await test.getQuarantine())?.mayBeAcknowledged, true);
    await test.cluster.revive(old);
    await test.assertConverged();
    test.faulty = [];
    await test.release('retry');
    assert.deepEqual(await test.readTexts(), ['poison', 'hello 2']);
    await test.assertConverged();
  });

  it('lets a replica that applied the entry begin a new epoch after the decision', async () => {
    const { test, old } = await acknowledgeAndKill();
    const { cluster } = test;
    for (const replica of test.faulty) cluster.dropMessages(replica, old, 'state');
    await cluster.revive(old);
    await cluster.until(() => test.getUnit(old).shard.hasFailed);
    for (const replica of [1, 2, 3]) cluster.kill(replica);
    await cluster.node(old).beginEpoch(1_800_000_000, true);
    await cluster.revive(old);
    assert.equal(await test.submit(buildMessage(3)), 3);
  });

  it('keeps the decision when a fixed version replays the entry', async () => {
    const test = await FaultyCluster.create(1);
    assert.equal(await test.submit(poison(1)), QUARANTINED);
    test.faulty = [];
    await test.cluster.node(1).restart();
    assert.equal(await test.submit(poison(1)), QUARANTINED);
    assert.deepEqual(await test.readTexts(), []);
  });

  it('rejects repeats of a discarded command, also after a restart', async () => {
    const test = await FaultyCluster.create(1);
    await test.submit(poison(1));
    await test.release('discard');
    await test.cluster.restartStore(1);
    assert.equal(await test.submit(poison(1)), 'MESSAGE_REFUSED');
    assert.equal(await test.submit(buildMessage(2, { after: 0 })), 1);
  });

  it('keeps acknowledged sequences when a new bug fails the replay before a discard', async () => {
    const test = await FaultyCluster.create(1);
    await test.submit(buildMessage(1));
    await test.submit(poison(2));
    await test.release('discard');
    assert.equal(await test.submit(buildMessage(3, { after: 1 })), 2);
    test.isPoison = (command) => Buffer.from(command).includes('hello 1');
    await test.cluster.node(1).restart();
    assert.equal((await test.getQuarantine())?.mayBeAcknowledged, true);
    test.faulty = [];
    await test.release('retry');
    assert.deepEqual(await test.readTexts(), ['hello 1', 'hello 3']);
  });

  it('keeps an expiry once although its timer repeats it, and loads its target for the retry', async () => {
    const test = await FaultyCluster.create(1);
    test.isPoison = (command) => commandKind(command) === COMMAND_KIND.trim;
    await test.submit(buildMessage(1, { expireAfterS: 1 }));
    await test.cluster.node(1).time.advance(35_000);
    await test.cluster.restartStore(1);
    assert.equal((await test.getQuarantine())?.commands.length, 1);
    test.faulty = [];
    await test.release('retry');
    assert.equal((await test.readTexts())[0], '');
  });

  it('does not reveal the conversation to a stranger', async () => {
    const test = await FaultyCluster.create(1);
    await test.submit(poison(1));
    assert.equal(await test.submit(buildMessage(1, { from: CEM })), 'CONVERSATION_UNKNOWN');
    assert.equal(await test.submit(buildMessage(1, { from: BO, peer: ANA })), QUARANTINED);
  });

  it('moves the quarantine to the child of a simultaneous split', async () => {
    const peer =
      Array.from({ length: 20 }, (_, i) => testId(i + 2)).find(
        (user) => getSlot(directConversationRaw(ANA, user)) % 2 === 1,
      ) ?? assert.fail();
    const to = directConversationRaw(ANA, peer);
    const test = await FaultyCluster.create(1);
    const node = test.cluster.node(1);
    const syncs = node.holdSyncs();
    node.connectGateway().command(buildMessage(1, { to, peer, text: 'poison' }));
    await node.time.settle();
    await node.until(node.store.splitter?.begin(2) ?? assert.fail());
    syncs.release();
    await test.waitForLeader(to);
    assert.deepEqual(
      node.store.units.map(({ quarantine }) => quarantine.size),
      [0, 1],
    );
    test.faulty = [];
    await test.release('retry', to);
    assert.deepEqual(await test.readTexts(to), ['poison']);
  });

  it('quarantines one account, and still announces its revocations', async () => {
    const test = await FaultyCluster.create(1);
    const node = test.cluster.node(1);
    const gateway = node.connectGateway();
    gateway.addRoutes([[12, BO]]);
    const kind = COMMAND_KIND.accountSessionRevoked;
    const session = testId(5, 6);
    test.isPoison = (command) => commandKind(command) === kind;
    await test.submit(encodeCommand({ kind, timeMs: 0, key: BO, caller: NO_ID, session }));
    assert.ok(gateway.got.some(({ payload }) => hex(payload).includes(hex(session))));
    await test.submit(buildMessage(1));
    await node.until(node.store.reads.waitForDelivery(ANA));
    await assert.rejects(node.until(node.store.reads.loadDirectory(BO)), /account is quarantined/);
    test.faulty = [];
    await test.release('retry', BO);
    const directory = await node.until(node.store.reads.loadDirectory(BO));
    assert.deepEqual([directory?.open(), directory?.revokedSessions()], [DIRECT, session]);
  });

  it('stops the shard for a command that applies to all of it', async () => {
    const test = await FaultyCluster.create(3);
    const { leader } = test;
    const kind = COMMAND_KIND.holds;
    test.isPoison = (command) => commandKind(command) === kind;
    test.cluster
      .node(leader)
      .connectGateway()
      .command(
        encodeCommand({ kind, timeMs: 0, key: getSettingsKey(0), caller: NO_ID, held: ANA }),
      );
    await test.cluster.until(() => test.getUnit(leader).shard.isHalted);
    // One fixed node is enough to repair the others.
    test.faulty = [1, 2];
    test.cluster.kill(3);
    await test.cluster.revive(3);
    assert.equal(await test.submit(buildMessage(1)), 1);
    await test.assertConverged();
  });

  it('is not assumed after a storage error', async () => {
    const test = await FaultyCluster.create(3);
    const follower = (test.leader % 3) + 1;
    await test.submit(buildMessage(1));
    Object.assign(test.cluster.node(follower).store.blockReads ?? assert.fail(), {
      readRows: () => Promise.reject(new Error('EIO')),
    });
    await test.submit(buildMessage(2, { bodyKind: BODY_KIND.delete, target: 1 }));
    await test.cluster.until(() => test.getUnit(follower).shard.isHalted);
    assert.equal(test.getUnit(follower).shard.fault, undefined);
    const gateway = test.cluster.node(follower).connectGateway();
    await test.cluster.advance(2000);
    assert.ok(gateway.getRecords(RECORD.leads).every(({ flags }) => flags !== LEADS_FLAG.stopped));
    assert.equal(await test.submit(buildMessage(3)), 3);
  });
});

describe('the quarantine table', () => {
  const decision = {
    kind: COMMAND_KIND.quarantine,
    timeMs: 0,
    key: DIRECT,
    caller: NO_ID,
    action: 1,
    failedIndex: 5,
    commandIndex: 4,
    mayBeAcknowledged: true,
    decisionIndex: 7,
    term: 1,
  };

  it('has stable log and disk formats', () => {
    assert.equal(hex(encodeCommand(decision).subarray(56)), '010500000000000000040000000000000001');
    const stored: string[] = [];
    const table = new QuarantineTable({
      set: ({ dueMs, sequence }, _, value) =>
        void stored.push(`${dueMs} ${sequence} ${hex(value ?? NO_ID)}`),
    });
    table.begin(decision);
    table.keep({ index: 4, payload: poison(1) });
    assert.deepEqual(stored, [
      '2 0 010500000000000000070000000000000001',
      `2 4 02${hex(poison(1))}`,
    ]);
  });

  it('is full at 256 quarantines', () => {
    const table = new QuarantineTable({ set: () => undefined });
    for (let i = 0; i < 1000 && !table.isFull; i++) table.begin({ ...decision, key: testId(i) });
    assert.equal(table.size, 256);
  });
});
