/** Runs in a browser page, and exposes the SDK's cipher suite to curve-keys.full.test.ts. */
import { toAccount } from '../../clients/sdk/src/e2ee/device-keys.ts';
import { createSuite } from '../../clients/sdk/src/e2ee/suite.ts';
import { fromBase64, toBase64 } from '../../clients/sdk/src/media/bytes.ts';

const TEXT = new Uint8Array([1, 2, 3]);

const CALLS = {
  async generate(curve: string, count: string) {
    const { signature, hpke } = await createSuite();
    for (let i = 0; i < Number(count); i++)
      await (curve === 'Ed25519' ? signature.keygen() : hpke.generateKeyPair());
    return 'done';
  },
  async sign(privateKey: string, publicKey: string) {
    const { signature } = await createSuite();
    const account = toAccount('', { privateKey, publicKey, vaultKeys: [] });
    const signed = await signature.sign(account.privateKey, TEXT);
    return (await signature.verify(account.publicKey, TEXT, signed)) ? toBase64(signed) : 'invalid';
  },
  async derive(seed: string) {
    const { hpke } = await createSuite();
    const { publicKey } = await hpke.deriveKeyPair(fromBase64(seed));
    return toBase64(await hpke.exportPublicKey(publicKey));
  },
  async open(privateKey: string, enc: string, ciphertext: string) {
    const { hpke } = await createSuite();
    const key = await hpke.importPrivateKey(fromBase64(privateKey));
    return toBase64(await hpke.open(key, fromBase64(enc), fromBase64(ciphertext), TEXT));
  },
};

const [name, ...args] = JSON.parse(decodeURIComponent(location.search.slice(1))) as [
  keyof typeof CALLS,
  string,
  string,
  string,
];
document.title = await CALLS[name](...args).catch(String);
