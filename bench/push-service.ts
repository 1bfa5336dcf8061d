/** A mock Web Push service that responds immediately. */
import { createECDH, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { call, type Account } from './accounts.ts';

interface PushServiceOptions {
  readonly getFailureStatus?: (index: number) => number | undefined;
  readonly host?: string;
}

/** Registers the accounts' devices, and returns a function that stops the service. `onPush` receives the account's index. */
export async function startPushService(
  url: string,
  accounts: readonly Account[],
  onPush: (index: number) => void,
  { getFailureStatus, host = '127.0.0.1' }: PushServiceOptions = {},
): Promise<() => void> {
  const service = createServer((request, response) => {
    request.resume();
    const index = Number(request.url?.slice(1));
    const failure = getFailureStatus?.(index);
    response.writeHead(failure ?? 201).end();
    if (failure === undefined) onPush(index);
  });
  await once(service.listen(0, host).unref(), 'listening');
  const { port } = service.address() as AddressInfo;
  // All devices share one key pair, because the notifications are never decrypted.
  const keys = {
    p256dh: createECDH('prime256v1').generateKeys().toString('base64url'),
    auth: randomBytes(16).toString('base64url'),
  };
  for (const [i, { accessToken: token, deviceId }] of accounts.entries()) {
    const subscription = JSON.stringify({ endpoint: `http://${host}:${port}/${i}`, keys });
    const body = { push: { provider: 'webpush', token: subscription } };
    const { status } = await call(url, 'PATCH', `/v1/devices/${deviceId}`, { body, token });
    if (status !== 200)
      throw new TypeError(`device registration failed with HTTP status ${status}`);
  }
  return () => {
    service.closeAllConnections();
    service.close();
  };
}
