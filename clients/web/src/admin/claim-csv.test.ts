import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { formatClaimCsv } from './claim-csv.ts';

describe('the CSV file of invitations', () => {
  it('keeps formulas, quotes and commas as text', () => {
    const link = { username: '-ana', displayName: ' =1+1,"x"', email: '+a@b.example', code: 'c' };
    assert.equal(
      formatClaimCsv([link], 'https://chat.example').split('\r\n')[1],
      `"'-ana","' =1+1,""x""","https://chat.example/?invite=c&username=-ana","'+a@b.example"`,
    );
  });
});
