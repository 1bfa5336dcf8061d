/** The service worker repeats this name, because it cannot share a module with the page. */
export const STATE_CACHE = 'parley-notifications';

/** Sets the number on the installed app's icon. Many browsers lack the API or deny it, and then nothing happens. */
export function setIconBadge(count: number): void {
  if ('setAppBadge' in navigator) navigator.setAppBadge(count).catch(() => undefined);
}
