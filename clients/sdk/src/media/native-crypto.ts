/** Lets a platform without `crypto.subtle` supply native code, which then replaces the much slower JavaScript libraries. */

type Bytes = Uint8Array<ArrayBuffer>;

export interface Cipher {
  seal(open: Bytes, nonce: Bytes, bound: Bytes): Promise<Bytes>;
  open(sealed: Bytes, nonce: Bytes, bound: Bytes): Promise<Bytes>;
}

export const nativeCrypto: {
  createCipher?(key: Bytes): Promise<Cipher>;
  sha256?(bytes: Bytes): Promise<Bytes>;
} = {};
