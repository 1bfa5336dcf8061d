export { hashBytes } from './media/bytes.ts';
export { clientFiles } from './media/client-files.ts';
export { type FileShelf, memoryFiles } from './media/file-store.ts';
export { indexedDbFiles } from './media/indexeddb-files.ts';
export {
  type FilePlace,
  type MediaFiles,
  type MediaFilesOptions,
  mediaFiles,
  type OpenOptions,
} from './media/media-files.ts';
export { createPhotoRequest } from './media/message-photos.ts';
export { PartUploader } from './media/part-uploader.ts';
export { type PutPart, putPart } from './media/put-part.ts';
export { PHOTO_CACHE } from './media/photo-cache.ts';
