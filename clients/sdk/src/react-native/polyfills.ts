/** Adds the APIs that the SDK needs and that neither Hermes, React Native nor Expo provides. */
import { ByteBlob } from './byte-blob.ts';
import type { NativeOptions } from './session.ts';

export function installPolyfills({ modules: { Crypto, Platform }, files }: NativeOptions): void {
  if (files && Platform.OS !== 'web') Object.assign(globalThis, { Blob: ByteBlob });
  defineIfMissing(globalThis, 'crypto', {});
  defineIfMissing(crypto, 'getRandomValues', (bytes: Uint8Array) => Crypto.getRandomValues(bytes));
  defineIfMissing(Array.prototype, 'toSorted', function <
    T,
  >(this: T[], compare?: (a: T, b: T) => number) {
    return [...this].sort(compare);
  });
}

export function defineIfMissing(target: object, name: string, value: unknown): void {
  if (!(name in target))
    Object.defineProperty(target, name, { value, writable: true, configurable: true });
}
