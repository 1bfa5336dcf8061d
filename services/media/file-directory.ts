/** Opens the directory of uploaded files for each thread that serves it. */
import { hkdfSync } from 'node:crypto';
import { join } from 'node:path';
import { DirectoryStore } from './adapters/directory-store.ts';
import { SignedLinks } from './signed-links.ts';
import type { Config } from '../../server/config/config-table.ts';
import { takesFiles } from '../../server/config/media-settings.ts';

/** The configuration passed to every thread that serves a file directory. */
export interface DirectorySlice {
  readonly directory: string;
  readonly secret: Uint8Array;
  readonly linkKey: Uint8Array;
}

/** Returns the origins, other than this server, that clients upload files to and download files from. */
export function fileOrigins({ mediaS3Url, mediaCdnUrl }: Config): readonly string[] {
  const urls = [mediaS3Url.isEmpty() ? '' : mediaS3Url.reveal(), mediaCdnUrl];
  return urls.filter((url) => url !== '').map((url) => new URL(url).origin);
}

/** Returns undefined if files are stored elsewhere or uploads are disabled. */
export function directorySlice(config: Config, secret: Uint8Array): DirectorySlice | undefined {
  if (!takesFiles(config) || !config.mediaS3Url.isEmpty()) return undefined;
  const derived = (what: string): Uint8Array =>
    new Uint8Array(hkdfSync('sha256', secret, '', `parley.media.${what}.v1`, 32));
  return {
    directory: config.mediaDir || join(config.dataDir, 'media'),
    secret: derived('files'),
    linkKey: derived('links'),
  };
}

export function directoryStore({ directory, secret, linkKey }: DirectorySlice): {
  readonly files: DirectoryStore;
  readonly links: SignedLinks;
} {
  const links = new SignedLinks(linkKey);
  return { files: new DirectoryStore({ directory, secret, links }), links };
}
