/** Creates a provider from an application's credentials. Only the operator's settings can name a host. */
import type { Config } from '../../../platform/config/config-table.ts';
import { REAL_CLOCK } from '../../../platform/system/real-time.ts';
import type { PushCredentials } from '../../accounts/applications/contract.ts';
import type { MobileProvider, Provider } from '../contract.ts';

export type PushUrls = Pick<Config, 'apnsUrl' | 'fcmUrl'>;

export async function createOwnProvider(
  name: MobileProvider,
  { apns, fcm }: PushCredentials,
  urls: PushUrls,
): Promise<Provider | undefined> {
  if (name === 'apns') {
    if (apns === undefined) return undefined;
    const { Apns } = await import('./apns.ts');
    return new Apns({
      url: getApnsUrl(urls.apnsUrl, apns.sandbox),
      topic: apns.topic,
      proof: apns,
    });
  }
  if (fcm === undefined) return undefined;
  const { Fcm } = await import('./fcm.ts');
  const account = {
    project_id: fcm.projectId,
    client_email: fcm.clientEmail,
    private_key: fcm.key,
    ...(fcm.keyId === '' ? {} : { private_key_id: fcm.keyId }),
    token_uri: getTokenUrl(urls.fcmUrl),
  };
  return new Fcm({ account, url: urls.fcmUrl, clock: REAL_CLOCK });
}

/** The server's own app may use the other environment. A relay or mock receives both. */
export function getApnsUrl(configured: string, isSandbox: boolean): string {
  const url = new URL(configured);
  if (!url.hostname.endsWith('.push.apple.com')) return configured;
  url.hostname = isSandbox ? 'api.sandbox.push.apple.com' : 'api.push.apple.com';
  return url.origin;
}

export function getTokenUrl(fcmUrl: string): string {
  const isGoogle = new URL(fcmUrl).hostname.endsWith('.googleapis.com');
  return `${isGoogle ? 'https://oauth2.googleapis.com' : fcmUrl}/token`;
}
