import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { findUniqueMatch } from './unique-match.ts';

describe('Enter in the user picker', () => {
  const jon = { userId: 'usr_1', username: 'jon', displayName: 'Jon' };
  const jona = { userId: 'usr_2', username: 'jona', displayName: 'Jona' };

  it('selects the only match or an exact username match', () => {
    assert.equal(findUniqueMatch([jona], 'jo'), jona);
    assert.equal(findUniqueMatch([jona, jon], ' @Jon'), jon);
  });

  it('selects no one if there are several matches or none', () => {
    assert.equal(findUniqueMatch([jon, jona], 'jo'), undefined);
    assert.equal(findUniqueMatch([], 'jo'), undefined);
  });
});
