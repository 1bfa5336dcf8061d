import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, it } from 'mocha';
import { newRawId } from '../../core/ids.ts';
import { decodePageToken, encodePageToken } from '../../core/paging/page-token.ts';

const USER = newRawId(1);
const PLACE = newRawId(2);
const REFUSED = { reason: 'BAD_PAGE_TOKEN' };

describe('page token', () => {
  const token = encodePageToken(['members', USER, 7], PLACE);

  it('returns the position for the query that it was issued for', () => {
    assert.match(token, /^[\w-]+$/);
    assert.deepEqual(new Uint8Array(decodePageToken(token, ['members', USER, 7], 16)), PLACE);
  });

  it('is rejected for a different list, caller, arguments or kind of position', () => {
    const other = newRawId(3);
    for (const question of [['rows', USER, 7], ['members', other, 7], ['members', USER, 8], []])
      assert.throws(() => decodePageToken(token, question, 16), REFUSED);
    assert.throws(() => decodePageToken(token, ['members', USER, 7], 8), REFUSED);
  });

  it('is rejected when truncated, forged or random, without throwing any other error', () => {
    for (let end = 0; end < token.length; end++)
      assert.throws(() => decodePageToken(token.slice(0, end), ['members', USER, 7], 16), REFUSED);
    for (let i = 0; i < 2000; i++) {
      const text = randomBytes(i % 40).toString('base64url');
      assert.throws(() => decodePageToken(text, ['members', USER, 7], 16), REFUSED);
    }
  });
});
