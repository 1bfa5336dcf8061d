/** Opens the server's file store in a child process. */
import { DirectoryStore } from './adapters/directory-store.ts';
import type { FileStore } from './ports.ts';
import type { ProcessJob } from './process-job.ts';
import { SignedLinks } from './signed-links.ts';

export async function openStore(store: ProcessJob['store']): Promise<FileStore> {
  if ('s3Url' in store) {
    const { S3Store } = await import('./adapters/s3-store.ts');
    return new S3Store(store.s3Url, () => Date.now(), { withoutChecksums: true });
  }
  const { secret, linkKey } = store;
  const links = new SignedLinks(Buffer.from(linkKey, 'base64'));
  return new DirectoryStore({ ...store, secret: Buffer.from(secret, 'base64'), links });
}
