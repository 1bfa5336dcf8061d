/** Keeps the memory that attachments need independent of their number and size. */
import { createHash } from 'node:crypto';
import { MIB } from '../../../core/units.ts';
import { toFileRef } from '../../media/file-names.ts';
import type { FileStore } from '../../media/ports.ts';
import type { Archive } from '../formats/archive.ts';
import type { ImportPort } from '../import/import-port.ts';

const SMALL_BYTES = MIB / 4;

/** Lets only one large file be read at a time, although the importer works on several conversations. */
export function readLargeFilesInTurn(archive: Archive): Archive {
  let queue: Promise<void> = Promise.resolve();
  async function* readInTurn(path: string): AsyncGenerator<Uint8Array> {
    const previous = queue;
    let release = (): void => undefined;
    queue = new Promise((resolve) => (release = resolve));
    await previous;
    try {
      yield* await archive.open(path);
    } finally {
      release();
    }
  }
  const open: Archive['open'] = async (path) =>
    (archive.files.get(path) ?? 0) > MIB ? readInTurn(path) : archive.open(path);
  return { ...archive, open };
}

/** The server converts each image in a process of its own, so this also leaves it room for its users' images. */
export function sendImagesInTurn(port: ImportPort): ImportPort {
  let queue: Promise<unknown> = Promise.resolve();
  const importFile: ImportPort['importFile'] = (request) => {
    if (request.data === undefined || !request.mimeType?.startsWith('image/'))
      return port.importFile(request);
    const response = queue.then(() => port.importFile(request));
    queue = response.catch(() => undefined);
    return response;
  };
  return { ...port, importFile };
}

/**
 * Writes large parts straight into a directory, as a client's upload does, so that the server does not have to copy and
 * encrypt them. This does not work for a bucket, because only the server knows the ID of the upload.
 */
export function writePartsDirectly(port: ImportPort, directory: FileStore): ImportPort {
  const importFile: ImportPort['importFile'] = async (request) => {
    const { part: number = 0, data, ...file } = request;
    if (data === undefined || data.length <= SMALL_BYTES) return port.importFile(request);
    const upload = await port.importFile(file);
    if (!upload.missing.includes(number)) return upload;
    const { mediaId } = upload;
    const sha256 = createHash('sha256').update(data).digest();
    await directory.put(
      toFileRef({ mediaId, uploadId: '', sizeBytes: file.sizeBytes ?? 0 }),
      { number, sizeBytes: data.length, sha256 },
      data,
    );
    return port.importFile(file);
  };
  return { ...port, importFile };
}
