/**
 * A refresh token is `prt_` + base64url(session 16 · number 4 · MAC 32). Because of the MAC, a token is fully
 * determined by (session, number), so the next token can be issued twice even though tokens are not stored. The MAC
 * also distinguishes a genuine old token from a forged one. Reusing a genuine old token revokes the session.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { ParleyError } from '../../../core/errors.ts';
import { decodeId, encodeId, ID_BYTES, type SessionId } from '../../../core/ids.ts';
import { invariant } from '../../../core/invariant.ts';

interface ParsedRefreshToken {
  readonly sessionId: SessionId;
  readonly count: number;
}

const PREFIX = 'prt_';
const HEAD_BYTES = ID_BYTES + 4;
const MAC_BYTES = 32;

export class RefreshTokens {
  readonly #key: Uint8Array;

  constructor(key: Uint8Array) {
    invariant(key.length === 32, 'refresh-tokens.key-length', { bytes: key.length });
    this.#key = key;
  }

  create(sessionId: SessionId, count: number): string {
    const raw = decodeId('ses', sessionId);
    invariant(raw !== undefined, 'refresh-tokens.session-id');
    const head = Buffer.alloc(HEAD_BYTES);
    head.set(raw, 0);
    head.writeUInt32BE(count, ID_BYTES);
    return PREFIX + Buffer.concat([head, this.#computeMac(head)]).toString('base64url');
  }

  /** Throws TOKEN_INVALID for any token that was not created with this key. */
  parse(text: unknown): ParsedRefreshToken {
    const bytes =
      typeof text === 'string' && text.startsWith(PREFIX) && text.length < 200
        ? Buffer.from(text.slice(PREFIX.length), 'base64url')
        : Buffer.alloc(0);
    const head = bytes.subarray(0, HEAD_BYTES);
    const mac = bytes.subarray(HEAD_BYTES);
    if (mac.length !== MAC_BYTES || !timingSafeEqual(mac, this.#computeMac(head)))
      throw new ParleyError('TOKEN_INVALID', 'this refresh token is not valid for this server');
    // The cast is safe because the MAC authenticates the embedded session ID.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    const sessionId = encodeId('ses', head) as SessionId;
    return { sessionId, count: head.readUInt32BE(ID_BYTES) };
  }

  #computeMac(head: Uint8Array): Buffer {
    return createHmac('sha256', this.#key).update('parley.refresh.v1\0').update(head).digest();
  }
}
