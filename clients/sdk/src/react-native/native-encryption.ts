/** Runs the MLS code on the app's native WebCrypto. */
import { endToEnd, type EndToEndOptions } from '../e2ee/end-to-end.ts';
import { createSuite } from '../e2ee/suite.ts';
import { ClientError } from '../protocol/errors.ts';
import {
  expectBytes,
  expectRejection,
  FILE_TESTS,
  fromHex,
  type KnownAnswerTests,
  runKnownAnswerTests,
} from './known-answers.ts';
import type { NativeEncryption } from './session.ts';

/** RFC 8032, section 7.1, test 2. The private key has a PKCS #8 header. */
const ED25519 = {
  privateKey:
    '302e020100300506032b6570042204204ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb',
  publicKey: '3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c',
  message: '72',
  signature:
    '92a009a9f0d4cab8720e820b5f642540a2b27b5416503f8fb3762223ebdb69da085ac1e43e15996e458f3613d0f11d8c387b2eaeb4302aeeb00d291612bb0c00',
};

/** RFC 9180, appendix A.1.1, which covers X25519, HKDF-SHA256 and AES-128-GCM. */
const HPKE = {
  ikm: '6db9df30aa07dd42ee5e8181afdb977e538f5e1fec8a06223f33f7013e525037',
  privateKey: '4612c550263fc8ad58375df3f557aac531d26850903e55a9f23f21d8534e8ac8',
  publicKey: '3948cfe0ad1ddb695d780e59077195da6c56506b027329794ab02bca80815c4d',
  enc: '37fda3567bdbd628e88668c3c8d7e97d1d1253b6d4ea6d44c150f741f1bf4431',
  info: '4f6465206f6e2061204772656369616e2055726e',
  aad: '436f756e742d30',
  plaintext: '4265617574792069732074727574682c20747275746820626561757479',
  ciphertext:
    'f938558b5d72f1a23810b4be2ab4f84331acc02fc97babc53a52ae8218a355a96d8770ac83d07bea87e13c512a',
};

/** These call the cipher suite, so that they use the same key formats as the MLS code. */
const MLS_TESTS: KnownAnswerTests = {
  async Ed25519() {
    const { signature: ed25519 } = await createSuite();
    const message = fromHex(ED25519.message);
    expectBytes(await ed25519.sign(fromHex(ED25519.privateKey), message), ED25519.signature);
    const verify = (signature: Uint8Array): Promise<boolean> =>
      ed25519.verify(fromHex(ED25519.publicKey), message, signature);
    await expectRejection(ED25519.signature, verify);
    const { publicKey, signKey } = await ed25519.keygen();
    const isValid =
      (await verify(fromHex(ED25519.signature))) &&
      (await ed25519.verify(publicKey, message, await ed25519.sign(signKey, message)));
    if (!isValid) throw new Error('it rejected a valid signature');
  },
  async X25519() {
    const { hpke } = await createSuite();
    const info = fromHex(HPKE.info);
    const derived = await hpke.deriveKeyPair(fromHex(HPKE.ikm));
    expectBytes(await hpke.exportPublicKey(derived.publicKey), HPKE.publicKey);
    const key = await hpke.importPrivateKey(fromHex(HPKE.privateKey));
    const [enc, ciphertext] = [fromHex(HPKE.enc), fromHex(HPKE.ciphertext)];
    expectBytes(await hpke.open(key, enc, ciphertext, info, fromHex(HPKE.aad)), HPKE.plaintext);
    const pair = await hpke.generateKeyPair();
    const publicKey = await hpke.importPublicKey(await hpke.exportPublicKey(pair.publicKey));
    const privateKey = await hpke.importPrivateKey(await hpke.exportPrivateKey(pair.privateKey));
    const sealed = await hpke.seal(publicKey, fromHex(HPKE.plaintext), info);
    expectBytes(await hpke.open(privateKey, sealed.enc, sealed.ct, info), HPKE.plaintext);
  },
};

/**
 * Returns the value for an account's `e2ee` option. Pass `subtle` from `react-native-quick-crypto`, which becomes the
 * global `crypto.subtle`. `replaceUnusedKeys` defaults to true, as in the web client.
 */
export function nativeEncryption(
  subtle: { readonly importKey: unknown },
  options: EndToEndOptions = {},
): NativeEncryption {
  if (typeof (subtle as typeof subtle | undefined)?.importKey !== 'function')
    throw new ClientError(
      'FEATURE_DISABLED',
      'WebCrypto is missing: pass `import { subtle } from "react-native-quick-crypto"` to nativeEncryption',
    );
  return {
    install() {
      if ((crypto.subtle as unknown) !== subtle)
        Object.defineProperty(crypto, 'subtle', { value: subtle, configurable: true });
    },
    check: () => runKnownAnswerTests({ ...FILE_TESTS, ...MLS_TESTS }, 'the WebCrypto package'),
    create: () => endToEnd({ replaceUnusedKeys: true, ...options }),
  };
}
