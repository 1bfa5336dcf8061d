/** Manages the `client.on` listeners, which are used for side effects. */
import type { Events } from './client-interface.ts';
import { callSafely } from './store.ts';

type Listeners = { [E in keyof Events]: Set<(x: Events[E]) => void> };

export class Emitter {
  readonly #listeners: Listeners = {
    message: new Set(),
    thread: new Set(),
    failed: new Set(),
    changed: new Set(),
    removed: new Set(),
    deleted: new Set(),
    erased: new Set(),
    wiped: new Set(),
    signedOut: new Set(),
    replaced: new Set(),
    hint: new Set(),
  };

  on<E extends keyof Events>(event: E, fn: (x: Events[E]) => void): () => void {
    const listeners: Set<(x: Events[E]) => void> = this.#listeners[event];
    listeners.add(fn);
    return () => listeners.delete(fn);
  }

  emit<E extends keyof Events>(event: E, value: Events[E]): void {
    for (const fn of [...this.#listeners[event]]) callSafely(() => fn(value));
  }

  has(event: keyof Events): boolean {
    return this.#listeners[event].size > 0;
  }
}
