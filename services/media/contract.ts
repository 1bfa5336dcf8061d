/** The media service's settings, requests, results and jobs. */
import type { FileKey } from '../../core/message-media.ts';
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
