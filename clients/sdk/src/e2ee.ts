export { type DecryptedPush, decryptPush, type EncryptedPush } from './e2ee/decrypt-push.ts';
export {
  type EncryptionPhase,
  type EncryptionState,
  type EndToEnd,
  type SafetyNumber,
} from './e2ee/e2ee-interface.ts';
export { endToEnd, type EndToEndOptions } from './e2ee/end-to-end.ts';
