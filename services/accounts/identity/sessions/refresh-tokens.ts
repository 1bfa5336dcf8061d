/**
 * A refresh token is `prt_` + base64url(session 16 · number 4 · MAC 32). Because of the MAC, a token is fully
 * determined by (session, number), so the next token can be issued twice even though tokens are not stored. The MAC
 * also distinguishes a genuine old token from a forged one. Reusing a genuine old token revokes the session.
 * After a key rotation, the number is followed by the key's generation (4 bytes).
 * With PARLEY_OUTAGE_REFRESH, the token is followed by `.` + base64url(OutageClaims as JSON · MAC 32).
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { ParleyError } from '../../../../core/errors.ts';
import {
  decodeId,
  encodeId,
  ID_BYTES,
  type DeviceId,
  type SessionId,
  type UserId,
} from '../../../../core/ids.ts';
import { invariant } from '../../../../core/invariant.ts';

interface ParsedRefreshToken {
  readonly sessionId: SessionId;
  readonly count: number;
  readonly keyGeneration: number;
}

/** The facts that a node needs to issue an access token without the database. */
interface OutageClaims {
  readonly userId: UserId;
  readonly deviceId: DeviceId;
  readonly scope: string;
  readonly appRole?: string | undefined;
  /** When the claims expire, which is no later than the session. */
  readonly untilMs: number;
}

export const FIRST_GENERATION = 1;

const PREFIX = 'prt_';
const HEAD_BYTES = ID_BYTES + 4;
const GENERATION_BYTES = 4;
const MAC_BYTES = 32;
const CHARACTERS_MAX = 1_000;

export class RefreshTokens {
  #keys: ReadonlyMap<number, Uint8Array> = new Map();
  #newest = FIRST_GENERATION;

  constructor(keys: ReadonlyMap<number, Uint8Array>) {
    this.setKeys(keys);
  }

  /** Takes the keys by generation. New tokens use the highest. */
  setKeys(keys: ReadonlyMap<number, Uint8Array>): void {
    for (const { length } of keys.values())
      invariant(length === 32, 'refresh-tokens.key-length', { bytes: length });
    this.#keys = keys;
    this.#newest = Math.max(...keys.keys());
  }

  create(sessionId: SessionId, count: number): string {
    const raw = decodeId('ses', sessionId);
    invariant(raw !== undefined, 'refresh-tokens.session-id');
    const key = this.#keys.get(this.#newest);
    invariant(key !== undefined, 'refresh-tokens.key');
    const isRotated = this.#newest > FIRST_GENERATION;
    const head = Buffer.alloc(HEAD_BYTES + (isRotated ? GENERATION_BYTES : 0));
    head.set(raw, 0);
    head.writeUInt32BE(count, ID_BYTES);
    if (isRotated) head.writeUInt32BE(this.#newest, HEAD_BYTES);
    return PREFIX + Buffer.concat([head, computeMac(key, head)]).toString('base64url');
  }

  /** Replaces any claims that the token has. */
  addClaims(token: string, claims: OutageClaims): string {
    const { head, keyGeneration } = split(token);
    const key = this.#keys.get(keyGeneration);
    invariant(key !== undefined, 'refresh-tokens.claims-key');
    const body = Buffer.from(JSON.stringify(claims));
    const signed = Buffer.concat([body, computeClaimsMac(key, head, body)]);
    return `${RefreshTokens.removeClaims(token)}.${signed.toString('base64url')}`;
  }

  /** Returns undefined unless the token has genuine claims. Only the newest key counts, because an older one may have leaked. */
  readClaims(token: string): OutageClaims | undefined {
    const { head, claims } = split(token);
    const key = this.#keys.get(this.#newest);
    if (key === undefined || claims.length <= MAC_BYTES) return undefined;
    const body = claims.subarray(0, -MAC_BYTES);
    if (!timingSafeEqual(claims.subarray(-MAC_BYTES), computeClaimsMac(key, head, body)))
      return undefined;
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the MAC shows that `addClaims` wrote it
    return JSON.parse(body.toString()) as OutageClaims;
  }

  /** Removes the claims, which the token does not need outside an outage. */
  static removeClaims(token: string): string {
    return token.split('.', 1).join();
  }

  /** True if the token names a key that this node has not loaded. */
  needsNewerKey(text: unknown): boolean {
    return split(text).keyGeneration > this.#newest;
  }

  /** Throws TOKEN_INVALID for any token that was not created with one of the keys. */
  parse(text: unknown): ParsedRefreshToken {
    const { head, mac, keyGeneration } = split(text);
    const key = this.#keys.get(keyGeneration);
    if (
      key === undefined ||
      mac.length !== MAC_BYTES ||
      !timingSafeEqual(mac, computeMac(key, head))
    )
      throw new ParleyError('TOKEN_INVALID', 'this refresh token is not valid for this server');
    // The cast is safe because the MAC authenticates the embedded session ID.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    const sessionId = encodeId('ses', head) as SessionId;
    return { sessionId, count: head.readUInt32BE(ID_BYTES), keyGeneration };
  }
}

function split(text: unknown): {
  head: Buffer;
  mac: Buffer;
  keyGeneration: number;
  claims: Buffer;
} {
  const [bytes = Buffer.alloc(0), claims = Buffer.alloc(0)] =
    typeof text === 'string' && text.startsWith(PREFIX) && text.length < CHARACTERS_MAX
      ? text
          .slice(PREFIX.length)
          .split('.', 2)
          .map((part) => Buffer.from(part, 'base64url'))
      : [];
  const isRotated = bytes.length === HEAD_BYTES + GENERATION_BYTES + MAC_BYTES;
  const head = bytes.subarray(0, HEAD_BYTES + (isRotated ? GENERATION_BYTES : 0));
  const keyGeneration = isRotated ? head.readUInt32BE(HEAD_BYTES) : FIRST_GENERATION;
  return { head, mac: bytes.subarray(head.length), keyGeneration, claims };
}

function computeClaimsMac(key: Uint8Array, head: Uint8Array, body: Uint8Array): Buffer {
  const mac = createHmac('sha256', key).update('parley.refresh-claims.v1\0');
  return mac.update(computeMac(key, head)).update(body).digest();
}

function computeMac(key: Uint8Array, head: Uint8Array): Buffer {
  return createHmac('sha256', key).update('parley.refresh.v1\0').update(head).digest();
}
