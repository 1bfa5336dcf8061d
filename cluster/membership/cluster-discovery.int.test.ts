import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { openCluster, startNewEpoch, type Cluster } from '../../platform/data-directory/cluster.ts';
import {
  discoverCluster,
  clearClusterFile,
  readIntroduction,
  hasMarker,
  pinNodeNumber,
  assertSameBootstrap,
  removeMarker,
} from './cluster-discovery.ts';
import type { SecretWrap } from '../../platform/data-directory/key-wrap.ts';
import type { Introduction } from '../links/node-links.ts';
import { REAL_CLOCK, REAL_RANDOM } from '../../platform/system/real-time.ts';

const NEW: Introduction = { clusterFile: '', isFounding: false };

describe('a node without data', () => {
  let dataDir = '';
  beforeEach(() => (dataDir = mkdtempSync(join(tmpdir(), 'parley-joining-'))));
  afterEach(() => rmSync(dataDir, { recursive: true, force: true }));

  /** `rounds` holds successive responses from the other nodes. The last round repeats forever. */
  async function find(
    node: number,
    rounds: (Introduction | undefined)[][],
    assertMayBootstrap = () => Promise.resolve(),
  ): Promise<number> {
    let requestCount = 0;
    await discoverCluster({
      dataDir,
      node,
      nodes: [1, 2, 3],
      fetchIntroduction: (other) => {
        const round = rounds[Math.min(Math.floor(requestCount++ / 2), rounds.length - 1)] ?? [];
        return Promise.resolve(round[[1, 2, 3].filter((one) => one !== node).indexOf(other)]);
      },
      assertMayBootstrap,
      isStopping: () => requestCount > 10,
      log: NOOP_LOGGER,
    });
    return requestCount / 2;
  }

  it('bootstraps the cluster if all other nodes are also new and it has the lowest number', async () => {
    assert.equal(
      await find(1, [
        [undefined, NEW],
        [NEW, NEW],
      ]),
      2,
    );
    assert.ok(hasMarker(dataDir, 'founding'));
    assert.ok(!existsSync(join(dataDir, 'cluster.json')));
  });

  it('joins its cluster after its data has vanished, but does not bootstrap another', async () => {
    const refuse = () => Promise.reject(new Error('vanished'));
    await assert.rejects(find(1, [[NEW, NEW]], refuse), /vanished/);
    await find(1, [[NEW, { clusterFile: 'the file', isFounding: false }]], refuse);
    assert.deepEqual(
      [hasMarker(dataDir, 'founding'), hasMarker(dataDir, 'joining')],
      [false, true],
    );
  });

  it('waits for the bootstrapping node if it does not have the lowest number', async () => {
    const founded = { clusterFile: 'the file', isFounding: true };
    assert.equal(
      await find(2, [
        [NEW, NEW],
        [founded, NEW],
      ]),
      2,
    );
    assert.equal(readFileSync(join(dataDir, 'cluster.json'), 'utf8'), 'the file');
    assert.ok(hasMarker(dataDir, 'founding') && !hasMarker(dataDir, 'joining'));
    assert.deepEqual(readIntroduction(dataDir), founded);
  });

  it('joins a running cluster, because it may have lost its data', async () => {
    await find(1, [[undefined, { clusterFile: 'the file', isFounding: false }]]);
    assert.ok(hasMarker(dataDir, 'joining') && !hasMarker(dataDir, 'founding'));
  });

  it('joins even if one of two nodes does not know yet that the cluster is running', async () => {
    const founding = { clusterFile: 'the file', isFounding: true };
    await find(3, [[founding, { clusterFile: 'the file', isFounding: false }]]);
    assert.ok(hasMarker(dataDir, 'joining') && !hasMarker(dataDir, 'founding'));
  });

  it('does not bootstrap while another node is unresponsive, because that node may know the cluster', async () => {
    // If startup continued past this point, the node would create its own cluster.
    await assert.rejects(find(1, [[undefined, NEW]]), /stopped before it found its cluster/);
    assert.ok(!hasMarker(dataDir, 'founding'));
  });

  it('rediscovers the cluster on every start and never bootstraps if it is not meant to store data', async () => {
    const founding = { clusterFile: 'the file', isFounding: true };
    await find(4, [
      [NEW, NEW],
      [founding, NEW],
    ]);
    assert.ok(hasMarker(dataDir, 'joining') && !hasMarker(dataDir, 'founding'));
    clearClusterFile(dataDir);
    await find(4, [[{ clusterFile: 'of a later epoch', isFounding: false }, NEW]]);
    assert.equal(readFileSync(join(dataDir, 'cluster.json'), 'utf8'), 'of a later epoch');
    mkdirSync(join(dataDir, 'store-0'));
    assert.throws(() => clearClusterFile(dataDir), /contains conversations, but PARLEY_ROLES/);
    assert.ok(existsSync(join(dataDir, 'cluster.json')), 'nothing was touched');
  });

  it('uses the file format that the previous version can read, as long as any node has it', async () => {
    const [finished, held] = ['{"level":13,"epoch":5}', '{"level":12,"epoch":5}'];
    await find(4, [[finished, held].map((clusterFile) => ({ clusterFile, isFounding: false }))]);
    assert.equal(readFileSync(join(dataDir, 'cluster.json'), 'utf8'), held);
  });

  it('prefers a file that records the level of the shards', async () => {
    const files = ['{"level":11,"epoch":5}', '{"level":12,"shardLevel":12,"epoch":5}'];
    await find(4, [files.map((clusterFile) => ({ clusterFile, isFounding: false }))]);
    assert.equal(readFileSync(join(dataDir, 'cluster.json'), 'utf8'), files[1]);
  });

  describe('with PARLEY_LOG_URL', () => {
    const wrap: SecretWrap = { wrap: (bytes) => bytes, unwrap: (bytes) => bytes };
    const made = { isNew: true, shards: 2, wrap, clock: REAL_CLOCK, random: REAL_RANDOM };

    /** Node 2 adopts the founder's cluster file. `beginsOnEngine` is the founder's setting. */
    async function follow(beginsOnEngine: boolean, isFounding: boolean): Promise<Cluster> {
      const founder = mkdtempSync(join(dataDir, 'founder-'));
      openCluster({ ...made, dataDir: founder, beginsOnEngine });
      await find(2, [[{ ...readIntroduction(founder), isFounding }, NEW]]);
      return openCluster({ ...made, dataDir, beginsOnEngine: !beginsOnEngine });
    }

    it('is rejected without the setting if the founder has it, until the cluster has served users', async () => {
      const cluster = await follow(true, true);
      assert.throws(
        () => assertSameBootstrap(dataDir, cluster, false),
        /created with PARLEY_LOG_URL/,
      );
      assertSameBootstrap(dataDir, cluster, true);
      removeMarker(dataDir, 'founding');
      assertSameBootstrap(dataDir, cluster, false);
    });

    it('is rejected with the setting if the founder lacks it and its file does not mention engines', async () => {
      const cluster = await follow(false, true);
      assert.throws(
        () => assertSameBootstrap(dataDir, cluster, true),
        /created without PARLEY_LOG_URL/,
      );
      assertSameBootstrap(dataDir, cluster, false);
      assert.doesNotMatch(readIntroduction(dataDir).clusterFile, /"engine"/);
    });

    it('joins a running cluster with or without the setting, because the logs may have moved', async () => {
      const cluster = await follow(true, false);
      for (const hasLogUrl of [true, false])
        assert.doesNotThrow(() => assertSameBootstrap(dataDir, cluster, hasLogUrl));
    });

    it('keeps the founder’s size of the first shard, however many brokers are listed later', () => {
      for (const [brokers, expected] of [
        [5, undefined],
        [6, true],
      ] as const) {
        rmSync(join(dataDir, 'cluster.json'), { force: true });
        openCluster({ ...made, dataDir, isNew: true, brokers });
        assert.equal(openCluster({ ...made, dataDir, brokers: 9 }).hasSmallFirstShard, expected);
      }
    });

    it('does not need the setting after a recovery, even if the cluster never served users', async () => {
      const cluster = await follow(true, true);
      await startNewEpoch({ dataDir, cluster, wrap }, async (begins) => begins());
      assert.doesNotThrow(() =>
        assertSameBootstrap(dataDir, openCluster({ ...made, dataDir }), false),
      );
    });
  });

  it('keeps the node number that its data was created with', () => {
    pinNodeNumber(dataDir, 2);
    pinNodeNumber(dataDir, 2);
    assert.throws(() => pinNodeNumber(dataDir, 3), /contains the data of node 2/);
  });

  it('treats the data of a standalone node as belonging to node 1', () => {
    writeFileSync(join(dataDir, 'cluster.json'), 'the file');
    pinNodeNumber(dataDir, 1);
    assert.throws(() => pinNodeNumber(dataDir, 2), /contains the data of node 1/);
  });
});
