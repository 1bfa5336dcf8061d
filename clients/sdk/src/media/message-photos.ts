/** Links each photo in Cache Storage to its message, so that the photo is deleted with the message. */
import { PHOTO_CACHE } from './photo-cache.ts';
import type { FilePlace } from './download.ts';
import { formatPlace } from './message-places.ts';

const PLACE_HEADER = 'parley-message';

/** Returns the key for storing a photo in `PHOTO_CACHE`. The SDK deletes the photo when the message leaves the device. */
export function createPhotoRequest(url: string, place: FilePlace): Request {
  return new Request(url, { headers: { [PLACE_HEADER]: formatPlace(place) } });
}

export async function deletePhotosAt(places: ReadonlySet<string>): Promise<void> {
  try {
    // Opening the cache would recreate it after a sign-out.
    if (!(await caches.has(PHOTO_CACHE))) return;
    const cache = await caches.open(PHOTO_CACHE);
    for (const request of await cache.keys())
      if (places.has(request.headers.get(PLACE_HEADER) ?? '')) await cache.delete(request);
  } catch {
    // Cache Storage is missing outside secure pages. A photo that stays cannot be decrypted without its message.
  }
}
