/** Random access to a stored file. */
import { buffer } from 'node:stream/consumers';
import type { ByteSource } from '../../core/portable/media/location-metadata.ts';
import type { FileRef, FileStore } from './ports.ts';

export function createByteSource(files: Pick<FileStore, 'read'>, file: FileRef): ByteSource {
  return { size: file.sizeBytes, read: (from, until) => buffer(files.read(file, { from, until })) };
}
