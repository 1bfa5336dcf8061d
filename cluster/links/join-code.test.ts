import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { formatCode, parseCode, deriveProof, deriveCipher } from './join-code.ts';

const CODE = {
  secret: new Uint8Array(16).fill(7),
  authority: new Uint8Array(16).fill(9),
  address: '10.0.0.1:8082',
};
const GOLDEN = 'AQcHBwcHBwcHBwcHBwcHBwcJCQkJCQkJCQkJCQkJCQkJMTAuMC4wLjE6ODA4Mg';

describe('a join code', () => {
  it('matches the golden text, which encodes the address, the trusted authority and the secret', () => {
    const text = formatCode(CODE);
    assert.equal(text.slice(0, GOLDEN.length - 1), GOLDEN.slice(0, -1));
    const { secret, authority, address } = parseCode(text);
    assert.deepEqual([...secret, ...authority], [...CODE.secret, ...CODE.authority]);
    assert.equal(address, CODE.address);
    assert.equal(
      parseCode(` ${text.slice(0, 20)}\u200b\n${text.slice(20)} `).address,
      CODE.address,
    );
  });

  it('is rejected as invalid if it is mistyped anywhere or truncated', () => {
    const text = formatCode(CODE);
    for (let at = 0; at < text.length; at++) {
      const other = text[at] === 'x' ? 'y' : 'x';
      const mistyped = text.slice(0, at) + other + text.slice(at + 1);
      assert.throws(() => parseCode(mistyped), /mistyped or incomplete/, `letter ${at}`);
      assert.throws(() => parseCode(text.slice(0, at)), /mistyped or incomplete/);
    }
  });

  it('decrypts its payload only with its own secret, which the proof does not reveal', () => {
    const sealed = deriveCipher(CODE.secret).wrap(Buffer.from('the key file'));
    assert.equal(Buffer.from(deriveCipher(CODE.secret).unwrap(sealed)).toString(), 'the key file');
    assert.throws(
      () => deriveCipher(Buffer.from(deriveProof(CODE.secret), 'base64url')).unwrap(sealed),
      { reason: 'CORRUPT_ENTRY' },
    );
  });
});
