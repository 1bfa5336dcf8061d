/** Serves the other nodes during one backup: synchronizes them, and gives them access to the destination. */
import { EMPTY } from '../../../../core/bytes.ts';
import { invariant } from '../../../../core/invariant.ts';
import { CHUNK_BYTES, type CoordinatorSteps, type StepHandlers } from './backup-steps.ts';
import type { BackupStorage, StoredFile } from '../contract.ts';
import { readStoredFile } from '../store/read-stored-file.ts';

const PAGE_FILES = 2000;
const READABLE = /^(parts|backups)(\/\w[\w.]*)*$/;
const WRITABLE = /^parts\/[\da-f]\/[\da-f]{64}$/;

interface Listing {
  readonly files: AsyncIterator<StoredFile>;
  readonly page: number;
  readonly result: Promise<readonly StoredFile[]>;
}

export function createCoordinatorSteps(
  storage: BackupStorage,
): StepHandlers<keyof CoordinatorSteps> {
  const arrived = { ready: new Set<number>(), pinned: new Set<number>() };
  const transfers = new Map<number, { name: string; content: Uint8Array | undefined }>();
  const listings = new Map<string, Listing>();
  let settled = Promise.resolve();
  return {
    arrive: async ({ from, stage }) => ({ count: arrived[stage].add(from).size }),
    read: async ({ from, name, at }) => {
      invariant(READABLE.test(name), 'backup.relay-reads-backups');
      if (at === 0) transfers.set(from, { name, content: await readStoredFile(storage, name) });
      const content = transfers.get(from)?.content;
      return {
        bytes: content?.length ?? -1,
        data: content?.subarray(at, at + CHUNK_BYTES) ?? EMPTY,
      };
    },
    write: async ({ from, name, at, bytes }, { data }) => {
      invariant(WRITABLE.test(name), 'backup.relay-writes-parts');
      if (at === 0) transfers.set(from, { name, content: new Uint8Array(bytes) });
      const file = transfers.get(from);
      invariant(file?.name === name && file.content !== undefined, 'backup.chunks-in-order');
      file.content.set(data, at);
      if (at + data.length === bytes) await storage.write(name, file.content);
      return {};
    },
    settle: async () => {
      // A failure is final, because a second sync can succeed without writing anything.
      await (settled = settled.then(() => storage.settle()));
      return {};
    },
    list: async ({ from, folder, page }) => {
      invariant(READABLE.test(folder), 'backup.relay-lists-backups');
      const key = `${from} ${folder}`;
      let listing = page === 0 ? undefined : listings.get(key);
      if (listing?.page !== page) {
        const files = listing?.files ?? storage.list(folder)[Symbol.asyncIterator]();
        listing = { files, page, result: readPage(files) };
        listings.set(key, listing);
      }
      return { files: await listing.result };
    },
  };
}

async function readPage(files: AsyncIterator<StoredFile>): Promise<readonly StoredFile[]> {
  const page: StoredFile[] = [];
  while (page.length < PAGE_FILES) {
    const next = await files.next();
    if (next.done === true) break;
    page.push(next.value);
  }
  return page;
}
