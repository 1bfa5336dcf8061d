import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { CODE_TTL_MS, ActiveCode } from './active-code.ts';

const PLACE = { node: 4, address: '10.0.0.4:8082' };
const SEALED = Uint8Array.of(1, 2, 3);

describe('an open join code', () => {
  let nowMs = 0;
  function opened(): ActiveCode {
    nowMs = 1000;
    const code = new ActiveCode(() => nowMs);
    assert.equal(code.issue(PLACE, 'proof', SEALED), 1000 + CODE_TTL_MS);
    return code;
  }

  it('can be used only once', () => {
    const code = opened();
    code.issue({ node: 5, address: '10.0.0.5:8082' }, 'for another node', SEALED);
    assert.deepEqual(code.redeem('proof'), { ...PLACE, sealed: SEALED });
    assert.throws(() => code.redeem('proof'), /has already been used/);
  });

  it('expires after ten minutes', () => {
    const code = opened();
    nowMs += CODE_TTL_MS - 1;
    assert.throws(() => code.redeem('other'), /does not recognize the code/);
    nowMs++;
    assert.throws(() => code.redeem('proof'), /has expired/);
  });

  it('invalidates the previous code', () => {
    const code = opened();
    code.issue(PLACE, 'newer', SEALED);
    assert.throws(() => code.redeem('proof'), /does not recognize the code/);
    assert.deepEqual(code.redeem('newer').sealed, SEALED);
  });

  it('still works after many invalid proofs', () => {
    const code = opened();
    for (let i = 0; i < 100; i++)
      assert.throws(() => code.redeem(`guess ${i}`), /does not recognize the code/);
    assert.deepEqual(code.redeem('proof').sealed, SEALED);
  });
});
