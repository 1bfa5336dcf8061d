/** Stores a JSON value in the iOS Keychain, or encrypted by the Android Keystore. */
import type { NativeModules } from './native-modules.ts';

export interface SecureItem<T> {
  load(): Promise<T | undefined>;
  save(value: T | undefined): Promise<void>;
}

export function createSecureItem<T>({ SecureStore }: NativeModules, key: string): SecureItem<T> {
  // A backup must not copy the value, because two devices can share neither a refresh token nor a device name.
  const options = { keychainAccessible: SecureStore.AFTER_FIRST_UNLOCK_THIS_DEVICE_ONLY };
  return {
    async load() {
      const text = await SecureStore.getItemAsync(key, options);
      try {
        return (JSON.parse(text ?? 'null') as T | null) ?? undefined;
      } catch {
        // Signing in again replaces a corrupt value.
        return undefined;
      }
    },
    save: (value) =>
      value === undefined
        ? SecureStore.deleteItemAsync(key, options)
        : SecureStore.setItemAsync(key, JSON.stringify(value), options),
  };
}
