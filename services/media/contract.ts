/** The media service's settings and jobs. */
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

/** A rejected file can be scanned again after this long, or after a restart. */
export const RESCAN_MS: number = 10 * 60_000;

export const SAMPLES_REJECTED = 'the virus scanner rejected a harmless sample';

export const COLLECTION_JOB: JobKind = {
  name: 'removing unreferenced files',
  table: 'media_uses',
};
export const PROCESSING_JOB: JobKind = {
  name: 'processing uploaded files',
  table: 'media',
};
