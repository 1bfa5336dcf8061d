/**
 * A fake weak reference that never releases its target. Garbage collection is not controlled by the seed, so the
 * simulation must not depend on it.
 */
class HeldReference<T extends WeakKey> implements WeakRef<T> {
  readonly [Symbol.toStringTag] = 'WeakRef';
  readonly #held: T;

  constructor(held: T) {
    this.#held = held;
  }

  deref(): T {
    return this.#held;
  }
}

export function holdReferences(): void {
  Object.defineProperty(globalThis, 'WeakRef', { value: HeldReference, configurable: true });
}
