import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { describe, it } from 'mocha';
import { ShortHmac } from './short-hmac.ts';

describe('the token HMAC', () => {
  it('equals HMAC-SHA256 for texts of any length and script', () => {
    const key = Uint8Array.from({ length: 32 }, (_, i) => 7 * i);
    const hmac = new ShortHmac(key);
    for (const unit of ['a', 'ü', '語', '🎉', '\ud83c'])
      for (let length = 70; length >= 0; length--) {
        const text = unit.repeat(length);
        assert.equal(
          hmac.computeInt32(text),
          createHmac('sha256', key).update(text).digest().readInt32LE(0),
        );
      }
  });
});
