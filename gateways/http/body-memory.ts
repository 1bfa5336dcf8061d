/** Limits the memory of the request bodies that a gateway thread buffers. One address can use half of it. */
import { ParleyError } from '../../core/errors.ts';
import { SharedCapacity } from '../../core/concurrency/shared-capacity.ts';
import { KIB, MIB } from '../../core/units.ts';
import type { HttpExchange, HttpRequest } from './exchange.ts';

const BYTES_MAX = 256 * MIB;
/** A body of this size is always accepted, so sign-ins and ordinary calls work even when the memory is used up. */
export const FREE_BYTES: number = 16 * KIB;

const reservations = new WeakMap<HttpRequest, (bytes: number) => ParleyError | undefined>();

export class BodyMemory {
  readonly #capacity = new SharedCapacity<string>(BYTES_MAX);

  /** Returns a function that frees whatever the request has reserved. */
  open({ request, address }: HttpExchange): () => void {
    let held = 0;
    reservations.set(request, (bytes) => {
      if (!this.#capacity.canTake(address, bytes - held)) return exhaustedError();
      this.#capacity.take(address, bytes - held);
      held = bytes;
      return undefined;
    });
    return () => {
      reservations.delete(request);
      if (held > 0) this.#capacity.release(address, held);
    };
  }
}

/** `bytes` is the size of the body so far. Returns an error if the request must be rejected. */
export function reserveBody(request: HttpRequest, bytes: number): ParleyError | undefined {
  return bytes > FREE_BYTES ? reservations.get(request)?.(bytes) : undefined;
}

function exhaustedError(): ParleyError {
  const message = `too many large request bodies are in flight (at most ${BYTES_MAX / MIB / 2} MiB per address): retry with fewer concurrent requests`;
  return new ParleyError('OVERLOADED', message, {}, { retryAfterMs: 1000 });
}
