/** A mock Web Push service that responds immediately. */
import { createECDH, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { call, mapParallel, type Account } from '../users/accounts.ts';

interface PushServiceOptions {
  readonly getFailureStatus?: (index: number) => number | undefined;
  readonly host?: string;
  readonly port?: number;
}

export interface PushService {
  readonly url: string;
  readonly stop: () => void;
}

/** Registers the accounts' devices, and returns a function that stops the service. `onPush` receives the account's index. */
export async function startPushService(
  url: string,
  accounts: readonly Account[],
  onPush: (index: number) => void,
  options: PushServiceOptions = {},
): Promise<() => void> {
  const service = await listenForPushes(onPush, options);
  await registerDevices(url, accounts, service.url);
  return service.stop;
}

export async function listenForPushes(
  onPush: (index: number) => void,
  { getFailureStatus, host = '127.0.0.1', port = 0 }: PushServiceOptions = {},
): Promise<PushService> {
  const service = createServer((request, response) => {
    request.resume();
    const index = Number(request.url?.slice(1));
    const failure = getFailureStatus?.(index);
    response.writeHead(failure ?? 201).end();
    if (failure === undefined) onPush(index);
  });
  await once(service.listen(port, host).unref(), 'listening');
  return {
    url: `http://${host}:${(service.address() as AddressInfo).port}`,
    stop: () => {
      service.closeAllConnections();
      service.close();
    },
  };
}

export async function registerDevices(
  url: string,
  accounts: readonly Account[],
  serviceUrl: string,
): Promise<void> {
  // All devices share one key pair, because the notifications are never decrypted.
  const keys = {
    p256dh: createECDH('prime256v1').generateKeys().toString('base64url'),
    auth: randomBytes(16).toString('base64url'),
  };
  await mapParallel(accounts.length, async (i) => {
    const { accessToken: token, deviceId } = accounts[i] as Account;
    const subscription = JSON.stringify({ endpoint: `${serviceUrl}/${i}`, keys });
    const body = { push: { provider: 'webpush', token: subscription } };
    const { status } = await call(url, 'PATCH', `/v1/devices/${deviceId}`, { body, token });
    if (status !== 200)
      throw new TypeError(`device registration failed with HTTP status ${status}`);
  });
}
