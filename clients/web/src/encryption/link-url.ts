/**
 * The URLs that are encoded in device-linking QR codes and opened by a phone's camera app. The code is in the fragment,
 * which browsers never send to the server.
 */

/** `approve` is for a QR code shown by the new device, and `link` is for one shown by an existing device. */
export type LinkAction = 'approve' | 'link';

const LINK = /^#\/device\/(approve|link)\/((?:[0-9A-Z]{4}-){3}[0-9A-Z]{4})$/;

export function buildDeviceLink(action: LinkAction, code: string): string {
  return `${location.origin}/#/device/${action}/${code}`;
}

/** Returns the link that the page was opened with, and removes its code from the URL. */
export function takeDeviceLink(): { readonly action: string; readonly code: string } | undefined {
  const [, action, code] = LINK.exec(location.hash) ?? [];
  if (action === undefined || code === undefined) return undefined;
  history.replaceState(null, '', '#/');
  return { action, code };
}
