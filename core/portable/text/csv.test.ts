import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { formatCsvLine } from './csv.ts';

describe('CSV for spreadsheets', () => {
  it('never lets user content run as a formula or split into two cells', () => {
    const formulas = ['=1+1', '+1', '-1', '@SUM(A1)', '\t=1', ' =1'];
    assert.equal(formatCsvLine(formulas), `${formulas.map((each) => `"'${each}"`).join(',')}\r\n`);
    assert.equal(
      formatCsvLine(['a,b', 'he said "no"', 'two\nlines', 'a=1']),
      '"a,b","he said ""no""","two\nlines","a=1"\r\n',
    );
  });
});
