/** The media service interface that gateways call. IDs are strings, and owners are signed-in users. */
import type { FileKey } from '../../core/message-media.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type {
  CreateMediaRequest,
  MakeLinkCardResponse,
  PartHash,
  Upload,
} from '../../proto/gen/parley/client/v1/media_pb.ts';
import type { Media } from '../../proto/gen/parley/v1/types_pb.ts';
import type { TimePosition } from '../../core/time-pages.ts';
import type { Config } from '../../platform/config/config-table.ts';
import type { JobKind } from '../../platform/jobs/job.ts';

export type MediaSettings = Pick<
  Config,
  | 'mediaCdnUrl'
  | 'mediaFileBytesMax'
  | 'mediaUserBytesMax'
  | 'mediaTypes'
  | 'mediaRetentionMs'
  | 'mediaScanCommand'
>;

/** A message that is about to reference files. */
export interface MediaReferences {
  readonly mediaIds: readonly string[];
  /** The files that must pass the virus scan. Empty only for end-to-end encrypted content. */
  readonly keys: readonly FileKey[];
  /** Both IDs are raw bytes. */
  readonly conversation: Uint8Array;
  readonly clientMessageId: Uint8Array;
  /** For an edit, the sequence number of the edited message. Otherwise 0. */
  readonly sequence: number;
  /** Files uploaded by other users that the caller is allowed to read. */
  readonly readable: readonly string[];
}

export interface MediaProblem {
  readonly mediaId: string;
  /** `foreign`: another user uploaded the file, and the caller's read access has not been established. */
  readonly trouble: 'unknown' | 'not-ready' | 'foreign';
}

/** A message that references a file. */
export interface ReferencingMessage {
  readonly conversation: Uint8Array;
  readonly sequence: number;
}

export interface PlaintextLink {
  readonly mediaId: string;
  readonly token: string;
}

export interface PlaintextChunk {
  readonly bytes: Uint8Array;
  readonly chunkCount: number;
  /** The size of the whole decrypted file. */
  readonly fileBytes: number;
}

/** Every method rejects with MEDIA_UNKNOWN if the file does not exist or the caller is not allowed to modify it. */
export interface MediaService {
  /** Can reject with BAD_FIELD, MEDIA_TYPE, PAYLOAD_TOO_LARGE or QUOTA_EXCEEDED. */
  createMedia(
    owner: string,
    request: Plain<CreateMediaRequest>,
    isGuest?: boolean,
  ): Promise<Fields<Upload>>;
  openMediaParts(
    owner: string,
    mediaId: string,
    parts: readonly Plain<PartHash>[],
  ): Promise<Fields<Upload>>;
  /** Rejects with MEDIA_NOT_READY while parts are missing. Can also reject with CHECKSUM_MISMATCH. */
  completeMedia(owner: string, mediaId: string, sha256: Uint8Array): Promise<Fields<Media>>;
  /**
   * Does not check access. The caller must be authorized beforehand. The file must pass the virus scan with each of
   * `keys`, which come from the reader's message. Can reject with MEDIA_NOT_READY or BACKEND_UNAVAILABLE.
   */
  showMedia(mediaId: string, keys: readonly Uint8Array[]): Promise<Fields<Media>>;
  /** Like `showMedia`, but adds `plaintextUrl` if one of the keys decrypts the file or is empty. */
  showPlaintext(
    reader: string,
    mediaId: string,
    keys: readonly Uint8Array[],
  ): Promise<Fields<Media>>;
  /** Reads a chunk of a `plaintextUrl`, counted from 0. Can reject with TOKEN_INVALID or TOKEN_EXPIRED. */
  readPlaintext(link: PlaintextLink, number: number): Promise<PlaintextChunk>;
  isMediaOf(owner: string, mediaId: string): Promise<boolean>;
  /** Returns up to 50 messages that reference or used to reference the file, newest first. */
  placesOfMedia(mediaId: string): Promise<readonly ReferencingMessage[]>;
  /**
   * Retains these files for the message. If any file has a problem, none of the files are retained. Rejects with
   * MEDIA_NOT_READY during a virus scan, and with MESSAGE_REFUSED if a file does not pass it.
   */
  nameMedia(owner: string, naming: MediaReferences): Promise<readonly MediaProblem[]>;
  /** Notifies the service that a message might have stopped referencing its files. Sequence 0 means every message. */
  mediaChanged(place: ReferencingMessage): Promise<void>;
  deleteMedia(owner: string, mediaId: string): Promise<void>;
  /** Returns the URL of a profile or group image. The image is available to anyone who knows its ID. */
  getImageUrl(mediaId: string): Promise<string>;
  /** Stores a part uploaded through a gateway. The last part may be smaller than its declared size. */
  putMediaPart(owner: string, mediaId: string, number: number, bytes: Uint8Array): Promise<void>;
  /** Completes a file that is smaller than its declared size, and records its actual size. */
  setMediaSize(owner: string, mediaId: string, sizeBytes: number): Promise<void>;
  /** Lists the owner's files, newest first. */
  listMedia(owner: string, limit: number, after?: TimePosition): Promise<readonly ListedMedia[]>;
  /**
   * Creates a preview for a link that the user is typing. If the page cannot be fetched, the response does not include
   * a preview. Can reject with RATE_LIMITED or OVERLOADED.
   */
  makeLinkCard(owner: string, url: string): Promise<Fields<MakeLinkCardResponse>>;
}

/** Methods for callers on the same thread. */
export interface MediaReader {
  /** Returns the bytes of a file as they are served to users. Can reject with MEDIA_UNKNOWN. */
  readMedia(mediaId: string): Promise<AsyncIterable<Uint8Array>>;
  /** Reads a file that is under a hold, regardless of who deleted it. */
  readHeldMedia(mediaId: string): Promise<AsyncIterable<Uint8Array>>;
}

export interface ListedMedia {
  readonly mediaId: string;
  readonly uploaderId: string;
  readonly kind: string;
  /** The first message that referenced the file, or '' if the file was never referenced. */
  readonly messageId: string;
  readonly createTimeMs: number;
}

export const COLLECTION_JOB: JobKind = { name: 'removing unreferenced files', table: 'media_uses' };
export const FILE_NAMES_JOB: JobKind = { name: 'encrypting old file names', table: 'media' };
export const PROCESSING_JOB: JobKind = { name: 'processing uploaded files', table: 'media' };
