import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'mocha';
import { clusterHint, listNodeDirectories } from './local-nodes.ts';

describe('a multi-node directory', () => {
  it('is detected by its node directories, and suggested for commands that target a sibling directory', () => {
    const root = mkdtempSync(join(tmpdir(), 'parley-nodes-'));
    try {
      const [data, cluster] = [join(root, 'data'), join(root, 'data-cluster')];
      assert.deepEqual([listNodeDirectories(cluster), clusterHint(data)], [[], '']);
      const nodes = ['node-1', 'node-2'].map((name) => join(cluster, name));
      for (const node of nodes) mkdirSync(node, { recursive: true });
      for (const name of ['node-1.log', 'node-number']) writeFileSync(join(cluster, name), '');
      assert.deepEqual(listNodeDirectories(cluster), nodes);
      assert.ok(clusterHint(data).endsWith(`--data-dir ${cluster}`));
    } finally {
      rmSync(root, { recursive: true });
    }
  });
});
