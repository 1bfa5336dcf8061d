import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { diagnoseNotRunning } from './findings.ts';
import { formatRestoreReport } from './restore-report.ts';

describe('recovery advice', () => {
  it('points to the old data directory for lost files that it may still contain', () => {
    const restored = {
      ...{ hadAccounts: false, isWhole: false, repairedParts: 0, untilMs: 1, accountsTimeMs: 1 },
      notices: { lostFiles: { count: 1, ids: ['med_1'] } },
      lostFileNames: [],
    };
    const local = formatRestoreReport(restored, { hasLocalFiles: true }).join('\n');
    assert.match(local, /old data directory/);
    assert.doesNotMatch(local, /Neither the file store/);
    const external = formatRestoreReport(restored, { hasLocalFiles: false }).join('\n');
    assert.match(external, /Neither the file store/);
  });

  it('suggests a restore if the data directory is missing', () => {
    const advise = (reason: string): string => diagnoseNotRunning({ notReady: [reason] }).advice;
    assert.match(advise('this data directory does not exist; specify another'), /parley restore/);
    assert.match(advise('no server is running on this data directory'), /^start it/);
  });
});
