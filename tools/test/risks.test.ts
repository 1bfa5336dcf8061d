import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'mocha';
import { ROOT } from './command.ts';
import { protectsRisk } from './risks.ts';
import { findTestFiles } from './test-files.ts';

const EXCEPTIONS = 'tools/test/nightly-risks.json';
/** These files are the main test of their rule, so no exception applies. */
const ESSENTIAL = [
  'lifecycle/erasure',
  'lifecycle/lifecycle',
  'revocation/one-node',
  'system/accounts/access-matrix',
  'system/applications/disabled-features',
  'system/applications/isolation',
  'system/applications/policy',
  'system/accounts/claims',
  'system/crashes/kill',
  'system/power/cut',
  'system/privacy/privacy',
  'system/admin/public-server',
  'system/released/released',
  'system/messaging/send-paths',
  'system/accounts/signup-checks',
  'system/admin/spam-protection',
  'upgrade/one-node',
].map((name) => `tests/${name}.full.test.ts`);

describe('the tests of access, data loss and released programs', () => {
  const files = findTestFiles(ROOT).filter(({ kind }) => kind === 'full');
  const nightly = files
    .filter((file) => protectsRisk(file) && !file.isGate)
    .map(({ path }) => path);
  const byReason = JSON.parse(readFileSync(ROOT + EXCEPTIONS, 'utf8')) as Record<string, string[]>;
  const excepted = Object.values(byReason).flat();

  it('run in the gate, or are listed with a reason', () => {
    const missing = nightly.filter((path) => !excepted.includes(path)).join(', ');
    assert.equal(missing, '', `Add "// @gate" to ${missing}, or give a reason in ${EXCEPTIONS}.`);
  });

  it('have no outdated exceptions', () => {
    const outdated = excepted.filter((path) => !nightly.includes(path)).join(', ');
    assert.equal(outdated, '', `Remove ${outdated} from ${EXCEPTIONS}.`);
  });

  it('always include the essential files', () => {
    assert.deepEqual(
      ESSENTIAL.filter((path) => !files.some((file) => file.path === path && file.isGate)),
      [],
    );
  });
});
