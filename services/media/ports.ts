/** The media service's dependencies: file storage, tables and message contents. */

/** A separately uploaded section of a file. Every part except the last has a size of PART_BYTES. */
export interface Part {
  /** Starts at 1. */
  readonly number: number;
  readonly sizeBytes: number;
  readonly sha256: Uint8Array;
}

/** Identifies a file in its store, including while it is being uploaded. */
export interface FileRef {
  /** Letters, digits and hyphens. */
  readonly key: string;
  /** The store's ID for the upload, or '' if the store does not need one. */
  readonly uploadId: string;
  readonly sizeBytes: number;
}

/** The URL that a client uploads to, and the headers that it must send. */
export interface PartLink {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
}

/** How a browser should handle a file. */
export interface ServeOptions {
  readonly mimeType: string;
  /** Empty if the file has no name. */
  readonly name: string;
  /** If false, the file is downloaded and never displayed. */
  readonly isInline: boolean;
  readonly expiresMs: number;
  /** Shared caches may keep the response until the link expires. */
  readonly isViaCdn?: boolean;
}

export interface ByteRange {
  readonly from: number;
  /** Exclusive. */
  readonly until: number;
}

export interface StoredPiece {
  /** The offset of the piece's first byte in the file. */
  readonly position: number;
  readonly sizeBytes: number;
}

/** Temporary storage for a part that arrives in pieces. Finishing or removing a file also removes its pieces. */
export interface PieceStore {
  /** Returns undefined if the store cannot be listed. */
  list(key: string): Promise<readonly StoredPiece[] | undefined>;
  /** Atomically replaces any piece at this position. */
  put(key: string, position: number, bytes: Uint8Array): Promise<void>;
  /** Returns undefined if the piece is missing or damaged. */
  read(key: string, position: number): Promise<Uint8Array | undefined>;
  /** Idempotent. */
  remove(key: string, position: number): Promise<void>;
  /** Removes the older pieces that have outlived their upload, which a crash can cause. */
  removeOrphans(beforeMs: number): Promise<void>;
}

/** File storage: a local directory or a bucket. */
export interface FileStore {
  readonly pieces: PieceStore;
  /** Starts an upload and returns its `uploadId`. */
  begin(key: string): Promise<string>;
  /** Returns false if the store does not verify or list the hashes of this upload's parts. */
  verifiesHashes(file: FileRef): boolean;
  /** Returns the latest time, up to `wantedMs`, until which a new link can work. */
  limitLinkExpiry(wantedMs: number): Promise<number>;
  /** Returns an upload URL for this part. If the store verifies hashes, it rejects any content that does not match. */
  createPartLink(file: FileRef, part: Part, expiresMs: number): Promise<PartLink>;
  /** Stores a part uploaded through this server. Can reject with CHECKSUM_MISMATCH. */
  put(file: FileRef, part: Part, bytes: Uint8Array): Promise<void>;
  /** Returns the stored parts, by number. */
  listParts(file: FileRef): Promise<readonly Part[]>;
  /** Assembles a file from its parts, which must all be stored. Idempotent. */
  finish(file: FileRef, parts: readonly Part[]): Promise<void>;
  createLink(file: FileRef, shown: ServeOptions): Promise<string>;
  /** Ends the file's download links, or reverses that. The other methods still find the file. Idempotent. */
  setLinksEnabled(file: FileRef, isEnabled: boolean): Promise<void>;
  read(file: FileRef, range?: ByteRange): AsyncIterable<Uint8Array>;
  /** Removes the file or its partial upload. Idempotent. */
  remove(file: FileRef): Promise<void>;
  /** Returns true if the finished file is stored with its full size. Rejects if the store is unavailable. */
  has(file: FileRef): Promise<boolean>;
  /** Returns the contents of OWNER_MARKER, or undefined if it does not exist. */
  readMarker(): Promise<string | undefined>;
  /** Replaces OWNER_MARKER atomically and durably. */
  writeMarker(text: string): Promise<void>;
}

export interface ProbedStore extends FileStore {
  /** True if any thread has found that the store does not respond. */
  readonly isHung?: boolean;
  /** Rejects only if the whole store is unavailable. */
  probe(): Promise<void>;
}

/** The object at the top of a store that names the installation that owns the store. */
export const OWNER_MARKER = 'parley-owner.json';

/** The maximum lifetime of a link. */
export const LINK_TTL_MS: number = 15 * 60_000;

const MIB = 1024 * 1024;
const SEAL_BYTES = 16;
/** The size of eight client-encrypted chunks, so that a client can re-encrypt one part independently of the others. */
export const PART_BYTES: number = 8 * (MIB + SEAL_BYTES);
/** nginx accepts a body of this size by default. */
export const PIECE_BYTES_MAX: number = MIB;
/** Limits the number of pieces in a part. A part's last piece can be smaller. */
export const PIECE_BYTES_MIN: number = 16 * 1024;

export function countParts(sizeBytes: number): number {
  return Math.max(1, Math.ceil(sizeBytes / PART_BYTES));
}

export function getPartSize(sizeBytes: number, number: number): number {
  return Math.min(PART_BYTES, sizeBytes - (number - 1) * PART_BYTES);
}
