import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { SkipInfo } from '../services/import-export/contract.ts';
import { ImportReport } from '../services/import-export/import/import-report.ts';
import { buildSummary, printSummary } from './import-summary.ts';

function printDryRun(info: SkipInfo): string {
  const report = new ImportReport();
  report.note('members', 'plans', info);
  const streams = [process.stdout, process.stderr];
  let text = '';
  for (const stream of streams) Reflect.set(stream, 'write', (line: string) => (text += line));
  try {
    printSummary(buildSummary('slack', report, 0), { dryRun: true });
  } finally {
    for (const stream of streams) Reflect.deleteProperty(stream, 'write');
  }
  return text;
}

describe('the summary of a dry run', () => {
  it('distinguishes an import that would stop from one that would skip items', () => {
    assert.match(printDryRun({ reason: 'unclear-access' }), /would stop.*import-again\.md\.\n$/);
    assert.match(printDryRun({}), /would be incomplete.*import\.md\.\n$/);
  });
});
