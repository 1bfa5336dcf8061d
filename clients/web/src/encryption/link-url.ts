import { type DeviceLink, parseDeviceLink } from '@parley/sdk/internal';

/** Returns the link that the page was opened with, and removes its code from the URL. */
export function takeDeviceLink(): DeviceLink | undefined {
  const link = parseDeviceLink(location.hash);
  if (link !== undefined) history.replaceState(null, '', '#/');
  return link;
}
