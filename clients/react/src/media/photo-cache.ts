/**
 * Stores viewed photos for offline use. The SDK deletes a photo when its message leaves the device. Each photo is also
 * encrypted at rest with a key that is derived from its attachment, so a copy that a crash leaves behind is unreadable.
 */
import type { Attachment, Conversation } from '@parley/sdk';
import { createPhotoRequest, PHOTO_CACHE } from '@parley/sdk/media';

interface CacheSlot {
  readonly cache: Cache;
  readonly url: string;
  readonly key: CryptoKey;
}

interface PhotoMessage {
  readonly conversation: Conversation;
  readonly sequence: number;
}

const PHOTOS_MAX = 200;
const PHOTO_BYTES_MAX = 2 * 1024 * 1024;
const IV_BYTES = 12;

/** Falls back to `download` if the photo is not stored, or if storage is unavailable or corrupt. */
export async function loadPhoto(
  photo: Attachment,
  isThumbnail: boolean,
  message: PhotoMessage,
  download: () => Promise<Blob>,
): Promise<Blob> {
  // The cache is opened first, so that a download that finishes after sign-out cannot recreate it.
  const slot = await openSlot(getSecret(photo, isThumbnail)).catch(() => undefined);
  if (slot === undefined) return download();
  const stored = await readPhoto(slot).catch(() => undefined);
  if (stored !== undefined) return stored;
  const blob = await download();
  if (blob.size <= PHOTO_BYTES_MAX) writePhoto(slot, blob, message).catch(() => undefined);
  return blob;
}

/** A sender can pair any thumbnail with any photo, so the copy of a thumbnail depends on both. */
function getSecret(photo: Attachment, isThumbnail: boolean): string {
  const { mediaId, key = '', sizeBytes = Infinity, thumbnail } = photo;
  // The server has its own thumbnail of a large unencrypted photo.
  const isSame = thumbnail === undefined && (key !== '' || sizeBytes <= PHOTO_BYTES_MAX);
  return isThumbnail && !isSame
    ? JSON.stringify([mediaId, key, thumbnail?.mediaId, thumbnail?.key])
    : `${mediaId} ${key}`;
}

async function openSlot(secret: string): Promise<CacheSlot> {
  const cache = await caches.open(PHOTO_CACHE);
  const hash = await crypto.subtle.digest('SHA-512', new TextEncoder().encode(secret));
  const usages: KeyUsage[] = ['encrypt', 'decrypt'];
  return {
    cache,
    url: `/photos/${new Uint32Array(hash, 32).join('-')}`,
    key: await crypto.subtle.importKey('raw', hash.slice(0, 32), 'AES-GCM', false, usages),
  };
}

async function readPhoto({ cache, url, key }: CacheSlot): Promise<Blob | undefined> {
  const stored = await (await cache.match(url))?.blob();
  if (stored === undefined) return undefined;
  const bytes = await stored.arrayBuffer();
  const iv = bytes.slice(0, IV_BYTES);
  const photo = await crypto.subtle.decrypt({ name: 'AES-GCM', iv }, key, bytes.slice(IV_BYTES));
  return new Blob([photo], { type: stored.type });
}

async function writePhoto(
  { cache, url, key }: CacheSlot,
  photo: Blob,
  message: PhotoMessage,
): Promise<void> {
  // Nothing would report the deletion of a message that is not cached, such as an old one in the gallery.
  if (!(await isCached(message))) return;
  const iv = crypto.getRandomValues(new Uint8Array(IV_BYTES));
  const bytes = await crypto.subtle.encrypt(
    { name: 'AES-GCM', iv },
    key,
    await photo.arrayBuffer(),
  );
  const { conversation, sequence } = message;
  const request = createPhotoRequest(url, { conversationId: conversation.id, sequence });
  await cache.put(request, new Response(new Blob([iv, bytes], { type: photo.type })));
  // The message may have been removed meanwhile.
  if (!(await isCached(message))) await cache.delete(url);
  for (const oldest of (await cache.keys()).slice(0, -PHOTOS_MAX)) await cache.delete(oldest);
}

async function isCached({ conversation, sequence }: PhotoMessage): Promise<boolean> {
  const [message] = await conversation.readCached(sequence, sequence);
  return message?.content !== undefined && message.deleted !== true;
}
