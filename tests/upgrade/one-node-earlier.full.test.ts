// @requires git-history
// @no-rerun
// @covers cluster/membership/upgrade platform/database/migrations tools/releases
// @covers broker/conversation core/command storage-engine/ cluster/links proto/
/** Upgrades one node from each release before the latest. */
import { fileURLToPath } from 'node:url';
import { describe, it } from 'mocha';
import { EARLIER_RELEASES, type Release } from '../../tools/releases.ts';
import { unpack } from '../compat/unpack.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { testOneNodeUpgrade } from './one-node.ts';
import { HOLD, assertStartFails, buildSettings, canHoldUpgrade } from './upgrade-steps.ts';
import { CURRENT_VERSION } from './versions.ts';

for (const release of EARLIER_RELEASES)
  describe(`an upgrade of one node from ${release.name}`, () => {
    if (canHoldUpgrade(release)) testOneNodeUpgrade(release);
    else testRejectedHold(release);
  });

function testRejectedHold({ commit }: Release): void {
  it('cannot be held, and the attempt leaves the store unchanged', async () => {
    const archive = fileURLToPath(new URL(`../compat/${commit}/stopped.tar.br`, import.meta.url));
    const server = new ServerUnderTest({ env: buildSettings() });
    try {
      await unpack(archive, server.root);
      await assertStartFails(
        server,
        CURRENT_VERSION,
        /cannot be held.*copy the data directory/,
        HOLD,
      );
    } finally {
      await server.remove();
    }
  });
}
