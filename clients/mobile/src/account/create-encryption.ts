/** Encryption for iOS and Android. Import this file without its extension, so that Metro can choose the web variant. */
import type { NativeEncryption } from '@parley/sdk/react-native';
import { nativeEncryption } from '@parley/sdk/react-native-e2ee';
import { subtle } from 'react-native-quick-crypto';

export const encryption: NativeEncryption | undefined = nativeEncryption(subtle);
