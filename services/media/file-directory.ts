/** Opens the directory of uploaded files for each thread that serves it. */
import { DirectoryStore } from './adapters/directory-store.ts';
import { SignedLinks } from './signed-links.ts';
import type { DirectorySlice } from '../../platform/config/media-settings.ts';

export function openDirectoryStore({ linkKey, ...options }: DirectorySlice): {
  readonly files: DirectoryStore;
  readonly links: SignedLinks;
} {
  const links = new SignedLinks(linkKey);
  return { files: new DirectoryStore({ ...options, links }), links };
}
