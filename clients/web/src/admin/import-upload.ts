/** Uploads an export in parts. The upload outlives the import page, so the admin can use the rest of the client. */
import { computeBackoffMs } from '@parley/sdk/portable/backoff';
import { hashBytes, PartUploader, putPart } from '@parley/sdk/media';
import { useSyncExternalStore } from 'react';
import { getMetadata, getReason } from '@parley/react/internal/text/reason-text.ts';
import { type AdminClient, AdminError, getErrorText } from './admin-client.ts';
import { adminStrings } from './admin-strings.ts';
import type { ImportJob, PartLink } from './contract.ts';

export interface Upload {
  readonly file: File;
  readonly sentBytes: number;
  readonly isRetrying?: boolean;
  /** Set once the upload has given up. */
  readonly error?: string;
}

/** Enough for the server to restart. */
const TRIES_MAX = 12;
const WAIT_MS_MAX = 10_000;
const TEMPORARY = /^(BACKEND_UNAVAILABLE|DRAINING|OVERLOADED|RATE_LIMITED|DEADLINE)$/;
const HOST = {
  nowMs: (): number => performance.now(),
  after(ms: number, fn: () => void): () => void {
    const timer = setTimeout(fn, ms);
    return () => clearTimeout(timer);
  },
};

const listeners = new Set<() => void>();
let current: Upload | undefined;
let running: AbortController | undefined;

export function useUpload(): Upload | undefined {
  return useSyncExternalStore(subscribe, () => current);
}

/** Continues the server's upload if it is of the same file. */
export async function startUpload(admin: AdminClient, file: File): Promise<void> {
  running?.abort();
  running = new AbortController();
  const { signal } = running;
  const show = (upload: Upload | undefined): void => {
    if (!signal.aborted) publish(upload);
  };
  const uploader = new PartUploader({ url: location.href, host: HOST }, putPart);
  let sentBytes = 0;
  const retry = async <T>(call: () => Promise<T>): Promise<T> => {
    for (let tries = 1; ; tries++) {
      signal.throwIfAborted();
      try {
        return await call();
      } catch (error) {
        if (tries === TRIES_MAX || !TEMPORARY.test(getReason(error) ?? '')) throw error;
        show({ file, sentBytes, isRetrying: true });
        await new Promise((done) => setTimeout(done, computeBackoffMs(tries, 250, WAIT_MS_MAX)));
      }
    }
  };
  show({ file, sentBytes });
  try {
    const { jobId, partBytes = file.size, parts = [] } = await retry(() => openJob(admin, file));
    for (let number = 1; sentBytes < file.size; number++) {
      const bytes = await readPart(file.slice(sentBytes, sentBytes + partBytes));
      const sha256 = btoa(String.fromCharCode(...(await hashBytes(bytes))));
      const createLink = (): Promise<PartLink> =>
        retry(() => admin.call('CreateImportPartLink', { jobId, number, sha256 }));
      if (!parts.some((part) => part.number === number && part.sha256 === sha256))
        await uploader.upload({
          signal,
          sizeBytes: bytes.length,
          read: (from, until) => Promise.resolve(bytes.subarray(from, until)),
          openWhole: async () => toOwnOrigin(await createLink()),
          openPieces: async () => (await createLink()).pieces,
          progress: (sent) => show({ file, sentBytes: sentBytes + sent }),
          onRetry: () => show({ file, sentBytes, isRetrying: true }),
        });
      sentBytes += bytes.length;
      show({ file, sentBytes });
    }
    await retry(() => admin.call('CheckImportJob', { jobId }));
    show(undefined);
  } catch (error) {
    show({ file, sentBytes, error: explainFailure(error) });
  }
}

export function stopUpload(): void {
  running?.abort();
  publish(undefined);
}

async function openJob(admin: AdminClient, { name, size }: File): Promise<ImportJob> {
  const job = await admin.call('GetImportJob');
  // The hashes decide which parts to keep, so the name does not have to match.
  if (job.state === 'uploading' && job.sizeBytes === size) return job;
  return admin.call('CreateImportJob', { fileName: name, sizeBytes: size });
}

/** The admin may have opened the console at another address than the server's public URL. */
function toOwnOrigin(link: PartLink): PartLink {
  const path = link.pieces?.url;
  const start = path === undefined ? -1 : (link.url?.indexOf(path) ?? -1);
  return start > 0 ? { ...link, url: link.url?.slice(start) ?? '' } : link;
}

async function readPart(part: Blob): Promise<Uint8Array<ArrayBuffer>> {
  try {
    return new Uint8Array(await part.arrayBuffer());
  } catch {
    throw new AdminError('BAD_FIELD', adminStrings.importing.unreadable);
  }
}

function explainFailure(error: unknown): string {
  const { cause = '', status } = getMetadata(error);
  if (cause === 'upload_too_large') return adminStrings.importing.proxyLimit;
  if (!cause.startsWith('upload_')) return getErrorText(error);
  return status === undefined
    ? adminStrings.importing.interrupted
    : adminStrings.importing.rejected(status);
}

function publish(upload: Upload | undefined): void {
  current = upload;
  if (upload !== undefined && upload.error === undefined) addEventListener('beforeunload', warn);
  else removeEventListener('beforeunload', warn);
  for (const listener of listeners) listener();
}

function warn(event: BeforeUnloadEvent): void {
  event.preventDefault();
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}
