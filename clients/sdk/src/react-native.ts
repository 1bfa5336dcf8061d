/** The SDK for React Native. The app supplies the native modules, so this package depends on none. */
export { decodeBlob, encodeBlob } from './react-native/base64.ts';
export { expoFiles, type FileStorage } from './react-native/disk-files.ts';
export type {
  DraftFile,
  DraftFiles,
  LocalFile,
  NativeFiles,
} from './react-native/files-interface.ts';
export { type MessageTarget, parseTarget } from './react-native/message-target.ts';
export type { NativeModules, ParleyDeviceModule } from './react-native/native-modules.ts';
export { expoPush, type ExpoPushOptions } from './react-native/native-push.ts';
export {
  hasSessionEnded,
  PasswordAccount,
  type PasswordAccountOptions,
  type PasswordAccountState,
} from './react-native/password-account.ts';
export type { CreatePush, PushPort, PushStatus } from './react-native/push-port.ts';
export type { NativeEncryption, NativeOptions, NativeSession } from './react-native/session.ts';
export {
  TokenAccount,
  type TokenAccountOptions,
  type TokenAccountState,
} from './react-native/token-account.ts';
export { useAccount } from './react-native/use-account.ts';
