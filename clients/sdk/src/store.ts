/** Observable values: `get()` returns the same object until the value changes. */

/** `get()` returns the same object until the value changes. Subscribers are notified after the change. */
export interface Store<T> {
  get(): T;
  subscribe(fn: () => void): () => void;
}

/**
 * Called with 1 when the first listener subscribes, and with -1 when the last one unsubscribes. The observable holds a
 * reference to this function and its closure, which keeps the owner alive for as long as the observable is reachable.
 */
export type Watch = (by: 1 | -1) => void;

/** An observable value that is set directly by its owner. */
export class Cell<T> implements Store<T> {
  #value: T;
  readonly #listeners = new Set<() => void>();
  readonly #isEqual: (a: T, b: T) => boolean;
  #watch: Watch | undefined;

  constructor(value: T, isEqual: (a: T, b: T) => boolean = Object.is, watch?: Watch) {
    this.#value = value;
    this.#isEqual = isEqual;
    this.#watch = watch;
  }

  /** Sets the watch callback of a value that was created before its owner. Only the first call has an effect. */
  setWatch(watch: Watch): void {
    if (this.#watch !== undefined) return;
    this.#watch = watch;
    if (this.isWatched) watch(1);
  }

  get(): T {
    return this.#value;
  }

  set(value: T): void {
    if (this.#isEqual(this.#value, value)) return;
    this.#value = value;
    notifyListeners(this.#listeners);
  }

  subscribe(fn: () => void): () => void {
    return listen(this.#listeners, fn, (by) => this.#watch?.(by));
  }

  get isWatched(): boolean {
    return this.#listeners.size > 0;
  }
}

/** A value that is lazily computed from other values. Call `invalidate` when they change. */
export class Derived<T> implements Store<T> {
  readonly #compute: () => T;
  readonly #listeners = new Set<() => void>();
  readonly #watch: Watch | undefined;
  #value: T | undefined;
  #isFresh = false;

  constructor(compute: () => T, watch?: Watch) {
    this.#compute = compute;
    this.#watch = watch;
  }

  get(): T {
    if (!this.#isFresh) {
      const next = this.#compute();
      if (this.#value === undefined || !isShallowEqual(this.#value, next)) this.#value = next;
      this.#isFresh = true;
    }
    return this.#value as T;
  }

  invalidate(): void {
    const before = this.#value;
    this.#isFresh = false;
    // If there are no listeners, defer computing the value until the next read.
    if (this.#listeners.size > 0 && this.get() !== before) notifyListeners(this.#listeners);
  }

  subscribe(fn: () => void): () => void {
    return listen(this.#listeners, fn, this.#watch);
  }
}

export function isShallowEqual<T>(a: T, b: T): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  const left = a as Record<string, unknown>;
  const right = b as Record<string, unknown>;
  const keys = Object.keys(left);
  return (
    keys.length === Object.keys(right).length &&
    keys.every((key) => Object.hasOwn(right, key) && Object.is(left[key], right[key]))
  );
}

function listen(listeners: Set<() => void>, fn: () => void, watch?: Watch): () => void {
  // Each subscription is distinct, even if the same function subscribes twice.
  const own = (): void => fn();
  listeners.add(own);
  if (listeners.size === 1) watch?.(1);
  return () => {
    if (listeners.delete(own) && listeners.size === 0) watch?.(-1);
  };
}

function notifyListeners(listeners: ReadonlySet<() => void>): void {
  for (const fn of [...listeners]) callSafely(fn);
}

/** If an application's listener throws, the error is reported to the application without interrupting the SDK. */
export function callSafely(fn: () => void): void {
  try {
    fn();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
