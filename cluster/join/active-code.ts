/**
 * The join codes that this node has issued, one for each new node. It stores a hash of the proof, along with the new
 * machine's payload encrypted with the secret. Neither of these reveals the secret. A new code for the same node
 * replaces the previous one, and restarting this node discards all codes.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import { ParleyError } from '../../core/errors.ts';

/** The node number and address that a code was issued for. */
interface NodeAssignment {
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
  readonly #issued = new Map<number, IssuedCode>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Returns the time at which the code expires. */
  issue(assignment: NodeAssignment, proof: string, sealed: Uint8Array): number {
    const untilMs = this.#nowMs() + CODE_TTL_MS;
    this.#issued.set(assignment.node, { ...assignment, proof: hashProof(proof), untilMs, sealed });
    return untilMs;
  }

  /**
   * Returns the code's payload. A code can be redeemed only once. Failed attempts are not limited, because a 128-bit
   * secret cannot be guessed and a limit would let anyone who can reach the port invalidate the code.
   */
  redeem(proof: string): NodeAssignment & { readonly sealed: Uint8Array } {
    const hash = hashProof(proof);
    const offer = [...this.#issued.values()].find((code) => timingSafeEqual(code.proof, hash));
    if (offer === undefined)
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
