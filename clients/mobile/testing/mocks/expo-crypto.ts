import { createExpoCrypto } from '../../../../tests/system/react-native/node-phone.ts';

export { randomUUID } from 'node:crypto';

export const CryptoDigestAlgorithm = { SHA256: 'SHA-256' };
export const {
  getRandomValues,
  digest,
  AESEncryptionKey,
  AESSealedData,
  aesEncryptAsync,
  aesDecryptAsync,
} = createExpoCrypto(() => undefined);
export const getRandomBytes = (count: number): Uint8Array => getRandomValues(new Uint8Array(count));
