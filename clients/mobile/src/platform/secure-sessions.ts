/** Stores the session's tokens in the iOS Keychain, or encrypted by the Android Keystore. */
import type { SessionStore, StoredSession } from '@parley/sdk/auth';
import * as SecureStore from 'expo-secure-store';
import { Platform } from 'react-native';

const KEY = 'parley.session';
/** A backup must not copy the session, because the server revokes a refresh token that two devices use. */
const OPTIONS = { keychainAccessible: SecureStore.AFTER_FIRST_UNLOCK_THIS_DEVICE_ONLY };

/** Browsers have no secure storage. The web build exists for development and tests. */
const IS_WEB = Platform.OS === 'web';

export const SECURE_SESSIONS: SessionStore = {
  async load() {
    const text = IS_WEB ? localStorage.getItem(KEY) : await SecureStore.getItemAsync(KEY, OPTIONS);
    try {
      return (JSON.parse(text ?? 'null') as StoredSession | null) ?? undefined;
    } catch {
      // Signing in again replaces a corrupt value.
      return undefined;
    }
  },
  async save(session) {
    if (session === undefined)
      return IS_WEB ? localStorage.removeItem(KEY) : SecureStore.deleteItemAsync(KEY, OPTIONS);
    const text = JSON.stringify(session);
    return IS_WEB ? localStorage.setItem(KEY, text) : SecureStore.setItemAsync(KEY, text, OPTIONS);
  },
};
