/** Loads the code that attaches a file. A host has no service worker to supply it once the user is offline. */
export function preloadForOffline(): void {
  void Promise.allSettled([
    import('../composer/composer-menu.tsx'),
    import('../media/prepare.ts'),
    import('../media/downscale.ts'),
  ]);
}
