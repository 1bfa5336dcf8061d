/** Prepares Hermes 0.12, with the globals that Hermes V1 and React Native provide on a device. */
import { defineIfMissing } from '../../sdk/src/react-native/polyfills.ts';

defineIfMissing(
  globalThis,
  'queueMicrotask',
  (task: () => void) => void Promise.resolve().then(task),
);
defineIfMissing(globalThis, 'WeakRef', function (target: object) {
  return { deref: () => target };
});
defineIfMissing(
  globalThis,
  'TextEncoder',
  class {
    encode(text: string): Uint8Array {
      const units = encodeURIComponent(text).match(/%..|./g) ?? [];
      return Uint8Array.from(units, (unit) =>
        unit.length === 1 ? unit.charCodeAt(0) : Number.parseInt(unit.slice(1), 16),
      );
    }
  },
);
defineIfMissing(Array.prototype, 'at', function (this: unknown[], index: number) {
  return this[index < 0 ? this.length + index : index];
});
defineIfMissing(Array.prototype, 'toReversed', function (this: unknown[]) {
  return [...this].reverse();
});
// The SDK's test clock instruments this class. `crypto.subtle` stays undefined, as on a device.
defineIfMissing(globalThis, 'SubtleCrypto', class {});
