import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getInvitedGroupId } from '@parley/sdk/internal';
import { deriveFlag, HUES, PATTERNS } from './flag-pattern.ts';

/** Returns the last four base32 characters of an ID that ends in these two bytes. */
function encodeIdSuffix(second: number, last: number): string {
  const alphabet = '0123456789abcdefghjkmnpqrstvwxyz';
  const bits = (second << 8) | last;
  const tail = [15, 10, 5, 0].map((shift) => alphabet[(bits >>> shift) & 31]).join('');
  return `usr_${'0'.repeat(22)}${tail}`;
}

describe('signal flags', () => {
  it('take the pattern from the second-to-last byte and the hue from the last', () => {
    for (let byte = 0; byte < 256; byte++) {
      assert.equal(deriveFlag(encodeIdSuffix(byte, 5)).pattern, PATTERNS[byte % 12]);
      assert.equal(deriveFlag(encodeIdSuffix(7, byte)).hue, byte % HUES);
    }
  });

  it('are the same for an invitation and its group', () => {
    const id = '01kd4q8z7ve5wtn2yg6hcm3xbr';
    const code = `${id}888xc2gfjacv1`;
    assert.equal(getInvitedGroupId(code), `cnv_${id}`);
    assert.equal(
      getInvitedGroupId(` https://chat.example/join/${code.toUpperCase()}\n`),
      `cnv_${id}`,
    );
  });

  it('have twelve patterns', () => {
    assert.equal(new Set(PATTERNS).size, 12);
  });
});
