/** Sets the number on the installed app's icon. Many browsers lack the API or deny it, and then nothing happens. */
export function setIconBadge(count: number): void {
  if ('setAppBadge' in navigator) navigator.setAppBadge(count).catch(() => undefined);
}
