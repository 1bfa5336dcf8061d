/** Adds the APIs that the SDK needs and that neither Hermes, React Native nor Expo provides. */
import { ClientError } from '../protocol/errors.ts';
import { ByteBlob } from './byte-blob.ts';
import { installExpoCrypto } from './expo-crypto.ts';
import type { NativeOptions } from './session.ts';

export function installPolyfills({ modules, files, e2ee }: NativeOptions): void {
  const { Crypto, Platform } = modules;
  if (files && Platform.OS !== 'web') {
    assertExpoFetch();
    if (files === true) Object.assign(globalThis, { Blob: ByteBlob });
    else installExpoCrypto(Crypto);
  }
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
  if (e2ee !== undefined && Platform.OS === 'ios' && !modules.ParleyDevice)
    throw new ClientError(
      'FEATURE_DISABLED',
      '`e2ee` needs the native module ParleyDevice, which keeps decrypted messages out of iOS backups: add it to the app, rebuild, and pass it in `modules`',
    );
  e2ee?.install();
}

/** React Native's own `fetch` cannot stream a download, and cannot read any response once `Blob` has been replaced. */
function assertExpoFetch(): void {
  if ((globalThis.fetch as { polyfill?: boolean } | undefined)?.polyfill)
    throw new ClientError(
      'FEATURE_DISABLED',
      "`files` needs Expo's global fetch: upgrade Expo and unset EXPO_PUBLIC_USE_RN_FETCH, or omit `files`",
    );
}

function defineIfMissing(target: object, name: string, value: unknown): void {
  if (!(name in target))
    Object.defineProperty(target, name, { value, writable: true, configurable: true });
}
