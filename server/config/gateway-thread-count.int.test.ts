import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'mocha';
import { GIB } from '../../core/units.ts';
import type { Config } from './config-table.ts';
import {
  countGatewayThreads,
  readMachineResources,
  type MachineResources,
} from './gateway-thread-count.ts';

function count(machine: Partial<MachineResources>, config: Partial<Config> = {}): number {
  return countGatewayThreads(
    {
      gatewayThreads: 0,
      memoryBytes: GIB / 2,
      roles: ['broker', 'gateway'],
      clusterNodes: [],
      ...config,
    },
    { platform: 'linux', cores: 8, memoryBytes: 16 * GIB, ...machine },
  );
}

describe('the number of gateway threads', () => {
  it('follows the cores and the memory', () => {
    assert.deepEqual(
      [0.5, 2, 5, 6, 8, 11, 128].map((cores) => count({ cores })),
      [1, 1, 1, 2, 3, 4, 4],
    );
    assert.deepEqual(
      [0.25, 1, 1.25, 1.5].map((size) => count({ memoryBytes: size * GIB })),
      [1, 1, 2, 3],
    );
    assert.equal(count({}, { memoryBytes: 16 * GIB }), 1);
  });

  it('leaves the cores to the stores in a cluster, unless the node has no store', () => {
    const clusterNodes = ['1=a:1', '2=b:1', '3=c:1'];
    assert.equal(count({}, { clusterNodes }), 1);
    assert.equal(count({}, { clusterNodes, roles: ['gateway'] }), 4);
  });

  it('follows the setting wherever threads can share a port', () => {
    assert.equal(count({ cores: 1 }, { gatewayThreads: 5 }), 5);
    assert.equal(count({ platform: 'darwin' }, { gatewayThreads: 5 }), 1);
  });

  it('sees a container limit of less than one core, with either cgroup version', () => {
    const dir = mkdtempSync(join(tmpdir(), 'parley-cgroup-'));
    const readCores = (file: string, content: string): number => {
      writeFileSync(join(dir, file), `${content}\n`);
      return readMachineResources(dir).cores;
    };
    try {
      mkdirSync(join(dir, 'cpu'));
      assert.equal(readCores('cpu/cpu.cfs_period_us', '100000'), availableParallelism());
      assert.equal(readCores('cpu/cpu.cfs_quota_us', '-1'), availableParallelism());
      assert.equal(readCores('cpu/cpu.cfs_quota_us', '25000'), 0.25);
      assert.equal(readCores('cpu.max', 'max 100000'), availableParallelism());
      assert.equal(readCores('cpu.max', '50000 100000'), 0.5);
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
});
