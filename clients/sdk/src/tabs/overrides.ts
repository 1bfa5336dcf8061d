/**
 * Temporarily replaces methods of the engine's components. Applications and views keep their references to those
 * components when a tab changes its role, and a client with a single tab carries no code for the other roles.
 */
export class Overrides {
  readonly #cleanups: (() => unknown)[] = [];

  replace<T extends object>(target: T, members: Partial<T>): void {
    for (const [name, member] of Object.entries(Object.getOwnPropertyDescriptors(members))) {
      const original = Object.getOwnPropertyDescriptor(target, name);
      Object.defineProperty(target, name, member);
      this.defer(() =>
        original
          ? Object.defineProperty(target, name, original)
          : Reflect.deleteProperty(target, name),
      );
    }
  }

  /** Runs the functions on `restore`. */
  defer(...cleanups: (() => unknown)[]): void {
    this.#cleanups.push(...cleanups);
  }

  restore(): void {
    for (const cleanup of this.#cleanups.splice(0).reverse()) cleanup();
  }
}
