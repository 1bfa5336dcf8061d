// @covers cluster/local server/local-cluster
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'mocha';
import { ClusterProcess } from '../harness/cluster-process.ts';

describe('a local cluster that starts again', () => {
  const root = mkdtempSync(join(tmpdir(), 'parley-restart-'));
  after(() => rmSync(root, { recursive: true }));

  async function listNodeUrls(): Promise<string[]> {
    const cluster = await ClusterProcess.start({ PARLEY_DATA_DIR: join(root, 'data') });
    const urls = cluster.nodes.map(({ url }) => url);
    await cluster.remove();
    return urls;
  }

  it('serves each node at its previous address', async () => {
    const first = await listNodeUrls();
    assert.equal(first.length, 3);
    assert.deepEqual(await listNodeUrls(), first);
  });
});
