/** Runs one command in driver.mjs or driver.py, so that the same tests apply to both libraries. */
import assert from 'node:assert/strict';
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';

export interface Command {
  readonly url: string;
  readonly token: string;
  readonly method: string;
  readonly request?: object;
  readonly options?: { readonly timeoutMs?: number; readonly idempotencyKey?: string };
  /** The event handler throws at the message with this text. */
  readonly failAt?: string;
}

export interface DriverError {
  readonly reason: string;
  readonly message: string;
  readonly retryable: boolean;
  readonly retryAfterMs: number;
  readonly requestId: string;
  readonly idempotencyKey: string;
  readonly failures?: readonly (readonly [index: number, reason: string])[];
}

export interface DriverEvent {
  readonly eventId: string;
  readonly type: string;
  readonly timeMs: number;
  readonly data: { readonly content?: string; readonly conversationKey?: string };
}

interface Line {
  readonly result?: unknown;
  readonly error?: DriverError;
  readonly event?: DriverEvent;
}

export class DriverProcess {
  readonly events: DriverEvent[] = [];
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<unknown>;
  #outcome: Line = {};
  #stderr = '';

  constructor([program = '', ...args]: readonly string[], command: Command) {
    this.#child = spawn(program, args);
    this.#closed = once(this.#child, 'close');
    this.#child.stdin.end(JSON.stringify(command));
    this.#child.stderr.on('data', (bytes: Buffer) => (this.#stderr += bytes.toString()));
    // node:readline would also split at U+2028 and U+2029, which JSON does not escape.
    let partial = '';
    this.#child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
      const texts = (partial + chunk).split('\n');
      partial = texts.pop() ?? '';
      for (const text of texts) {
        const line = JSON.parse(text) as Line;
        if (line.event) this.events.push(line.event);
        else this.#outcome = line;
      }
    });
  }

  async result<T>(): Promise<T> {
    await this.#closed;
    assert.ok('result' in this.#outcome, this.#outcome.error?.message ?? this.#stderr);
    return this.#outcome.result as T;
  }

  async error(): Promise<DriverError> {
    await this.#closed;
    return this.#outcome.error ?? assert.fail(JSON.stringify(this.#outcome) + this.#stderr);
  }

  kill(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }
}
