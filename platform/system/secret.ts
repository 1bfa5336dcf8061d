/**
 * A sensitive value. It prints as [redacted] in logs, JSON, template strings and the debugger, and can be read only
 * through one explicit call.
 */
import { inspect } from 'node:util';

const SHOWN = '[redacted]';

export class Secret {
  readonly #value: string;

  constructor(value: string) {
    this.#value = value;
    Object.defineProperty(this, inspect.custom, { value: () => SHOWN });
  }

  /** Returns the raw value. Call this only at the point of use, and never store the result. */
  reveal(): string {
    return this.#value;
  }

  /** Returns true if the secret is empty, which means that it was not configured. */
  isEmpty(): boolean {
    return this.#value === '';
  }

  toString(): string {
    return SHOWN;
  }

  toJSON(): string {
    return SHOWN;
  }
}
