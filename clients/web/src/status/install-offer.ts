/** Keeps the browser's offer to install the app, which it makes only once and usually before sign-in. */
interface InstallOffer extends Event {
  prompt(): Promise<unknown>;
}

export const installation: { offer?: InstallOffer | undefined; isDone?: boolean } = {};

export function watchInstallOffer(): void {
  addEventListener('beforeinstallprompt', (event) => (installation.offer = event as InstallOffer));
  addEventListener('appinstalled', () => (installation.isDone = true));
}
