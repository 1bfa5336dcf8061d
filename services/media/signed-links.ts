/**
 * Self-contained signed URLs. The signature covers the method, the path and the entire query, so serving them requires
 * no lookup. URLs created for the same file within a few minutes are identical, which lets browsers and a CDN reuse
 * cached copies.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { ParleyError } from '../../core/errors.ts';

const SIGNATURE = 'signature';
const EXPIRES = 'expires';

interface Signed {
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
  sign({ method, path, expiresMs, query }: Signed): string {
    const said = new URLSearchParams({ ...query, [EXPIRES]: String(expiresMs) });
    said.sort();
    const signature = this.#signature(method, path, said).toString('base64url');
    return `${path}?${said.toString()}&${SIGNATURE}=${signature}`;
  }

  /** Throws TOKEN_INVALID or TOKEN_EXPIRED if the check fails. */
  check(method: string, path: string, query: URLSearchParams, nowMs: number): void {
    const said = new URLSearchParams(query);
    const given = Buffer.from(said.get(SIGNATURE) ?? '', 'base64url');
    said.delete(SIGNATURE);
    said.sort();
    const wanted = this.#signature(method, path, said);
    if (given.length !== wanted.length || !timingSafeEqual(given, wanted))
      throw new ParleyError('TOKEN_INVALID', 'this link was not signed by this server');
    if (!(Number(said.get(EXPIRES)) > nowMs))
      throw new ParleyError('TOKEN_EXPIRED', 'this link has expired: request a new one');
  }

  #signature(method: string, path: string, said: URLSearchParams): Buffer {
    return createHmac('sha256', this.#key)
      .update(`${method}\n${path}\n${said.toString()}`)
      .digest();
  }
}
