import assert from 'node:assert/strict';
import { createHash, generateKeyPairSync, sign } from 'node:crypto';
import { describe, it } from 'mocha';
import { verifyProof } from './message-proof.ts';

const hash = (text: string): Buffer => createHash('sha256').update(text).digest();

describe('a recipient’s proof of an encrypted message', () => {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const { x = '' } = publicKey.export({ format: 'jwk' });
  const keys = { accountKey: Buffer.from(x, 'base64url'), sinceTimeMs: 1_000 };
  const bound = 'parley 1|cnv_a|7|usr_b|00000000-0000-4000-8000-000000000000';
  const written = '{"message":{"text":{"body":"I will find you"}}}';
  const signed = Buffer.concat([Buffer.from('parley message 1|'), hash(bound), hash(written)]);
  const shown = { bound, content: Buffer.from(written), signature: sign(null, signed, privateKey) };

  it('proves that the sender sent exactly this text in exactly this place', () => {
    assert.equal(verifyProof(shown, keys, 2_000), 'holds');
    const content = Buffer.from(written.replace('find', 'miss'));
    assert.equal(verifyProof({ ...shown, content }, keys, 2_000), 'fails');
    assert.equal(
      verifyProof({ ...shown, bound: bound.replace('|7|', '|8|') }, keys, 2_000),
      'fails',
    );
    assert.equal(verifyProof({ ...shown, signature: Buffer.from('none') }, keys, 2_000), 'fails');
  });

  it('cannot be verified after the sender’s keys have changed', () => {
    const other = generateKeyPairSync('ed25519').publicKey.export({ format: 'jwk' }).x ?? '';
    const again = { accountKey: Buffer.from(other, 'base64url'), sinceTimeMs: 3_000 };
    assert.equal(verifyProof(shown, again, 2_000), 'unknown');
    assert.equal(verifyProof(shown, undefined, 2_000), 'unknown');
  });
});
