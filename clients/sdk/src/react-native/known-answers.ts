/** Checks the app's native cryptography against published test vectors, before it handles any user data. */
import { createCipher } from '../media/aes-gcm.ts';
import { hashBytes } from '../media/bytes.ts';
import { ClientError } from '../protocol/errors.ts';

/** Each test rejects if its algorithm is missing or wrong. */
export type KnownAnswerTests = Readonly<Record<string, () => Promise<void>>>;

/** The inputs of test cases 4 and 16 in McGrew and Viega, "The Galois/Counter Mode of Operation". */
const GCM = {
  key: 'feffe9928665731c6d6a8f9467308308',
  nonce: 'cafebabefacedbaddecaf888',
  aad: 'feedfacedeadbeeffeedfacedeadbeefabaddad2',
  plaintext:
    'd9313225f88406e5a55909c5aff5269a86a7a9531534f7da2e4c303d8a318a721c3c0c95956809532fcf0e2449a6b525b16aedf5aa0de657ba637b39',
};

export const FILE_TESTS: KnownAnswerTests = {
  async getRandomValues() {
    const draw = (): string => toHex(crypto.getRandomValues(new Uint8Array(16)));
    if (draw() === draw()) throw new Error('it repeats its output');
  },
  // FIPS 180-2, appendix B.1.
  'SHA-256': async () =>
    expectBytes(
      await hashBytes(fromHex('616263')),
      'ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad',
    ),
  'AES-128-GCM': () =>
    checkGcm(
      GCM.key,
      '42831ec2217774244b7221b784d0d49ce3aa212f2c02a4e035c17e2329aca12e21d514b25466931c7d8f6a5aac84aa051ba30b396a0aac973d58e0915bc94fbc3221a5db94fae95ae7121a47',
    ),
  'AES-256-GCM': () =>
    checkGcm(
      GCM.key + GCM.key,
      '522dc1f099567d07f47f37a32a84427d643a8cdcbfe5c0c97598a2bd2555d1aa8cb08e48590dbb3da7b08b1056828838c5f61e6393ba7a0abcc9f66276fc6ece0f4e1768cddf8853bb2d551b',
    ),
};

/** `source` names the package that supplies the algorithms. */
export async function runKnownAnswerTests(tests: KnownAnswerTests, source: string): Promise<void> {
  for (const [algorithm, test] of Object.entries(tests))
    await test().catch((cause: unknown) => {
      const detail = cause instanceof Error ? cause.message : String(cause);
      throw new ClientError(
        'FEATURE_DISABLED',
        `${algorithm} failed its self-test (${detail}): update ${source} and rebuild the app`,
        { metadata: { cause: 'crypto_self_test', algorithm }, cause },
      );
    });
}

/** Returns a view into a larger buffer, because native code that ignores a view's offset must fail the tests. */
export function fromHex(hex: string): Uint8Array<ArrayBuffer> {
  const pairs = `ff${hex}ff`.match(/../g) ?? [];
  return Uint8Array.from(pairs, (pair) => Number.parseInt(pair, 16)).subarray(1, -1);
}

export function expectBytes(actual: Uint8Array, hex: string): void {
  if (toHex(actual) !== hex) throw new Error('it returned a wrong result');
}

/** Calls `accepts` with one changed bit. A rejection counts as false. */
export async function expectRejection(
  hex: string,
  accepts: (changed: Uint8Array<ArrayBuffer>) => Promise<unknown>,
): Promise<void> {
  const changed = fromHex(hex);
  changed[0] = (changed[0] ?? 0) ^ 1;
  if (await accepts(changed).catch(() => false)) throw new Error('it accepted changed data');
}

async function checkGcm(key: string, ciphertext: string): Promise<void> {
  const cipher = await createCipher(fromHex(key));
  const [nonce, aad] = [fromHex(GCM.nonce), fromHex(GCM.aad)];
  expectBytes(await cipher.seal(fromHex(GCM.plaintext), nonce, aad), ciphertext);
  expectBytes(await cipher.open(fromHex(ciphertext), nonce, aad), GCM.plaintext);
  await expectRejection(ciphertext, (changed) => cipher.open(changed, nonce, aad));
}

function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
