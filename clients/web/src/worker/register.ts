/** Registers the service worker where browsers allow it, which is over TLS and on localhost. */
import { preferences } from '@parley/react/internal/ui/preferences.ts';
import { loadedLanguages } from '../i18n/load-catalog.ts';
import { toWorkerUrl } from './policy.ts';

/** Set once this browser needs a worker that can decrypt pushes. See load-decryptor.ts. */
export const DECRYPT_KEY = 'parley.decrypt';

export function startServiceWorker(): void {
  if (!('serviceWorker' in navigator)) return;
  const decrypt = preferences.get(DECRYPT_KEY) ? '&decrypt' : '';
  const url = `/service-worker.js?languages=${[...loadedLanguages].join()}${decrypt}`;
  const start = (): void => {
    // Failure is harmless: only offline startup depends on the service worker.
    navigator.serviceWorker.register(toWorkerUrl(url)).catch(() => undefined);
  };
  // The service worker's downloads must not delay the first paint.
  if (document.readyState === 'complete') start();
  else addEventListener('load', start, { once: true });
}
