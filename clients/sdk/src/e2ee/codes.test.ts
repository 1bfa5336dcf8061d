/** Tests the codes and numbers that users compare and type. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { toBase64 } from '../media/bytes.ts';
import {
  createLinkCode,
  createRecoveryCode,
  parseCode,
  deriveRecoveryKey,
  computeSafetyDigits,
} from './codes.ts';

const createKey = (byte: number): Uint8Array<ArrayBuffer> => new Uint8Array(32).fill(byte);

describe('codes', () => {
  it('computes the same safety number for both users, as specified in the design', () => {
    const ana = { userId: 'usr_ana', accountKey: createKey(1) };
    const bob = { userId: 'usr_bob', accountKey: createKey(2) };
    const digits = '031539940337158469446271142572057142246560523355362742050612';
    assert.equal(computeSafetyDigits(ana, bob), digits);
    assert.equal(computeSafetyDigits(bob, ana), digits);
  });

  it('uses 16 characters for a device code and 24 for a recovery code, and accepts any way of typing it', () => {
    assert.match(createLinkCode(), /^([0-9A-HJKMNP-TV-Z]{4}-){3}[0-9A-HJKMNP-TV-Z]{4}$/);
    assert.match(createRecoveryCode(), /^([0-9A-HJKMNP-TV-Z]{4}-){5}[0-9A-HJKMNP-TV-Z]{4}$/);
    const code = '0123-4567-89AB-CDEF-GHJK-MNPQ';
    const kept = 'xpuWZuku1rIdIm1kt+RiZElrHoFZxV+BddSvF9TEMZs=';
    for (const typed of [
      code,
      'o l23 4567 89ab cdef ghjk mnpq',
      '\u202a٠١٢٣–४५६७ー８９ａｂ\u200bＣＤＥＦ−GHJK\u3000MNPQ',
    ])
      assert.equal(toBase64(deriveRecoveryKey(typed, 'usr_ana')), kept);
    assert.throws(() => parseCode('12$4'), { reason: 'BAD_FIELD' });
  });

  it('rejects a missing code with an error that names it', () => {
    const missing = { reason: 'BAD_FIELD', message: /the code is missing/ };
    for (const none of [undefined, null, ' '])
      assert.throws(() => deriveRecoveryKey(none as string, 'usr_ana'), missing);
  });
});
