/** Streams a whole file into any file store, holding one part in memory. */
import { createHash } from 'node:crypto';
import { PART_BYTES, type FileStore, type Part } from './ports.ts';

/** Returns the size. Empty content stores nothing. A failure removes the file, even if it existed before. */
export async function writeWholeFile(
  store: FileStore,
  key: string,
  content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<number> {
  const uploadId = await store.begin(key);
  const sizeBytes = await uploadParts(store, key, uploadId, content).catch(
    async (error: unknown) => {
      await store.remove({ key, uploadId, sizeBytes: 0 }).catch(() => undefined);
      throw error;
    },
  );
  if (sizeBytes === 0) await store.remove({ key, uploadId, sizeBytes });
  return sizeBytes;
}

async function uploadParts(
  store: FileStore,
  key: string,
  uploadId: string,
  content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<number> {
  const parts: Part[] = [];
  let chunks: Uint8Array[] = [];
  let filled = 0;
  let sizeBytes = 0;
  const flush = async (): Promise<void> => {
    const bytes = Buffer.concat(chunks);
    chunks = [];
    filled = 0;
    sizeBytes += bytes.length;
    const sha256 = createHash('sha256').update(bytes).digest();
    const part = { number: parts.length + 1, sizeBytes: bytes.length, sha256 };
    await store.put({ key, uploadId, sizeBytes }, part, bytes);
    parts.push(part);
  };
  for await (const chunk of content)
    for (let at = 0; at < chunk.length;) {
      const taken = chunk.subarray(at, at + PART_BYTES - filled);
      chunks.push(taken);
      filled += taken.length;
      at += taken.length;
      if (filled === PART_BYTES) await flush();
    }
  if (filled > 0) await flush();
  if (sizeBytes > 0) await store.finish({ key, uploadId, sizeBytes }, parts);
  return sizeBytes;
}
