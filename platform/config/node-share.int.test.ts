import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { ClusterMap } from '../../broker/placement/cluster-map.ts';
import { MIB } from '../../core/units.ts';
import { writeCachedMap } from '../data-directory/map-cache.ts';
import { readMachineResources } from '../system/machine-resources.ts';
import { loadConfig } from './config.ts';
import { readNodeShare } from './node-share.ts';

describe('a node’s share of its machine', () => {
  let root = '';
  beforeEach(() => void (root = mkdtempSync(join(tmpdir(), 'parley-share-'))));
  afterEach(() => rmSync(root, { recursive: true }));

  function read(hosts: readonly string[], nodeHost = ''): ReturnType<typeof readNodeShare> {
    const { config } = loadConfig({ flags: [], env: {}, workingDir: root, readText: () => '' });
    const clusterNodes = hosts.map((host, i) => `${i + 1}=${host}:${8082 + i}`);
    return readNodeShare({ ...config, dataDir: root, clusterNodes, nodeHost }, root);
  }

  it('follows the nodes whose addresses differ only in the port', () => {
    const { cores } = readMachineResources(root);
    const clusters = [[], ['a', 'b', 'b'], ['a', 'b', 'A'], ['127.0.0.2', '::1', 'localhost']];
    assert.deepEqual(
      clusters.map((hosts) => read(hosts).cores),
      [cores, cores, cores / 2, cores / 3],
    );
  });

  it('follows the host labels and later members of the cluster map', () => {
    const members = ['x', 'y', undefined, 'x'].map((host, i) => ({
      id: i + 1,
      address: `pod${i}:1`,
      role: 'broker',
      host,
    }));
    const rest = { epoch: 1, version: 1, replicas: 3, settings: { membersMax: 1 }, placement: [] };
    writeCachedMap(root, { ...rest, members, list: { nodes: [] } } as unknown as ClusterMap);
    const { localNodes, brokers } = read(['pod0', 'pod1', 'pod2'], 'x');
    assert.deepEqual([localNodes, brokers, read(['pod0']).localNodes], [2, 4, 1]);
    assert.deepEqual([read(['pod0']).nodes, read([]).nodes], [4, 1]);
  });

  it('is the whole of its container, except in a local cluster', () => {
    const cgroup = join(root, 'sys/fs/cgroup');
    mkdirSync(cgroup, { recursive: true });
    writeFileSync(join(cgroup, 'cpu.max'), '75000 100000');
    writeFileSync(join(cgroup, 'memory.max'), String(300 * MIB));
    const shares = ['a', '127.0.0.1'].map((host) => read([host, host, host]));
    assert.deepEqual(
      shares.map(({ cores, memoryBytes }) => [cores, memoryBytes / MIB]),
      [
        [0.75, 300],
        [0.25, 100],
      ],
    );
  });
});
