import assert from 'node:assert/strict';
import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { CompactSign, UnsecuredJWT, type CompactJWSHeaderParameters } from 'jose';
import { describe, it } from 'mocha';
import { parseJwtKey } from '../../../../platform/config/jwt/jwt-key.ts';
import { VARIABLE_NAMES } from '../../../../platform/config/jwt/jwt-setting-names.ts';
import { AppJwtVerifier, type AppJwtSettings } from './jwt-verifier.ts';

const NOW = 1_800_000_000;
const CLAIMS = { iss: 'shop', aud: 'chat', sub: '42', iat: NOW, exp: NOW + 60 };
const EC = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const toPem = (key: KeyObject): string => String(key.export({ type: 'spki', format: 'pem' }));

function createVerifier(
  source: Partial<AppJwtSettings>,
  monotonicMs = (): number => 0,
): AppJwtVerifier {
  const settings = { issuer: 'shop', audience: 'chat', jwksUrl: '', key: '', secret: '' };
  const clock = { nowMs: () => NOW * 1000, monotonicMs };
  return new AppJwtVerifier(
    {
      claims: '',
      allowAnonymous: true,
      existingUsersOnly: false,
      names: VARIABLE_NAMES,
      ...settings,
      ...source,
    },
    clock,
  );
}

function sign(
  claims: object,
  header: CompactJWSHeaderParameters = { alg: 'ES256' },
  key: KeyObject | Uint8Array = EC.privateKey,
): Promise<string> {
  const payload = Buffer.from(JSON.stringify({ ...CLAIMS, ...claims }));
  return new CompactSign(payload).setProtectedHeader(header).sign(key);
}

describe('application JWTs', () => {
  const verifier = createVerifier({ key: toPem(EC.publicKey) });

  it('accepts public keys in the forms that people paste', async () => {
    const pairs = {
      ES256: EC,
      RS256: generateKeyPairSync('rsa', { modulusLength: 2048 }),
      EdDSA: generateKeyPairSync('ed25519'),
    };
    for (const [alg, { publicKey, privateKey }] of Object.entries(pairs)) {
      const pem = toPem(publicKey);
      const token = await sign({ aud: ['other', 'chat'], iat: NOW + 20 }, { alg }, privateKey);
      const forms = [
        ...['\n', '\r\n', '\\n', ' ', ''].map((lineEnd) => pem.replaceAll('\n', lineEnd)),
        `"${pem}"`,
        pem.replaceAll(/-----.*|\n/g, ''),
        JSON.stringify(publicKey.export({ format: 'jwk' }), null, 2),
        ...(alg === 'RS256' ? [String(publicKey.export({ type: 'pkcs1', format: 'pem' }))] : []),
      ];
      for (const key of forms)
        assert.equal((await createVerifier({ key }).verify(token)).externalId, '42', key);
    }
  });

  it('explains why a key is unusable, wherever it is cut off', () => {
    const explain = (text: string): string => JSON.stringify(parseJwtKey(text, VARIABLE_NAMES));
    assert.match(
      explain(String(EC.privateKey.export({ type: 'pkcs8', format: 'pem' }))),
      /private/,
    );
    assert.match(explain(JSON.stringify(EC.privateKey.export({ format: 'jwk' }))), /private/);
    assert.match(
      explain(toPem(generateKeyPairSync('rsa', { modulusLength: 1024 }).publicKey)),
      /2048/,
    );
    assert.match(explain('keys/app.pem'), /KEY_FILE/);
    const pem = toPem(EC.publicKey);
    for (let length = 0; length < pem.indexOf('='); length++)
      assert.match(explain(pem.slice(0, length)), /not a PEM/);
  });

  const invalidClaims: readonly (readonly [object, RegExp])[] = [
    [{ iss: 'other' }, /issuer \(iss\) must be "shop"/],
    [{ aud: 'other' }, /audience \(aud\) must be "chat"/],
    [{ aud: undefined }, /\(aud\) is missing.*ID token/],
    [{ aud: undefined, azp: 'web' }, /\(aud\) is missing.*Clerk/],
    [{ exp: undefined }, /exp claim is missing/],
    [{ iat: undefined }, /iat claim is missing/],
    [{ sub: undefined }, /sub claim is missing/],
    [{ exp: NOW - 31 }, /has expired/],
    [{ exp: 'tomorrow' }, /exp claim must be a number/],
    [{ iat: NOW - 8 * 86_400 }, /7 days old/],
    [{ iat: NOW + 31 }, /iat claim is in the future/],
    [{ nbf: NOW + 31 }, /nbf claim is in the future/],
    [{ exp: NOW * 1000 }, /exp .* milliseconds/],
    [{ iat: NOW * 1000 }, /iat .* milliseconds/],
    [{ nbf: NOW * 1000 }, /nbf .* milliseconds/],
    [{ sub: 42 }, /sub claim must be a string/],
    [{ sub: '' }, /sub claim must have 1 to 255/],
    [{ sub: '\ud800' }, /lone surrogate/],
    [{ sub: 'parley:usr_01maxer4wtfyav58t7cw11mnnm' }, /reserved/],
  ];
  for (const [claims, cause] of invalidClaims)
    it(`names the cause: ${cause.source}`, async () => {
      await assert.rejects(verifier.verify(await sign(claims)), cause);
    });

  it('accepts a required azp in place of an audience, but no token for another service', async () => {
    const clerk = createVerifier({ key: toPem(EC.publicKey), audience: '', claims: 'azp=web' });
    assert.equal((await clerk.verify(await sign({ aud: undefined, azp: 'web' }))).externalId, '42');
    await assert.rejects(clerk.verify(await sign({ aud: undefined })), /azp claim must be "web"/);
    await assert.rejects(clerk.verify(await sign({ azp: 'web' })), /another service/);
  });

  it('rejects anonymous and machine tokens unless they are allowed', async () => {
    const strict = createVerifier({ key: toPem(EC.publicKey), allowAnonymous: false });
    await strict.verify(await sign({ is_anonymous: false }));
    for (const claims of [
      { is_anonymous: true },
      { firebase: { sign_in_provider: 'anonymous' } },
      { sub: 'abc@clients' },
    ]) {
      await verifier.verify(await sign(claims));
      await assert.rejects(strict.verify(await sign(claims)), /anonymous visitor or a machine/);
    }
  });

  it('rejects unsigned tokens, key confusion, other keys and other formats', async () => {
    const confused = await sign({}, { alg: 'HS256' }, Buffer.from(toPem(EC.publicKey)));
    for (const token of [new UnsecuredJWT(CLAIMS).encode(), confused])
      await assert.rejects(verifier.verify(token), /algorithm .* use ES256/);
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    await assert.rejects(
      verifier.verify(await sign({}, undefined, privateKey)),
      /signature is invalid/,
    );
    for (const token of ['', 'a.b.c']) await assert.rejects(verifier.verify(token), /format/);
    await assert.rejects(verifier.verify('a..c.d.e'), /JWE.*Auth0/);
  });

  it('accepts each audience of a list', async () => {
    const listed = createVerifier({ key: toPem(EC.publicKey), audience: 'web, ios,' });
    for (const aud of ['web', 'ios']) await listed.verify(await sign({ aud }));
    for (const aud of ['chat', ''])
      await assert.rejects(listed.verify(await sign({ aud })), /must be "web" or "ios" /);
  });

  it('follows a JWKS through a wrong format, an outage and key rotation', async () => {
    const toJwks = (kid: string): object => ({
      keys: [{ ...EC.publicKey.export({ format: 'jwk' }), kid }],
    });
    let body: object | undefined = { one: '-----BEGIN CERTIFICATE-----' };
    let [elapsedMs, requests] = [0, 0];
    const server = createServer((_, response) => {
      requests++;
      response.writeHead(body ? 200 : 503, { connection: 'close' }).end(JSON.stringify(body));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const jwksUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    const remote = createVerifier({ jwksUrl }, () => elapsedMs);
    const verifyAt = async (minute: number, kid: string): Promise<unknown> => {
      elapsedMs = minute * 60_000;
      return remote.verify(await sign({}, { alg: 'ES256', kid }));
    };
    const unavailable = { reason: 'BACKEND_UNAVAILABLE', message: /cannot load.*JWKS_URL/ };
    try {
      await assert.rejects(verifyAt(0, 'one'), /does not return a JWKS.*Firebase/);
      body = toJwks('one');
      await assert.rejects(verifyAt(1, 'two'), /kid/);
      body = undefined;
      for (const minute of [10, 60, 60]) await verifyAt(minute, 'one');
      await assert.rejects(verifyAt(60, 'two'), unavailable);
      assert.equal(requests, 3);
      await assert.rejects(verifyAt(61, 'one'), unavailable);
      body = toJwks('two');
      await verifyAt(62, 'two');
      body = toJwks('three');
      await verifyAt(63, 'three');
      body = toJwks('four');
      await assert.rejects(verifyAt(73, 'three'), /kid/);
    } finally {
      server.close();
    }
  });
});
