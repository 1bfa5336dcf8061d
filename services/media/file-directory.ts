/** Opens the directory of uploaded files for each thread that serves it. */
import { DirectoryStore } from './adapters/directory-store.ts';
import { SignedLinks } from './signed-links.ts';

/** The configuration passed to every thread that serves a file directory. */
export interface DirectorySlice {
  readonly directory: string;
  readonly secret: Uint8Array;
  readonly linkKey: Uint8Array;
  readonly freePercentMin?: number | undefined;
}

export function openDirectoryStore({ linkKey, ...options }: DirectorySlice): {
  readonly files: DirectoryStore;
  readonly links: SignedLinks;
} {
  const links = new SignedLinks(linkKey);
  return { files: new DirectoryStore({ ...options, links }), links };
}
