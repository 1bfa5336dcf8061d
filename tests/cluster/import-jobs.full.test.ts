// @group cluster
// @covers services/import-export/jobs server/workers/import-
/** Any node of a cluster accepts an import job's calls, and the job survives the loss of its node. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, it } from 'mocha';
import type { ClusterProcess } from '../harness/cluster-process.ts';
import {
  countImported,
  createZip,
  ImportJobClient,
  makeAdmin,
} from '../harness/users/import-job-client.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { useSharedCluster } from './shared-cluster.ts';

describe('an import job in a cluster', () => {
  let cluster: ClusterProcess;
  useSharedCluster((started) => (cluster = started));

  it('is uploaded through several nodes, and finishes although the node that started it is killed', async () => {
    const [first, second, third] = cluster.nodes;
    assert.ok(first !== undefined && second !== undefined && third !== undefined);
    const { token, name } = await new RestUser(first.url, 'import-admin').signUp();
    await makeAdmin(cluster.dataDir, name);
    const on = ({ url }: { url: string }): ImportJobClient =>
      new ImportJobClient(Object.assign(new RestUser(url, name), { token }), url);
    const zip = await createZip({
      'users.json': [{ id: 'U1', name: 'imported-ana' }],
      'groups.json': [{ id: 'G1', name: 'imported', members: ['U1'] }],
      'imported/2020-09-13.json': [
        { user: 'U1', ts: '1600000000.000100', files: [{ id: 'F1', name: 'a.bin' }] },
      ],
      '__uploads/F1/a.bin': randomBytes(9e6),
    });
    const file = new Blob([new Uint8Array(zip)]);
    const job = await on(first).call('CreateImportJob', {
      fileName: 'a.zip',
      sizeBytes: file.size,
    });
    const { jobId } = job;
    await on(second).sendPart(job, file, 1);
    await on(third).sendPart(job, file, 2);
    await on(second).call('CheckImportJob', { jobId });
    assert.equal((await on(third).waitUntilIdle()).state, 'ready');
    await on(first).call('StartImportJob', { jobId });
    await cluster.kill(first);
    const done = await on(third).waitUntilIdle();
    assert.equal(done.state, 'done', done.error);
    assert.deepEqual([countImported(done, 'messages'), countImported(done, 'files')], [1, 1]);
    await cluster.waitForRestart(first);
  });
});
