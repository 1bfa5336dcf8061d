/** Adds the APIs that the SDK needs and that neither Hermes, React Native nor Expo provides. */
import { ByteBlob } from './byte-blob.ts';

export function installPolyfills(getRandomValues: (bytes: Uint8Array) => Uint8Array): void {
  Object.assign(globalThis, { Blob: ByteBlob });
  defineIfMissing(globalThis, 'crypto', { getRandomValues });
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
