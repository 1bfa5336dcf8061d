/**
 * The service's own keys: the Ed25519 key pairs that sign access tokens, and the refresh token key. They are stored in
 * the database, with the private parts wrapped by the key-encryption key, and are created if they do not exist.
 */
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import type { Clock } from '../../../core/clock.ts';
import { ParleyError, wrapError } from '../../../core/errors.ts';
import type { SigningKey } from './access-tokens.ts';
import type { PgKeys } from './adapters/pg-secrets.ts';
import type { VerificationKey } from './contract.ts';
import type { KeyWrap, StoredKey } from './ports.ts';

interface IdentityKeys {
  /** The newest key, used for signing. */
  readonly signing: SigningKey;
  readonly refresh: Uint8Array;
}

/** If two nodes create the first key concurrently, both use this ID. One insert succeeds, and both nodes then read that key. */
const FIRST_SIGNING_KEY = 'sign-1';
const REFRESH_KEY = 'refresh-1';

/** Reads the keys, creating the initial keys if the store is empty. */
export async function loadOrCreateKeys(
  store: PgKeys,
  wrap: KeyWrap,
  clock: Clock,
): Promise<IdentityKeys> {
  const stored = await store.listKeys();
  if (!stored.some((key) => key.kind === 'sign'))
    await store.insertKey(generateSigningKey(FIRST_SIGNING_KEY, wrap, clock.nowMs()));
  if (!stored.some((key) => key.kind === 'refresh'))
    await store.insertKey({
      keyId: REFRESH_KEY,
      kind: 'refresh',
      wrapped: wrap.wrap(randomBytes(32)),
      publicKey: '',
      createTimeMs: clock.nowMs(),
    });
  const keys = await store.listKeys();
  const newest = (kind: StoredKey['kind']): StoredKey => {
    const key = keys.findLast((each) => each.kind === kind);
    if (key !== undefined) return key;
    throw new ParleyError('BACKEND_UNAVAILABLE', `the ${kind} key is missing from the database`);
  };
  const signing = newest('sign');
  return {
    signing: { keyId: signing.keyId, privateKey: unwrapKey(wrap, signing) },
    refresh: unwrapKey(wrap, newest('refresh')),
  };
}

export async function loadVerificationKeys(store: PgKeys): Promise<readonly VerificationKey[]> {
  const keys = await store.listKeys();
  return keys
    .filter((key) => key.kind === 'sign')
    .map(({ keyId, publicKey }) => ({ keyId, publicKey }));
}

function generateSigningKey(keyId: string, wrap: KeyWrap, createTimeMs: number): StoredKey {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519');
  const { x } = publicKey.export({ format: 'jwk' });
  const secret = privateKey.export({ format: 'der', type: 'pkcs8' });
  return { keyId, kind: 'sign', wrapped: wrap.wrap(secret), publicKey: x ?? '', createTimeMs };
}

function unwrapKey(wrap: KeyWrap, key: StoredKey): Uint8Array {
  try {
    return wrap.unwrap(key.wrapped);
  } catch (cause) {
    throw wrapError(
      'BACKEND_UNAVAILABLE',
      `the key ${key.keyId} in the accounts database was encrypted with a different key file: put the correct file at PARLEY_KEY_FILE`,
      cause,
    );
  }
}
