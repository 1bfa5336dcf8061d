/** The cache in Cache Storage where the components keep viewed photos. */

export const PHOTO_CACHE = 'parley-photos';

export async function deletePhotoCache(): Promise<void> {
  try {
    await caches.delete(PHOTO_CACHE);
  } catch {
    // Cache Storage is missing outside secure pages, and rejects every call if the browser blocks storage.
  }
}
