import assert from 'node:assert/strict';
import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { decodeJwt, importJWK, jwtVerify, SignJWT } from 'jose';
import { describe, it } from 'mocha';
import { ParleyError, type Reason } from '../../../../core/errors.ts';
import { AccessTokenIssuer, type SigningKey } from './access-tokens.ts';
import { AccessTokenVerifier } from './access-token-verifier.ts';
import type { VerificationKeys } from '../contract.ts';
import { newDeviceId, newSessionId, newUserId } from '../new-ids.ts';

const NOW = 1_790_000_000_000;
const CALLER = {
  userId: newUserId(NOW),
  deviceId: newDeviceId(NOW),
  sessionId: newSessionId(NOW),
};

interface KeyPair {
  readonly signing: SigningKey;
  readonly keys: VerificationKeys;
}

function createKeyPair(keyId: string): KeyPair {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519');
  const der = privateKey.export({ format: 'der', type: 'pkcs8' });
  const { x = '' } = publicKey.export({ format: 'jwk' });
  return {
    signing: { keyId, privateKey: der },
    keys: { issuer: 'parley', audience: 'parley', keys: [{ keyId, publicKey: x }] },
  };
}

const PAIR = createKeyPair('k1');
const PRIVATE_KEY = Buffer.from(PAIR.signing.privateKey);
const ISSUER = new AccessTokenIssuer('parley', PAIR.signing);
const REQUEST = { ...CALLER, scope: 'chat', nowMs: NOW, ttlMs: 600_000 };

function assertRejected(run: () => unknown, reason: Reason): void {
  assert.throws(run, (thrown) => thrown instanceof ParleyError && thrown.reason === reason);
}

describe('a token that this node has just issued', () => {
  function createVerifier(token: string, keys = PAIR.keys): AccessTokenVerifier {
    const verifier = new AccessTokenVerifier({ keys });
    verifier.rememberIssued(token);
    return verifier;
  }

  it('skips the signature check, which any other token still gets', () => {
    const other = new AccessTokenIssuer('parley', createKeyPair('k1').signing);
    const token = other.issue(REQUEST);
    const verifier = createVerifier(token);
    assert.equal(verifier.verify(token, NOW).userId, CALLER.userId);
    assertRejected(() => verifier.verify(other.issue(REQUEST), NOW), 'TOKEN_INVALID');
  });

  it('still ends with its lifetime, its session and its key', () => {
    const token = ISSUER.issue(REQUEST);
    assertRejected(() => createVerifier(token).verify(token, NOW + 600_000), 'TOKEN_EXPIRED');
    const revoked = createVerifier(token);
    revoked.revoke(CALLER.sessionId, Infinity);
    revoked.rememberIssued(token);
    assertRejected(() => revoked.verify(token, NOW), 'SESSION_REVOKED');
    const rotated = createVerifier(token);
    rotated.setKeys(createKeyPair('k2').keys);
    rotated.rememberIssued(token);
    assertRejected(() => rotated.verify(token, NOW), 'TOKEN_INVALID');
    const keys = PAIR.keys.keys.map((key) => ({ ...key, replaceTimeMs: NOW - 1 }));
    const replaced = createVerifier(token, { ...PAIR.keys, keys });
    assert.equal(replaced.verify(token, NOW).keyReplaceTimeMs, NOW - 1);
    const foreign = createVerifier(token, { ...PAIR.keys, issuer: 'other' });
    assertRejected(() => foreign.verify(token, NOW), 'TOKEN_INVALID');
  });
});

describe('access tokens', () => {
  it('R092 are EdDSA JWTs of type at+jwt that any JWT library verifies', async () => {
    const [key] = PAIR.keys.keys;
    const jwk = await importJWK({ kty: 'OKP', crv: 'Ed25519', x: key?.publicKey ?? '' }, 'EdDSA');
    const { payload, protectedHeader } = await jwtVerify(ISSUER.issue(REQUEST), jwk, {
      issuer: 'parley',
      audience: 'parley',
      typ: 'at+jwt',
      currentDate: new Date(NOW),
    });
    assert.equal(protectedHeader.kid, 'k1');
    assert.equal(payload.sub, CALLER.userId);
    assert.equal(payload['did'], CALLER.deviceId);
    assert.equal(payload['sid'], CALLER.sessionId);
    assert.equal((payload.exp ?? 0) - (payload.iat ?? 0), 600);
    assert.ok((payload.jti ?? '').length >= 16);
  });

  it('identify the caller to the gateway until they expire', () => {
    const verifier = new AccessTokenVerifier({ keys: PAIR.keys });
    const token = ISSUER.issue(REQUEST);
    for (const nowMs of [NOW, NOW, NOW + 599_999]) {
      const claims = verifier.verify(token, nowMs);
      assert.deepEqual(
        [claims.userId, claims.deviceId, claims.sessionId, claims.scope, claims.expireTimeMs],
        [CALLER.userId, CALLER.deviceId, CALLER.sessionId, 'chat', NOW + 600_000],
      );
    }
    assertRejected(() => verifier.verify(token, NOW + 600_000), 'TOKEN_EXPIRED');
  });

  it('R097 are invalid if altered, foreign, unsigned or of another type', async () => {
    const verifier = new AccessTokenVerifier({ keys: PAIR.keys });
    const token = ISSUER.issue(REQUEST);
    const [head = '', body = '', signature = ''] = token.split('.');
    const part = (value: object): string =>
      Buffer.from(JSON.stringify(value)).toString('base64url');
    const claims = decodeJwt(token);
    const sign = (
      header: { typ?: string },
      issuer: string,
      sub: string = CALLER.userId,
    ): Promise<string> =>
      new SignJWT({ ...claims, iss: issuer, sub })
        .setProtectedHeader({ alg: 'EdDSA', kid: 'k1', ...header })
        .sign(createPrivateKey({ key: PRIVATE_KEY, format: 'der', type: 'pkcs8' }));
    const wrong = [
      `${head}.${part({ ...claims, sub: newUserId(1) })}.${signature}`,
      `${part({ alg: 'none', typ: 'at+jwt', kid: 'k1' })}.${body}.`,
      `${part({ alg: 'HS256', typ: 'at+jwt', kid: 'k1' })}.${body}.${signature}`,
      `${head}.${body}`,
      `${head}.${body}.`,
      '',
      'x'.repeat(5_000),
      '{}',
      await sign({ typ: 'JWT' }, 'parley'),
      await sign({}, 'parley'),
      await sign({ typ: 'at+jwt' }, 'elsewhere'),
      await sign({ typ: 'at+jwt' }, 'parley', CALLER.sessionId),
      new AccessTokenIssuer('parley', createKeyPair('k1').signing).issue(REQUEST),
    ];
    for (const text of wrong) assertRejected(() => verifier.verify(text, NOW), 'TOKEN_INVALID');
    assert.ok(verifier.verify(await sign({ typ: 'at+jwt' }, 'parley'), NOW).userId);
  });

  it('are rejected immediately after their session is revoked, even if they were just verified', () => {
    const verifier = new AccessTokenVerifier({ keys: PAIR.keys });
    const token = ISSUER.issue(REQUEST);
    verifier.verify(token, NOW);
    verifier.revoke(CALLER.sessionId, NOW + 600_000);
    assert.ok(verifier.isRevoked(CALLER.sessionId));
    assertRejected(() => verifier.verify(token, NOW), 'SESSION_REVOKED');
    verifier.prune(NOW + 599_999);
    assertRejected(() => verifier.verify(token, NOW), 'SESSION_REVOKED');
    verifier.prune(NOW + 600_000);
    assert.ok(!verifier.isRevoked(CALLER.sessionId));
    assertRejected(() => verifier.verify(token, NOW + 600_000), 'TOKEN_EXPIRED');
  });

  it('stay cached only while they are in use', () => {
    const verifier = new AccessTokenVerifier({ keys: PAIR.keys });
    const token = ISSUER.issue(REQUEST);
    const claims = verifier.verify(token, NOW);
    verifier.verify(token, NOW);
    verifier.prune(NOW);
    assert.equal(verifier.verify(token, NOW), claims);
    verifier.prune(NOW);
    verifier.prune(NOW);
    assert.notEqual(verifier.verify(token, NOW), claims);
  });

  it('signed with a newer key are valid once the keys are fetched again', () => {
    const next = createKeyPair('k2');
    const verifier = new AccessTokenVerifier({ keys: PAIR.keys });
    const token = new AccessTokenIssuer('parley', next.signing).issue(REQUEST);
    assertRejected(() => verifier.verify(token, NOW), 'TOKEN_INVALID');
    verifier.setKeys({ ...PAIR.keys, keys: [...PAIR.keys.keys, ...next.keys.keys] });
    assert.equal(verifier.verify(token, NOW).userId, CALLER.userId);
    assert.equal(verifier.verify(ISSUER.issue(REQUEST), NOW).userId, CALLER.userId);
  });

  it('that are cached follow a key rotation, and stay cached if the keys are unchanged', () => {
    const verifier = new AccessTokenVerifier({ keys: PAIR.keys });
    const token = ISSUER.issue(REQUEST);
    const cached = verifier.verify(token, NOW);
    verifier.setKeys(structuredClone(PAIR.keys));
    assert.equal(verifier.verify(token, NOW), cached);

    const next = createKeyPair('k2').keys;
    const replaced = PAIR.keys.keys.map((key) => ({ ...key, replaceTimeMs: NOW }));
    verifier.setKeys({ ...next, keys: [...replaced, ...next.keys] });
    assert.equal(verifier.verify(token, NOW).keyReplaceTimeMs, NOW);
    verifier.setKeys(next);
    assertRejected(() => verifier.verify(token, NOW), 'TOKEN_INVALID');
  });

  it('round a lifetime below one second up to a second, because token times are whole seconds', () => {
    const verifier = new AccessTokenVerifier({ keys: PAIR.keys });
    assert.ok(verifier.verify(ISSUER.issue({ ...REQUEST, ttlMs: 10 }), NOW + 999));
  });
});
