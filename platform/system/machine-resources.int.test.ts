import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { GIB, MIB } from '../../core/units.ts';
import { findContainerLimit, readMachineResources } from './machine-resources.ts';
import { getPoolSizes } from './pool-sizes.ts';

const MEMBERSHIPS = '../../../proc/self/cgroup';

describe('the resources of a container', () => {
  let root = '';
  beforeEach(() => void (root = mkdtempSync(join(tmpdir(), 'parley-cgroup-'))));
  afterEach(() => rmSync(root, { recursive: true }));

  function write(file: string, content: string | number): void {
    const path = join(root, 'sys/fs/cgroup', file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `${content}\n`);
  }

  it('can be less than one core, with either cgroup version', () => {
    const readCores = (file: string, content: string): number => {
      write(file, content);
      return readMachineResources(root).cores;
    };
    assert.equal(readCores('cpu/cpu.cfs_period_us', '100000'), availableParallelism());
    assert.equal(readCores('cpu/cpu.cfs_quota_us', '25000'), 0.25);
    assert.equal(readCores('cpu/cpu.cfs_quota_us', '-1'), availableParallelism());
    assert.equal(readCores('cpu.max', 'max 100000'), availableParallelism());
    assert.equal(readCores('cpu.max', '50000 100000'), 0.5);
  });

  it('follow the lowest limit of a systemd unit and its slice, and exclude the page cache', () => {
    write(MEMBERSHIPS, '0::/chat.slice/parley.service');
    write('chat.slice/parley.service/memory.max', 'max');
    assert.equal(findContainerLimit(root), undefined);
    write('chat.slice/parley.service/memory.max', 600 * MIB);
    write('chat.slice/parley.service/cpu.max', '50000 100000');
    write('chat.slice/memory.max', 500 * MIB);
    write('chat.slice/memory.stat', 'anon 100\nfile 9000\nshmem 20\nanon_thp 50\nactive_anon 70');
    const { cores, memoryBytes } = readMachineResources(root);
    assert.deepEqual([cores, memoryBytes], [0.5, 500 * MIB]);
    assert.equal(findContainerLimit(root)?.readUsedBytes(), 120);
  });

  it('are divided among the nodes under an ancestor’s limit, but not under their own', () => {
    const limit = (dir: string): number[] => {
      write(`${dir}/memory.max`, 600 * MIB);
      write(`${dir}/cpu.max`, '75000 100000');
      const { cores, memoryBytes } = readMachineResources(root, 3);
      return [cores, memoryBytes / MIB];
    };
    write(MEMBERSHIPS, '0::/chat.slice/parley@1.service');
    write('chat.slice/parley@1.service/memory.max', 'max');
    assert.deepEqual(limit('chat.slice'), [0.25, 200]);
    // A Kubernetes pod repeats the limit of its container.
    assert.deepEqual(limit('chat.slice/parley@1.service'), [0.75, 600]);
  });

  it('are not divided again if each node is pinned to its own cores', () => {
    const readCores = (allowedCores: number): number =>
      readMachineResources(root, 3, { hostCores: 24, allowedCores }).cores;
    assert.deepEqual([24, 8, 4].map(readCores), [8, 8, 4]);
  });

  it('are found where Docker mounts a cgroup of version 1 as the top', () => {
    write(MEMBERSHIPS, '4:memory:/docker/abc\n3:cpu,cpuacct:/docker/abc');
    write('memory/memory.limit_in_bytes', '9223372036854771712');
    assert.equal(findContainerLimit(root), undefined);
    write('memory/memory.limit_in_bytes', 500 * MIB);
    write('memory/memory.stat', 'rss 1\ntotal_cache 900\ntotal_rss 100\ntotal_shmem 20');
    assert.equal(readMachineResources(root, 3).memoryBytes, 500 * MIB);
    assert.equal(findContainerLimit(root)?.readUsedBytes(), 120);
  });
});

describe('the pools', () => {
  const size = (cores: number, gib: number, hashKib = 19_456): number[] => {
    const pools = getPoolSizes({ platform: 'linux', cores, memoryBytes: gib * GIB });
    const { passwordThreads, uploadProcesses, jobHeapMb, memoryBudgetBytes } = pools;
    return [passwordThreads(hashKib), uploadProcesses, jobHeapMb, memoryBudgetBytes / MIB];
  };

  it('fit a small container on a large host', () => {
    assert.deepEqual(size(64, 2), [7, 2, 1024, 512]);
    assert.deepEqual(size(64, 2, 262_144), [1, 2, 1024, 512]);
    assert.deepEqual(size(64, 0.5), [1, 1, 256, 256]);
  });

  it('have a larger peak budget above 2 GiB', () => {
    const peakGib = (gib: number): number =>
      getPoolSizes({ platform: 'linux', cores: 2, memoryBytes: gib * GIB }).peakBudgetBytes / GIB;
    assert.deepEqual([0.5, 1, 2, 4, 8, 64].map(peakGib), [0.25, 0.5, 0.5, 1, 2, 2]);
  });

  it('have a minimum and a maximum', () => {
    assert.deepEqual(size(0.1, 0.1), [1, 1, 128, 256]);
    assert.deepEqual(size(256, 1024), [16, 2, 1024, 512]);
  });
});
