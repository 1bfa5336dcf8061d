// @requires git-history
// @covers services/recovery/backup cluster/membership/assembled
// @no-rerun
/** Rolls a cluster back after its upgrade has finished, following docs/operate/upgrades.md. */
import { after, afterEach, describe, it } from 'mocha';
import { LATEST_RELEASE } from '../../tools/releases.ts';
import { BackedUpCluster, WAIT } from '../cluster/backed-up-cluster.ts';
import { HOLD, startVersion, waitForNewestLevel } from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease, type Version } from './versions.ts';

const NODES = [1, 2, 3];
const { name, commit } = LATEST_RELEASE;

describe('a finished upgrade of three nodes', function () {
  this.timeout(3 * WAIT.timeoutMs);
  const cluster = new BackedUpCluster();

  function createNodes(): void {
    for (const id of NODES)
      cluster.create(id, { PARLEY_CLUSTER_NODES: cluster.list(...NODES), ...cluster.storage });
  }

  async function startAll(version: Version, settings = {}): Promise<void> {
    await Promise.all(NODES.map((id) => startVersion(cluster.node(id), version, settings)));
  }

  async function restartAll(settings = {}): Promise<void> {
    await Promise.all(NODES.map((id) => cluster.node(id).stop()));
    await startAll(CURRENT_VERSION, settings);
  }

  afterEach(function () {
    if (this.currentTest?.isFailed() === true) process.stderr.write(cluster.formatLogs());
  });
  after(() => cluster.remove());

  it(`rolls back to ${name} from the backup made while it was held`, async () => {
    const released = await extractRelease(commit);
    await cluster.prepare(NODES);
    createNodes();
    await startAll(released);
    await cluster.signUp(1);
    await cluster.send(1, 'released');

    await restartAll(HOLD);
    await cluster.send(2, 'held');
    await cluster.run(1, ['backup', 'to', cluster.place]);
    await restartAll();
    await waitForNewestLevel(cluster.node(1).url);
    await cluster.send(3, 'finished');

    await cluster.loseEverything();
    createNodes();
    await cluster.run(1, ['restore', cluster.place]);
    await startAll(released);
    await cluster.waitForReplicas(NODES);
    // The nodes that started empty must have complete copies.
    await cluster.node(1).stop();
    await cluster.send(2, 'restored');
    await cluster.assertTexts(3, ['released', 'held', 'restored']);
  });
});
