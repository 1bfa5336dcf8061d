/**
 * Receives a part in small pieces, for clients on slow or unreliable connections. The pieces are kept in the file store,
 * so any node can continue an upload. The last piece turns them into an ordinary part.
 */
import { createHash, hkdfSync } from 'node:crypto';
import type { UploadPiece, UploadPieceLink } from '../../api/routines/ports.ts';
import { badField } from '../../api/validation/field-errors.ts';
import { sameBytes } from '../../core/bytes.ts';
import type { Clock } from '../../core/clock.ts';
import { ParleyError, retryError, toParleyError } from '../../core/errors.ts';
import { FairPool } from '../../core/concurrency/fair-pool.ts';
import { FieldCipher } from '../../platform/database/field-cipher.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type { PartLink, PieceLink } from '../../proto/gen/parley/client/v1/media_pb.ts';
import { deriveUploadSecret, EncryptedUploads, isEncryptedUpload } from './encrypted-uploads.ts';
import {
  getPartSize,
  LINK_TTL_MS,
  PART_BYTES,
  PIECE_BYTES_MAX,
  PIECE_BYTES_MIN,
  type FileRef,
  type FileStore,
  type StoredPiece,
} from './ports.ts';

interface UploadPiecesOptions {
  readonly files: FileStore;
  readonly secret: Uint8Array;
  readonly clock: Clock;
}

/** Allows its holder to upload one part. */
export interface PieceGrant {
  readonly file: FileRef;
  readonly number: number;
  /** Absent for the export of an import job. */
  readonly media?: { readonly owner: string; readonly mediaId: string };
  /** The part's hash in Base64, if the uploader has declared it. */
  readonly sha256?: string;
}

interface PartTarget {
  /** Rejects once the upload has ended. */
  requireOpen(): Promise<unknown>;
  storePart(bytes: Uint8Array): Promise<void>;
}

const STORE_CALLS_MAX = 8;

export class UploadPieces {
  readonly #files: EncryptedUploads;
  readonly #clock: Clock;
  readonly #cipher = new FieldCipher();
  /** A slot can hold a whole part in memory, and a waiting request holds one piece. */
  readonly #pool = new FairPool({
    slots: 8,
    slotsPerOwner: 1,
    waitingMax: 64,
    createFullError: () =>
      retryError('OVERLOADED', 'too many uploads are in progress: send this piece again later'),
  });

  constructor(options: UploadPiecesOptions) {
    this.#files = new EncryptedUploads(options.files, deriveUploadSecret(options.secret));
    this.#clock = options.clock;
    this.#cipher.setSecret(
      new Uint8Array(hkdfSync('sha256', options.secret, '', 'parley.media.pieces.v1', 32)),
    );
  }

  /** Returns undefined if the store cannot keep pieces. */
  async createLink(grant: PieceGrant, isNew = false): Promise<Fields<PieceLink> | undefined> {
    const { file, number } = grant;
    const stored = isNew ? [] : await this.#files.getPieces(file).list(file.key);
    if (stored === undefined) return undefined;
    return { ...this.#sign(grant), offset: sumSizes(selectReceived(stored, number)) };
  }

  /** An encrypted upload cannot go straight to the bucket, so a whole part arrives as one piece. */
  createPartLink(grant: PieceGrant & { readonly sha256: string }): Fields<PartLink> {
    const link = this.#sign(grant);
    return { ...link, url: `${link.url}?offset=0&sha256=${encodeURIComponent(grant.sha256)}` };
  }

  /** The token is in a header, because proxies log URLs. */
  #sign(grant: PieceGrant): Pick<Plain<PartLink>, 'number' | 'url' | 'headers'> {
    const { file, number } = grant;
    const url = `/v1/files/${file.key}/${number}/pieces`;
    const expiresMs = this.#clock.nowMs() + LINK_TTL_MS;
    const token = this.#cipher.seal(url, { ...grant, expiresMs });
    const headers = [{ name: 'authorization', value: `Bearer ${token.toString('base64url')}` }];
    return { number, url, headers };
  }

  /** Throws TOKEN_INVALID or TOKEN_EXPIRED if the check fails. */
  verify({ path, token }: UploadPieceLink): PieceGrant {
    type Token = PieceGrant & { readonly expiresMs: number };
    let grant: Token;
    try {
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only `#sign` has the secret
      grant = this.#cipher.open(path, Buffer.from(token, 'base64url')) as Token;
    } catch {
      throw new ParleyError(
        'TOKEN_INVALID',
        'the Authorization header is missing or wrong: send the headers that came with this link',
      );
    }
    if (grant.expiresMs <= this.#clock.nowMs())
      throw new ParleyError('TOKEN_EXPIRED', 'this link has expired: request a new one');
    return grant;
  }

  /** Rejects with VERSION_CONFLICT unless the piece starts where the received ones end. Without `target`, only the store is used. */
  async append(grant: PieceGrant, piece: UploadPiece, target?: PartTarget): Promise<void> {
    const { file, number, media } = grant;
    const { offset, bytes, sha256 } = piece;
    const leftBytes = getPartSize(file.sizeBytes, number) - offset;
    if (bytes.length > leftBytes) throw badField('offset', 'puts the piece beyond its part');
    if (bytes.length < Math.min(leftBytes, PIECE_BYTES_MIN))
      throw badField('body', `must have ${PIECE_BYTES_MIN} bytes or more, unless it ends the part`);
    if (!sameBytes(hash(bytes), sha256))
      throw new ParleyError(
        'CHECKSUM_MISMATCH',
        'the piece was corrupted in transit: upload it again',
      );
    await this.#pool.run(media?.owner ?? file.key, () => this.#store(grant, piece, target));
  }

  async #store(grant: PieceGrant, piece: UploadPiece, target?: PartTarget): Promise<void> {
    const { file, number } = grant;
    const pieces = this.#files.getPieces(file);
    await target?.requireOpen();
    // A whole part works even if the bucket cannot be listed.
    if (isEncryptedUpload(file) && piece.bytes.length === getPartSize(file.sizeBytes, number))
      return this.#assemble(grant, [], piece, target);
    const stored = await pieces.list(file.key);
    if (stored === undefined)
      throw new ParleyError(
        'FEATURE_DISABLED',
        'the server may not list its bucket: upload whole parts instead',
      );
    const received = selectReceived(stored, number);
    if (piece.offset !== sumSizes(received)) throw offsetError(sumSizes(received));
    // An upload keeps the pieces of only one part, which bounds the space that they take.
    await this.#remove(
      file,
      stored.filter((each) => !received.includes(each)),
    );
    if (piece.offset + piece.bytes.length === getPartSize(file.sizeBytes, number))
      return this.#assemble(grant, received, piece, target);
    const position = (number - 1) * PART_BYTES + piece.offset;
    await pieces.put(file.key, position, piece.bytes);
    // An upload that ended in the meantime has removed only the pieces that existed then.
    await target?.requireOpen().catch(async (error: unknown) => {
      if (toParleyError(error).reason === 'MEDIA_UNKNOWN') await pieces.remove(file.key, position);
      throw error;
    });
  }

  async #assemble(
    { file, number, sha256 }: PieceGrant,
    received: readonly StoredPiece[],
    last: UploadPiece,
    target?: PartTarget,
  ): Promise<void> {
    const files = this.#files;
    const bytes = Buffer.alloc(last.offset + last.bytes.length);
    bytes.set(last.bytes, last.offset);
    let isIntact = true;
    await runInBatches(received, async ({ position, sizeBytes }) => {
      const content = await files.getPieces(file).read(file.key, position);
      if (content?.length === sizeBytes) bytes.set(content, position % PART_BYTES);
      else isIntact = false;
    });
    if (!isIntact || (sha256 !== undefined && hash(bytes).toString('base64') !== sha256)) {
      await this.#remove(file, received);
      throw offsetError(0);
    }
    await (target?.storePart(bytes) ??
      files.put(file, { number, sizeBytes: bytes.length, sha256: hash(bytes) }, bytes));
    // The next piece or the end of the upload removes any that remain.
    await this.#remove(file, received).catch(() => undefined);
  }

  #remove(file: FileRef, pieces: readonly StoredPiece[]): Promise<void> {
    const store = this.#files.getPieces(file);
    return runInBatches(pieces, ({ position }) => store.remove(file.key, position));
  }
}

export function getPieceBytesMax({ file }: PieceGrant): number {
  return isEncryptedUpload(file) ? PART_BYTES : PIECE_BYTES_MAX;
}

/** Returns the pieces that follow each other without a gap from the start of the part. */
function selectReceived(stored: readonly StoredPiece[], number: number): readonly StoredPiece[] {
  const received: StoredPiece[] = [];
  let next = (number - 1) * PART_BYTES;
  for (const piece of stored.toSorted((a, b) => a.position - b.position))
    if (piece.position === next) {
      received.push(piece);
      next += piece.sizeBytes;
    }
  return received;
}

function sumSizes(pieces: readonly StoredPiece[]): number {
  return pieces.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

function hash(bytes: Uint8Array): Buffer {
  return createHash('sha256').update(bytes).digest();
}

async function runInBatches<T>(
  items: readonly T[],
  run: (item: T) => Promise<void>,
): Promise<void> {
  for (let at = 0; at < items.length; at += STORE_CALLS_MAX)
    await Promise.all(items.slice(at, at + STORE_CALLS_MAX).map(run));
}

function offsetError(offset: number): ParleyError {
  const message = `the server has ${offset} bytes of this part: continue from that offset`;
  return new ParleyError('VERSION_CONFLICT', message, { offset: String(offset) });
}
