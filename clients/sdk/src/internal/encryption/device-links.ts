/**
 * The URLs that are encoded in device-linking QR codes and opened by a phone's camera app. The code is in the fragment,
 * which browsers never send to the server.
 */

/** `approve` is for a QR code shown by the new device, and `link` is for one shown by an existing device. */
export type LinkAction = 'approve' | 'link';

export interface DeviceLink {
  readonly action: string;
  readonly code: string;
}

const LINK = /^[^#]*#\/device\/(approve|link)\/((?:[0-9A-Z]{4}-){3}[0-9A-Z]{4})$/;

export function buildDeviceLink(origin: string, action: LinkAction, code: string): string {
  return `${origin}/#/device/${action}/${code}`;
}

/** Accepts a whole URL or its fragment. */
export function parseDeviceLink(url: string): DeviceLink | undefined {
  const [, action, code] = LINK.exec(url) ?? [];
  return action === undefined || code === undefined ? undefined : { action, code };
}

export function splitIntoGroups(text: string, size: number): string[] {
  return text.replaceAll(/[^\dA-Za-z]/g, '').match(new RegExp(`.{1,${size}}`, 'g')) ?? [];
}
