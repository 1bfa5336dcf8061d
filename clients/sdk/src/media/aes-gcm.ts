/** AES-GCM for files, messages and data shared between devices. */
import { type Cipher, nativeCrypto } from './native-crypto.ts';

type Bytes = Uint8Array<ArrayBuffer>;

export type { Cipher };

/**
 * Uses the platform's implementation. It is not available on pages served without TLS, so those fall back to a much
 * slower library.
 */
export async function createCipher(raw: Bytes): Promise<Cipher> {
  const subtle = (crypto as Partial<Crypto>).subtle;
  if (subtle === undefined) {
    if (nativeCrypto.createCipher !== undefined) return nativeCrypto.createCipher(raw);
    const { gcm } = await import('@noble/ciphers/aes.js');
    return {
      seal: async (open, nonce, bound) => Uint8Array.from(gcm(raw, nonce, bound).encrypt(open)),
      open: async (sealed, nonce, bound) => Uint8Array.from(gcm(raw, nonce, bound).decrypt(sealed)),
    };
  }
  const key = await subtle.importKey('raw', raw, 'AES-GCM', false, ['encrypt', 'decrypt']);
  const options = (iv: Bytes, additionalData: Bytes): AesGcmParams => ({
    name: 'AES-GCM',
    iv,
    additionalData,
  });
  return {
    seal: async (open, nonce, bound) =>
      new Uint8Array(await subtle.encrypt(options(nonce, bound), key, open)),
    open: async (sealed, nonce, bound) =>
      new Uint8Array(await subtle.decrypt(options(nonce, bound), key, sealed)),
  };
}
