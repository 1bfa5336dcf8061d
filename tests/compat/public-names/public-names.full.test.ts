// @gate
// @no-rerun
/** Programs that follow the user docs depend on the names in the snapshot. A new name does not make this test fail. */
import assert from 'node:assert/strict';
import { before, describe, it } from 'mocha';
import { KINDS, collectNames, readSnapshot } from './snapshot.ts';

const ADVICE = `The user docs show these names, so programs use them. Restore each one. If a name still
works but is now declared in another way, update its collector in tests/compat/public-names. To remove
a name on purpose, add an upgrade step to the changelog, and run: npm run public-names`;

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
