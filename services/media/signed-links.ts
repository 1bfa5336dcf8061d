/**
 * Self-contained signed URLs. The signature covers the method, the path and the entire query string, so they can be
 * served without a lookup. URLs created for the same file within a few minutes are identical, which lets browsers and
 * CDNs reuse cached copies.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { ParleyError } from '../../core/errors.ts';

const SIGNATURE = 'signature';
const EXPIRES = 'expires';

interface LinkSpec {
  readonly method: 'GET' | 'PUT';
  readonly path: string;
  readonly expiresMs: number;
  readonly query: Readonly<Record<string, string>>;
}

export class SignedLinks {
  readonly #key: Uint8Array;

  constructor(key: Uint8Array) {
    this.#key = key;
  }

  /** Returns the path with its query string. */
  sign({ method, path, expiresMs, query }: LinkSpec): string {
    const params = new URLSearchParams({ ...query, [EXPIRES]: String(expiresMs) });
    params.sort();
    const signature = this.#computeSignature(method, path, params).toString('base64url');
    return `${path}?${params.toString()}&${SIGNATURE}=${signature}`;
  }

  /** Throws TOKEN_INVALID or TOKEN_EXPIRED if the check fails. */
  verify(method: string, path: string, query: URLSearchParams, nowMs: number): void {
    const params = new URLSearchParams(query);
    const given = Buffer.from(params.get(SIGNATURE) ?? '', 'base64url');
    params.delete(SIGNATURE);
    params.sort();
    const wanted = this.#computeSignature(method, path, params);
    if (given.length !== wanted.length || !timingSafeEqual(given, wanted))
      throw new ParleyError('TOKEN_INVALID', 'this link was not signed by this server');
    if (!(Number(params.get(EXPIRES)) > nowMs))
      throw new ParleyError('TOKEN_EXPIRED', 'this link has expired: request a new one');
  }

  #computeSignature(method: string, path: string, params: URLSearchParams): Buffer {
    return createHmac('sha256', this.#key)
      .update(`${method}\n${path}\n${params.toString()}`)
      .digest();
  }
}
