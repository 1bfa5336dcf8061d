/** Choices that this browser stores. If its storage is blocked or full, a choice lasts until the page closes. */
class Preferences {
  readonly #area: 'localStorage' | 'sessionStorage';
  readonly #unsaved = new Map<string, string | null>();

  constructor(area: 'localStorage' | 'sessionStorage') {
    this.#area = area;
  }

  get(key: string): string | null {
    const unsaved = this.#unsaved.get(key);
    try {
      return unsaved === undefined ? globalThis[this.#area].getItem(key) : unsaved;
    } catch {
      return null;
    }
  }

  /** `null` removes the choice. */
  set(key: string, value: string | null): void {
    try {
      if (value === null) globalThis[this.#area].removeItem(key);
      else globalThis[this.#area].setItem(key, value);
      this.#unsaved.delete(key);
    } catch {
      this.#unsaved.set(key, value);
    }
  }
}

export const preferences = new Preferences('localStorage');
export const tabPreferences = new Preferences('sessionStorage');
