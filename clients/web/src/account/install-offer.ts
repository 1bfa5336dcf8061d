/** Keeps the browser's offer to install the app, which it makes only once and usually before sign-in. */
interface InstallOffer extends Event {
  prompt(): Promise<unknown>;
}

export const installation: { offer?: InstallOffer | undefined; isDone?: boolean } = {};

export function watchInstallOffer(): void {
  addEventListener('beforeinstallprompt', (event) => (installation.offer = event as InstallOffer));
  addEventListener('appinstalled', () => (installation.isDone = true));
}

export function getPlatform(): 'ios' | 'android' | 'desktop' {
  const { userAgent, maxTouchPoints } = navigator;
  // An iPad presents itself as a Mac.
  if (/iPhone|iPad/.test(userAgent) || (userAgent.includes('Macintosh') && maxTouchPoints > 1))
    return 'ios';
  return userAgent.includes('Android') ? 'android' : 'desktop';
}

export function isAppInstalled(): boolean {
  return (
    installation.isDone === true ||
    matchMedia('(display-mode: standalone)').matches ||
    ('standalone' in navigator && navigator.standalone === true)
  );
}
