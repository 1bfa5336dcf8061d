// @gate
// @group server
/** Backs up and tests a real store that holds only some shards, as each node of a large cluster does. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { after, before, describe, it } from 'mocha';
import { testId } from '../../broker/conversation/test-kit.ts';
import { ANA, buildMessage } from '../../broker/runtime/testing/test-commands.ts';
import { ParleyError } from '../../core/errors.ts';
import { directConversationRaw, getSlot } from '../../core/ids.ts';
import { NOOP_LOGGER as log } from '../../core/monitoring/observe.ts';
import { MIB } from '../../core/units.ts';
import { getCodec } from '../../proto/codec.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { createBackup } from '../../services/recovery/backup/create/create-backup.ts';
import { assertNoFork } from '../../services/recovery/backup/store/forks.ts';
import {
  isKnownDestination,
  openBackups,
  openDestination,
} from '../../services/recovery/backup/store/open-backups.ts';
import { restoreBackup } from '../../services/recovery/backup/restore/restore.ts';
import { testBackup } from '../../services/recovery/backup/create/test-backup.ts';
import { REAL_CLOCK, REAL_RANDOM } from '../../platform/system/real-time.ts';
import { Secret } from '../../platform/system/secret.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { diagnoseFork } from '../../admin/health/backup-check.ts';
import { MainStores } from '../../cluster/links/main-stores.ts';
import { pinNodeNumber } from '../../cluster/membership/cluster-discovery.ts';
import { recoverNode } from '../../cluster/membership/recover.ts';
import { markTransferable } from '../../cluster/links/rpc.ts';
import { openCluster } from '../../platform/data-directory/cluster.ts';
import { createSecretWrap } from '../../platform/data-directory/key-wrap.ts';
import { defaultConfig } from '../testing/default-config.ts';
import { buildStoreOptions } from '../threads/node-options.ts';
import { spawnThread } from '../threads/spawn.ts';
import { startStore } from '../threads/start-store.ts';
import { createBackupNode } from './backup-node.ts';

const SHARDS = 4;
const PEERS = Array.from({ length: 12 }, (_, i) => testId(100 + i));

describe('a node that stores only some shards', () => {
  const root = mkdtempSync(join(tmpdir(), 'parley-part-'));
  const standalone = defaultConfig({
    dataDir: join(root, 'data'),
    keyFile: join(root, 'key'),
    nodeId: 2,
    shards: SHARDS,
    logLevel: 'error',
    walSegmentBytes: MIB,
    walReserveBytes: 0,
    diskFreePercentMin: 0,
  });
  const { dataDir } = standalone;
  // With these nodes as survivors, node 2 keeps shards 1 and 3.
  const config = { ...standalone, roles: ['broker'] as const, clusterNodes: ['1=a:1', '2=b:1'] };

  before('send a message to each peer', async () => {
    mkdirSync(dataDir);
    pinNodeNumber(dataDir, 2);
    const random = REAL_RANDOM;
    const keyFile = openKeyFile(config.keyFile, { isDataDirectoryNew: true, random });
    const wrap = createSecretWrap(keyFile.secret);
    const cluster = openCluster({
      dataDir,
      isNew: true,
      shards: SHARDS,
      wrap,
      clock: REAL_CLOCK,
      random,
    });
    const watch = { log, onFatal: () => assert.fail('the store failed'), onExit: () => undefined };
    const { worker, calls } = startStore({
      options: buildStoreOptions({ config: standalone, cluster, keyFile, isJoining: false }),
      spawn: (name, workerData, transferList) =>
        spawnThread({ name, workerData, transferList }, watch),
      log,
    });
    await calls.open();
    await calls.start();
    const connectStore = (port: MessagePort): Promise<void> =>
      calls.connect(markTransferable(port));
    const { port1: port, port2 } = new MessageChannel();
    await connectStore(port2);
    const stores = new MainStores({ log, cluster, port, nodes: [2], connectStore });
    stores.start();
    const body = getCodec(ContentSchema).encode({ message: { text: { body: 'hello' } } });
    for (const peer of PEERS) {
      const message = buildMessage(1, { to: directConversationRaw(ANA, peer), peer, body });
      assert.ifError(
        await new Promise((done) =>
          stores.command(message, (outcome) =>
            done(outcome instanceof ParleyError ? outcome : undefined),
          ),
        ),
      );
    }
    stores.stop();
    await calls.stop();
    await worker.terminate();
  });
  after(() => rmSync(root, { recursive: true, force: true }));

  it('does not give up shards to a survivor that never received them', async () => {
    const propose = (assign?: ReadonlyMap<number, number>): Promise<unknown> =>
      recoverNode(config, { isForced: true, survivors: [1, 2], assign, log });
    await assert.rejects(propose(), /only copy of shard 0, 2.* --assign 0=2,2=2$/);
    await assert.rejects(propose(new Map([[0, 2]])), /only copy of shard 2,/);
    await assert.rejects(propose(new Map([[0, 3]])), /nodes that are in --survivors/);
  });

  it('is recovered only with an epoch that was proposed for the same assignment of shards', async () => {
    const recover = (survivors: readonly number[], epoch?: string): Promise<unknown> => {
      const assign = new Map(survivors.includes(1) ? [0, 2].map((shard) => [shard, 1]) : []);
      return recoverNode(config, { isForced: true, survivors, assign, epoch, log });
    };
    const proposal = await recover([1, 2]).catch(String);
    const [, epoch] = /add --epoch (\d+)/.exec(String(proposal)) ?? [];
    const identity = readFileSync(join(dataDir, 'cluster.json'), 'utf8');
    await assert.rejects(recover([2], epoch), /assigns the shards differently/);
    assert.equal(readFileSync(join(dataDir, 'cluster.json'), 'utf8'), identity);
    await recover([1, 2], epoch);
    await assert.rejects(recover([]), /does not hold shards 0, 2/);
    await assert.rejects(recover([2]), /does not hold shards 0, 2/);
  });

  it('has the messages of those shards read by a backup test, which counts the other shards', async () => {
    const node = createBackupNode(config);
    const backups = await openBackups({ config, env: {} }, join(root, 'backups'));
    await createBackup({ node, backups });
    const { test } = await testBackup({ node, backups, log });
    const kept = PEERS.filter((peer) => getSlot(directConversationRaw(ANA, peer)) % 2 === 1).length;
    assert.ok(kept > 0 && kept < PEERS.length);
    const expected = {
      fault: '',
      conversations: kept,
      messages: kept,
      compared: 0,
      skippedShards: 2,
    };
    assert.deepEqual(test, { ...expected, timeMs: test.timeMs, coverage: test.coverage });
  });

  it('does not claim to have restored a time after it stopped', async () => {
    const node = createBackupNode(config);
    const backups = await openBackups({ config, env: {} }, join(root, 'stopped'));
    const { timeMs } = await createBackup({ node, backups });
    await createBackup({ node, backups });
    const target = node.at(join(root, 'earlier'));
    // A whole second would select the later backup by its listed time.
    const atMs = timeMs + (timeMs % 1000 === 999 ? 2 : 1);
    const { untilMs } = await restoreBackup({ node: target, backups, atMs, log });
    assert.ok(untilMs <= timeMs, `restored to ${untilMs}, after the backup at ${timeMs}`);
  });

  it('is not restored over a data directory that has data', async () => {
    const node = createBackupNode(config);
    const backups = await openBackups({ config, env: {} }, join(root, 'occupied'));
    await createBackup({ node, backups });
    const identity = readFileSync(join(dataDir, 'cluster.json'), 'utf8');
    await assert.rejects(
      restoreBackup({ node, backups, log, atMs: undefined }),
      /is not empty: move it aside/,
    );
    assert.equal(readFileSync(join(dataDir, 'cluster.json'), 'utf8'), identity);
  });

  it('keeps its backups apart from those of a practice restore', async () => {
    const node = createBackupNode(config);
    const backups = await openBackups({ config, env: {} }, join(root, 'forked'));
    const first = await createBackup({ node, backups });
    const [own, copy] = [first.epoch, first.epoch + 3600];
    const add = async (epoch: number, second: number): Promise<void> => {
      const timeMs = (copy + second) * 1000;
      const id = new Date(timeMs).toISOString().replaceAll(/[-:]/g, '');
      await backups.finish(() => ({ ...first, id, timeMs, epoch, origin: 'running' }));
    };
    const countFindings = async (epoch: number, second = 9): Promise<number> =>
      diagnoseFork((await backups.list()).backups, {
        epoch,
        periodMs: 1000,
        nowMs: (copy + second) * 1000,
      }).length;
    await add(own, -1);
    await add(copy, 1);
    // So far, this could be a real restore.
    assertNoFork((await backups.list()).backups);
    assert.deepEqual([await countFindings(own), await countFindings(copy)], [1, 0]);
    await add(own, 2);
    await add(copy, 3);
    assert.deepEqual([await countFindings(own, 3600), await countFindings(copy)], [0, 1]);
    const options = { node: node.at(join(root, 'chosen')), backups, atMs: undefined, log };
    await assert.rejects(restoreBackup(options), /--ignore-epoch/);
    await assert.rejects(restoreBackup({ ...options, atMs: first.timeMs }), /--ignore-epoch/);
    const restored = await restoreBackup({ ...options, backups: backups.withoutEpochs([copy]) });
    const tested = await testBackup({ node, backups, log });
    assert.deepEqual([restored.backup.epoch, tested.backup.epoch], [own, own]);
    await add(copy + 4, 5);
    assertNoFork((await backups.list()).backups);
  });

  it('notices an unmounted disk at the first cluster backup after an upgrade', async () => {
    const context = { config: { ...config, backupTo: new Secret(join(root, 'disk')) }, env: {} };
    const whole = await openDestination(context, '');
    const own = await openDestination(context, '', 'node-2');
    const claim = async (): Promise<void> =>
      whole.claim('aa 2', await isKnownDestination(context, whole, own.label));
    await assert.rejects(claim(), /right disk is mounted/);
    await own.claim('aa 2');
    await claim();
  });
});
