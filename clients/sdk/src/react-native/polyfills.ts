/** Adds the APIs that the SDK needs and that neither Hermes, React Native nor Expo provides. */
import { ClientError } from '../protocol/errors.ts';
import { ByteBlob } from './byte-blob.ts';
import type { NativeOptions } from './session.ts';

export function installPolyfills({ modules: { Crypto, Platform }, files }: NativeOptions): void {
  if (files && Platform.OS !== 'web') replaceBlob();
  // Missing in older versions of Expo, such as SDK 54.
  defineIfMissing(globalThis.AbortSignal ?? {}, 'timeout', (ms: number) => {
    const controller = new AbortController();
    setTimeout(() => controller.abort(), ms);
    return controller.signal;
  });
  defineIfMissing(globalThis, 'crypto', {});
  defineIfMissing(crypto, 'getRandomValues', (bytes: Uint8Array) => Crypto.getRandomValues(bytes));
  defineIfMissing(Array.prototype, 'toSorted', function <
    T,
  >(this: T[], compare?: (a: T, b: T) => number) {
    return [...this].sort(compare);
  });
}

/** React Native's own `fetch` recognizes a body by the global `Blob`, so every response in the app would be unreadable. */
function replaceBlob(): void {
  if ((globalThis.fetch as { polyfill?: boolean } | undefined)?.polyfill)
    throw new ClientError(
      'FEATURE_DISABLED',
      "`files` needs Expo's global fetch: upgrade Expo and unset EXPO_PUBLIC_USE_RN_FETCH, or omit `files`",
    );
  Object.assign(globalThis, { Blob: ByteBlob });
}

export function defineIfMissing(target: object, name: string, value: unknown): void {
  if (!(name in target))
    Object.defineProperty(target, name, { value, writable: true, configurable: true });
}
