/**
 * The active join code. A node accepts only one code at a time. The node stores a hash of the proof, and the new
 * machine's payload encrypted with the secret. Neither reveals the secret. A newer code replaces the current one, and a
 * restart discards it.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import { ParleyError } from '../../core/errors.ts';

/** The node number and address that a code was issued for. */
export interface Place {
  readonly node: number;
  readonly address: string;
}

interface Offer extends Place {
  readonly proof: Buffer;
  readonly untilMs: number;
  /** Undefined once the code has been redeemed. */
  sealed: Uint8Array | undefined;
}

export const CODE_MS = 600_000;
const ANEW = 'create a new one with parley node add';

export class OpenCode {
  readonly #nowMs: () => number;
  #offer: Offer | undefined;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** The machine that has joined since this node started, if any. */
  get joined(): Place | undefined {
    return this.#offer?.sealed === undefined ? this.#offer : undefined;
  }

  /** Returns the time at which the code expires. */
  open(place: Place, proof: string, sealed: Uint8Array): number {
    const untilMs = this.#nowMs() + CODE_MS;
    this.#offer = { ...place, proof: hashOf(proof), untilMs, sealed };
    return untilMs;
  }

  /**
   * Returns the code's payload. A code can be redeemed only once. Failed attempts are not limited, because a 128-bit
   * secret cannot be guessed and a limit would let anyone who can reach the port invalidate the code.
   */
  redeem(proof: string): Place & { readonly sealed: Uint8Array } {
    const offer = this.#offer;
    if (offer === undefined || !timingSafeEqual(offer.proof, hashOf(proof)))
      throw refused(`that node does not recognize the code: ${ANEW}`);
    const { node, address, sealed, untilMs } = offer;
    if (sealed === undefined) throw refused(`the code has already been used: ${ANEW}`);
    if (this.#nowMs() >= untilMs) throw refused(`the code has expired: ${ANEW}`);
    offer.sealed = undefined;
    return { node, address, sealed };
  }
}

function refused(message: string): ParleyError {
  return new ParleyError('BAD_FIELD', message);
}

function hashOf(proof: string): Buffer {
  return createHash('sha256').update(proof).digest();
}
