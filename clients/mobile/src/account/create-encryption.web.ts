/** Browsers provide WebCrypto only over HTTPS and on localhost. */
import { nativeEncryption } from '@parley/sdk/react-native-e2ee';

export const encryption = isSecureContext ? nativeEncryption(crypto.subtle) : undefined;
