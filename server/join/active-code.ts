/**
 * The active join code. A node only has one valid code at a time. It stores a hash of the proof, along with the new
 * machine's payload encrypted with the secret. Neither of these reveals the secret. Issuing a new code replaces the
 * current one, and restarting the node discards it.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import { ParleyError } from '../../core/errors.ts';

/** The node number and address that a code was issued for. */
export interface NodeAssignment {
  readonly node: number;
  readonly address: string;
}

interface IssuedCode extends NodeAssignment {
  readonly proof: Buffer;
  readonly untilMs: number;
  /** Undefined once the code has been redeemed. */
  sealed: Uint8Array | undefined;
}

export const CODE_TTL_MS = 600_000;
const NEW_CODE_HINT = 'create a new one with parley node add';

export class ActiveCode {
  readonly #nowMs: () => number;
  #issued: IssuedCode | undefined;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** The machine that joined through this node since it started, if any. */
  get joined(): NodeAssignment | undefined {
    return this.#issued?.sealed === undefined ? this.#issued : undefined;
  }

  /** Returns the time at which the code expires. */
  issue(assignment: NodeAssignment, proof: string, sealed: Uint8Array): number {
    const untilMs = this.#nowMs() + CODE_TTL_MS;
    this.#issued = { ...assignment, proof: hashProof(proof), untilMs, sealed };
    return untilMs;
  }

  /**
   * Returns the code's payload. A code can be redeemed only once. Failed attempts are not limited, because a 128-bit
   * secret cannot be guessed and a limit would let anyone who can reach the port invalidate the code.
   */
  redeem(proof: string): NodeAssignment & { readonly sealed: Uint8Array } {
    const offer = this.#issued;
    if (offer === undefined || !timingSafeEqual(offer.proof, hashProof(proof)))
      throw badFieldError(`that node does not recognize the code: ${NEW_CODE_HINT}`);
    const { node, address, sealed, untilMs } = offer;
    if (sealed === undefined)
      throw badFieldError(`the code has already been used: ${NEW_CODE_HINT}`);
    if (this.#nowMs() >= untilMs) throw badFieldError(`the code has expired: ${NEW_CODE_HINT}`);
    offer.sealed = undefined;
    return { node, address, sealed };
  }
}

function badFieldError(message: string): ParleyError {
  return new ParleyError('BAD_FIELD', message);
}

function hashProof(proof: string): Buffer {
  return createHash('sha256').update(proof).digest();
}
