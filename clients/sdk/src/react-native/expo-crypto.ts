/** Encrypts and hashes files with `expo-crypto`, in an app that has no WebCrypto. */
import { nativeCrypto } from '../media/native-crypto.ts';
import type { NativeModules } from './native-modules.ts';

type Bytes = Uint8Array<ArrayBuffer>;

/** Holds its bytes in native memory, which the garbage collector does not count. */
interface SealedData {
  ciphertext(options: { includeTag: true }): Promise<Bytes>;
  release?(): void;
}

/** Versions of `expo-crypto` before 55 have no AES. */
interface AesModule {
  readonly AESEncryptionKey: { import(key: Bytes): Promise<object> };
  readonly AESSealedData: { fromParts(nonce: Bytes, sealed: Bytes, tagBytes: number): SealedData };
  aesEncryptAsync(
    plaintext: Bytes,
    key: object,
    options: { nonce: { bytes: Bytes }; additionalData: Bytes },
  ): Promise<SealedData>;
  aesDecryptAsync(
    data: SealedData,
    key: object,
    options: { additionalData: Bytes },
  ): Promise<Bytes>;
  digest(algorithm: 'SHA-256', bytes: Bytes): Promise<ArrayBuffer>;
}

const TAG_BYTES = 16;

export function installExpoCrypto(module: NativeModules['Crypto']): void {
  if (!('aesEncryptAsync' in module)) return;
  const expo = module as unknown as AesModule;
  nativeCrypto.sha256 = async (bytes) => new Uint8Array(await expo.digest('SHA-256', bytes));
  nativeCrypto.createCipher = async (raw) => {
    const key = await expo.AESEncryptionKey.import(raw);
    return {
      async seal(plaintext, bytes, additionalData) {
        const data = await expo.aesEncryptAsync(plaintext, key, {
          nonce: { bytes },
          additionalData,
        });
        return data.ciphertext({ includeTag: true }).finally(() => data.release?.());
      },
      async open(ciphertext, nonce, additionalData) {
        const data = expo.AESSealedData.fromParts(nonce, ciphertext, TAG_BYTES);
        return expo.aesDecryptAsync(data, key, { additionalData }).finally(() => data.release?.());
      },
    };
  };
}
