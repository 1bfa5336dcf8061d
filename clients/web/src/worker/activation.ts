/**
 * Resolves once the service worker is active or has failed to install. On a first visit, the worker downloads the whole
 * app first, and browsers reject a push subscription until then.
 */
export async function waitForWorker(): Promise<void> {
  if (!('serviceWorker' in navigator)) return;
  const registration = await navigator.serviceWorker.getRegistration();
  const worker = registration?.installing ?? registration?.waiting;
  if (!registration || !worker) return;
  while (registration.active === null && worker.state !== 'redundant')
    await new Promise((done) => worker.addEventListener('statechange', done, { once: true }));
}
