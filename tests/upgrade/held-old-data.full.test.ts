// @no-rerun
// @covers cluster/membership/upgrade server/node tools/releases
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'mocha';
import { FEATURE_LEVEL_MIN } from '../../broker/conversation/features.ts';
import { RELEASES } from '../../tools/releases.ts';
import { unpack } from '../compat/unpack.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { HOLD, assertStartFails, buildSettings } from './upgrade-steps.ts';
import { CURRENT_VERSION } from './versions.ts';

describe('an upgrade of data from before 0.7.0', () => {
  for (const { name, commit } of RELEASES.filter((one) => one.featureLevel < FEATURE_LEVEL_MIN))
    it(`cannot be held from ${name}, and the attempt leaves the data unchanged`, async () => {
      const server = new ServerUnderTest({ env: buildSettings() });
      const readClusterFile = (): string =>
        readFileSync(join(server.dataDir, 'cluster.json'), 'utf8');
      try {
        await unpack(join(import.meta.dirname, '../compat', commit, 'stopped.tar.br'), server.root);
        const before = readClusterFile();
        await assertStartFails(
          server,
          CURRENT_VERSION,
          /cannot be held.*copy the data directory/,
          HOLD,
        );
        assert.equal(readClusterFile(), before);
        assert.equal(server.readPostmasterPid(), undefined);
      } finally {
        await server.remove();
      }
    });
});
