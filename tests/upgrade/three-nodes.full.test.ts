// @requires git-history
// @no-rerun
// @covers cluster/membership/upgrade platform/database/migrations tools/releases
// @covers broker/conversation core/command storage-engine/ cluster/links proto/
/** Upgrades three nodes from the latest release. */
import { describe } from 'mocha';
import { LATEST_RELEASE } from '../../tools/releases.ts';
import { testThreeNodeUpgrade } from './three-nodes.ts';

describe(`an upgrade of three nodes from ${LATEST_RELEASE.name}`, () =>
  testThreeNodeUpgrade(LATEST_RELEASE));
