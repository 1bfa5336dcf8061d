/**
 * Tracks open streams by service token, and ends a stream when its token is revoked. Each token is looked up only once
 * per check, regardless of how many streams use it.
 */
import type { EventEmitter } from 'node:events';
import { toParleyError, type ParleyError } from '../../core/errors.ts';
import { rejectStream } from './grpc-calls.ts';

/** Returns undefined if the token is valid and has the required scopes. */
type TokenCheck = (token: string, needed: readonly string[]) => Promise<ParleyError | undefined>;

interface StreamAuth {
  readonly token: string;
  readonly needed: readonly string[];
}

const ENDINGS = ['cancelled', 'close', 'error', 'finish'];

export class TokenStreams {
  readonly #checkToken: TokenCheck;
  readonly #open = new Map<EventEmitter, StreamAuth>();
  #isChecking = false;

  constructor(checkToken: TokenCheck) {
    this.#checkToken = checkToken;
  }

  get count(): number {
    return this.#open.size;
  }

  add(stream: EventEmitter, token: string, needed: readonly string[]): void {
    this.#open.set(stream, { token, needed });
    for (const ending of ENDINGS) stream.once(ending, () => this.#open.delete(stream));
  }

  /** Ends the streams whose tokens are no longer valid. If a token cannot be checked right now, its streams stay open. */
  async check(): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    const verdicts = new Map<string, Promise<ParleyError | undefined>>();
    for (const [stream, { token, needed }] of [...this.#open]) {
      const key = [token, ...needed].join(' ');
      const verdict = verdicts.get(key) ?? this.#checkToken(token, needed).catch(toParleyError);
      verdicts.set(key, verdict);
      const error = await verdict;
      const isFinal = error?.code === 'unauthenticated' || error?.code === 'permission_denied';
      if (error !== undefined && isFinal && this.#open.has(stream)) rejectStream(stream, error);
    }
    this.#isChecking = false;
  }
}
