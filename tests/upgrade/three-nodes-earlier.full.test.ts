// @requires git-history
// @no-rerun
// @covers cluster/membership/upgrade platform/database/migrations tools/releases
// @covers broker/conversation core/command storage-engine/ cluster/links proto/
/** Upgrades three nodes from each earlier release that supports a rolling upgrade. */
import { describe } from 'mocha';
import { EARLIER_RELEASES } from '../../tools/releases.ts';
import { testThreeNodeUpgrade } from './three-nodes.ts';
import { canHoldUpgrade } from './upgrade-steps.ts';

for (const release of EARLIER_RELEASES.filter(canHoldUpgrade))
  describe(`an upgrade of three nodes from ${release.name}`, () => testThreeNodeUpgrade(release));
