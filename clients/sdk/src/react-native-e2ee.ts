/** End-to-end encryption for React Native. Metro bundles unused code, so this entry is separate from `react-native`. */
export { nativeEncryption } from './react-native/native-encryption.ts';
