/** The authentication session of `expo-web-browser`. */
import { Platform } from 'react-native';
import { deviceState, getDevice } from '../device.ts';

interface SystemBrowser {
  /** Acts as the user, and returns the link that leaves the browser, or undefined to close it. */
  visit?: (url: string) => Promise<string | undefined>;
}

export const systemBrowser = deviceState('systemBrowser', (): SystemBrowser => ({}));

export async function openAuthSessionAsync(url: string, redirectUrl: string) {
  const link = await systemBrowser().visit?.(url);
  if (Platform.OS === 'ios') {
    // ASWebAuthenticationSession matches only the scheme, and the app receives no `url` event.
    const isCallback = link?.startsWith(`${redirectUrl.split(':')[0]}:`);
    return isCallback ? { type: 'success', url: link } : { type: 'cancel' };
  }
  if (link !== undefined) getDevice().events.emit('url', { url: link });
  return link?.startsWith(redirectUrl) ? { type: 'success', url: link } : { type: 'dismiss' };
}
