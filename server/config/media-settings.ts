/** Settings for uploaded files. Part of the configuration table (config-table.ts). */
import { constants } from 'node:os';
import { choice, integer, live, path, site, text, type EntryOf } from './config-entry.ts';
import type { Secret } from '../../services/system/secret.ts';
import { DAY, GIB } from '../../core/units.ts';
import { hkdfSync } from 'node:crypto';
import { join } from 'node:path';
import type { DirectorySlice } from '../../services/media/file-directory.ts';

export interface MediaConfig {
  readonly mediaDir: string;
  readonly mediaS3Url: Secret;
  readonly mediaCdnUrl: string;
  readonly mediaFileBytesMax: number;
  readonly mediaUserBytesMax: number;
  readonly mediaTypes: readonly string[];
  readonly mediaRetentionMs: number;
  readonly mediaScanCommand: string;
  readonly mediaPriority: 'low' | 'normal';
  readonly cardsPrivate: 'off' | 'on';
}

export const MEDIA_SETTINGS: { readonly [N in keyof MediaConfig]: EntryOf<MediaConfig[N]> } = {
  mediaDir: path(
    '',
    'Directory for uploaded files, which are encrypted at rest. If empty, `media` in the data directory is used. A cluster needs a shared directory, such as a network drive, or `PARLEY_MEDIA_S3_URL`; otherwise uploads are disabled.',
  ),
  mediaS3Url: {
    type: 'secret',
    default: '',
    unit: 'URL',
    pattern: /^$|^https?:\/\/[^\s:/@]+:[^\s@]+@[^\s/@]+\/[^\s/?]+\/?(\?region=[\w-]+)?$/,
    reloadable: false,
    doc: 'URL of an S3-compatible bucket for uploaded files: `https://KEY:SECRET@s3.example.org/bucket?region=eu-central-1`. Clients access the bucket directly, so it must be reachable from them. Its CORS rules must allow `GET` and `PUT` with the `x-amz-checksum-sha256` header from the web client’s origin. If empty, files are stored in a directory.',
  },
  mediaCdnUrl: site(
    'URL of a CDN in front of this server or the bucket, used for downloads. The CDN must forward paths and query strings unchanged and include both in its cache key. If empty, files are downloaded directly.',
  ),
  mediaFileBytesMax: live(
    integer(2 * GIB, 'bytes', { min: 1, max: 80_000_000_000 }, 'Maximum size of an uploaded file.'),
  ),
  mediaUserBytesMax: live(
    integer(
      20 * GIB,
      'bytes',
      { min: 0, max: 1_000_000_000_000_000 },
      'Storage quota per user. Uploads above it fail with QUOTA_EXCEEDED.',
    ),
  ),
  mediaTypes: {
    type: 'list',
    default: ['*'],
    unit: 'types',
    pattern: /^(\*|[a-z]+\/\*|[a-z]+\/[a-z0-9.+-]+)$/,
    reloadable: true,
    doc: 'Allowed media types for uploads, as declared by the sender, such as `image/*,application/pdf`. `*` allows all types. If empty, uploads are disabled.',
  },
  mediaRetentionMs: live(
    integer(
      0,
      'ms',
      { min: 0, max: 36_500 * DAY },
      'File retention period. Older files are deleted, and their messages remain. 0 keeps files as long as a message references them.',
    ),
  ),
  mediaScanCommand: text(
    '',
    /^[^\n]*$/,
    'command',
    'Shell command that scans each file before it becomes available, such as `clamdscan --no-summary -`. It reads the file from standard input and must exit with 0 to accept it or 1 to reject it. End-to-end encrypted files cannot be scanned. If empty, files are not scanned.',
  ),
  mediaPriority: choice(
    ['low', 'normal'],
    'CPU priority of the processes that create thumbnails, video renditions and the images of link previews. `low` keeps message latency down. Use `normal` if other programs keep every core busy, because each image then waits 15 s for a retry at normal priority, and videos get no renditions.',
  ),
  cardsPrivate: choice(
    ['off', 'on'],
    'Whether to generate link previews for loopback and private network addresses. With `on`, any user can see the titles and images of internal pages that this server can reach. `PARLEY_FEATURES_OFF=cards` disables all link previews.',
  ),
};

/** The scheduling priority of media processes, in the form that `os.setPriority` expects. */
export function mediaPriorityOf({ mediaPriority }: Pick<MediaConfig, 'mediaPriority'>): number {
  const { PRIORITY_LOW, PRIORITY_NORMAL } = constants.priority;
  return mediaPriority === 'low' ? PRIORITY_LOW : PRIORITY_NORMAL;
}

/** Whether this server accepts uploads, which requires storage that all its nodes can reach. */
export function takesFiles(
  config: Pick<MediaConfig, 'mediaS3Url' | 'mediaDir' | 'mediaTypes'> & {
    readonly clusterNodes: readonly string[];
  },
): boolean {
  const hasPlace =
    !config.mediaS3Url.isEmpty() || config.mediaDir !== '' || config.clusterNodes.length === 0;
  return config.mediaTypes.length > 0 && hasPlace;
}

/** Returns the origins, other than this server, that clients upload files to and download files from. */
export function fileOrigins({ mediaS3Url, mediaCdnUrl }: MediaConfig): readonly string[] {
  const urls = [mediaS3Url.isEmpty() ? '' : mediaS3Url.reveal(), mediaCdnUrl];
  return urls.filter((url) => url !== '').map((url) => new URL(url).origin);
}

/** Returns undefined if files are stored elsewhere or uploads are disabled. */
export function directorySlice(
  config: MediaConfig & { readonly dataDir: string; readonly clusterNodes: readonly string[] },
  secret: Uint8Array,
): DirectorySlice | undefined {
  if (!takesFiles(config) || !config.mediaS3Url.isEmpty()) return undefined;
  const derived = (what: string): Uint8Array =>
    new Uint8Array(hkdfSync('sha256', secret, '', `parley.media.${what}.v1`, 32));
  return {
    directory: config.mediaDir || join(config.dataDir, 'media'),
    secret: derived('files'),
    linkKey: derived('links'),
  };
}
