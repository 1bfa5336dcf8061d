// @gate
// @no-rerun
/**
 * Other programs depend on public names once they have been released, so those names must never be removed. Adding new
 * names does not make this test fail.
 */
import assert from 'node:assert/strict';
import { before, describe, it } from 'mocha';
import { KINDS, collectNames, readSnapshot } from './snapshot.ts';

const ADVICE = `Programs written for a released version use these names. Restore each one, or keep it
as a deprecated alias of its replacement. If a name still works but is now declared in another way,
update its collector in tests/compat/public-names. Delete a line from snapshot.txt only if no
release contained that name.`;

describe('public names', () => {
  let current: ReadonlySet<string>;

  before(async function collect() {
    this.timeout(120_000);
    current = await collectNames();
  });

  for (const kind of KINDS)
    it(`every ${kind} in the snapshot still exists`, () => {
      const recorded = readSnapshot().filter((line) => line.startsWith(`${kind} `));
      assert.ok(recorded.length > 0, `The snapshot has no ${kind}. Run: npm run public-names`);
      const missing = recorded.filter((line) => !current.has(line));
      if (missing.length > 0)
        assert.fail(`Public names have disappeared:\n  ${missing.join('\n  ')}\n${ADVICE}`);
    });
});
