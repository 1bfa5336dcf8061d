// @requires git-history
// @no-rerun
// @covers api/runtime/presence api/sync/directory broker/runtime/journal/held-commits
/** A cluster in large-cluster mode in which gateways and stores of two versions serve each other. */
import assert from 'node:assert/strict';
import { after, describe, it } from 'mocha';
import { createUsers } from '../harness/users/accounts.ts';
import { getRelease } from '../../tools/releases.ts';
import { checkPresenceAndLists, PROBE_USERS } from './presence-probe.ts';
import { RollingCluster } from './rolling-cluster.ts';
import { HOLD, startVersion } from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease } from './versions.ts';

describe('presence and lists beside nodes of 0.4.0', () => {
  const cluster = new RollingCluster();
  after(() => cluster.remove());

  it('work through the gateways of both versions', async function () {
    this.timeout(1_200_000);
    const released = await extractRelease(getRelease('0.4.0').commit);
    await cluster.start(released, {
      PARLEY_SCOPED_ROUTES_NODES_MIN: '2',
      PARLEY_ELECTION_TIMEOUT_MS: '1000',
    });
    const [upgraded = assert.fail(), old = assert.fail()] = cluster.nodes;
    await cluster.restart(upgraded, () => startVersion(upgraded, CURRENT_VERSION, HOLD));
    await checkPresenceAndLists(upgraded, old, await createUsers(old.url, 'user', PROBE_USERS));
    for (const { log } of cluster.nodes) assert.doesNotMatch(log, /record of an? (unknown )?kind/);
  });
});
