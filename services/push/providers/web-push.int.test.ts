import assert from 'node:assert/strict';
import { createECDH, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { describe, it } from 'mocha';
import { generateVAPIDKeys } from 'web-push';
import { REAL_NETWORK } from '../../../platform/outbound/public-address.ts';
import type { EncryptedContent, PushResult } from '../contract.ts';
import { TEST_MESSAGE } from '../notice-text.ts';
import { defaultContact, WebPush } from './web-push.ts';

type Send = (lifeMs?: number, encrypted?: EncryptedContent) => Promise<PushResult>;

async function withService(
  listener: RequestListener,
  work: (send: Send) => Promise<void>,
): Promise<void> {
  const service = createServer(listener).listen(0, '127.0.0.1');
  await once(service, 'listening');
  const { port } = service.address() as AddressInfo;
  const provider = new WebPush({
    keys: generateVAPIDKeys(),
    contact: 'mailto:parley@example.org',
    rules: { ...REAL_NETWORK, allowsPrivate: true },
    clock: { nowMs: Date.now, monotonicMs: () => performance.now() },
  });
  const keys = {
    p256dh: createECDH('prime256v1').generateKeys().toString('base64url'),
    auth: randomBytes(16).toString('base64url'),
  };
  const token = JSON.stringify({ endpoint: `http://127.0.0.1:${port}/one`, keys });
  const target = { device: 'one', provider: 'webpush', token, preview: 'full' } as const;
  try {
    await work((lifeMs = 1_000, encrypted) =>
      provider.send(target, { ...TEST_MESSAGE, lifeMs, encrypted }),
    );
  } finally {
    await provider.stop();
    service.closeAllConnections();
    service.close();
  }
}

function expectResult(
  [status, headers, body]: readonly [number, Record<string, string>, string],
  expected: PushResult,
): Promise<void> {
  return withService(
    (request, response) =>
      request.resume().once('end', () => response.writeHead(status, headers).end(body)),
    async (send) => assert.deepEqual(await send(), expected),
  );
}

describe('browser notifications', () => {
  it('do not treat a push service as unavailable when it closes a keep-alive connection', async () => {
    const seen = new Set<Socket>();
    let closed = 0;
    await withService(
      (request, response) => {
        if (seen.has(request.socket)) {
          closed++;
          request.socket.destroy();
          return;
        }
        seen.add(request.socket);
        request.resume().once('end', () => response.writeHead(201).end());
      },
      async (send) => {
        for (let i = 0; i < 3; i++) assert.equal((await send()).is, 'taken', String(i));
      },
    );
    assert.ok(closed > 0, 'connections are kept');
  });

  // https://github.com/SherClockHolmes/webpush-go/issues/23
  it('drop the commit and then the ciphertext if a device accepts less than 4 KiB', async () => {
    const sizes: number[] = [];
    const row = (length: number): EncryptedContent => ({
      ...{ senderUserId: 'usr_1', clientMessageId: '1', mlsEpoch: 1 },
      ciphertext: 'A'.repeat(length),
    });
    await withService(
      (request, response) => {
        const size = Number(request.headers['content-length']);
        sizes.push(Math.floor(size / 1_000));
        request.resume().once('end', () => response.writeHead(size > 3_070 ? 413 : 201).end());
      },
      async (send) => {
        for (const encrypted of [{ ...row(2_000), commit: row(1_000) }, row(3_000)])
          assert.equal((await send(1_000, encrypted)).is, 'taken');
      },
    );
    assert.deepEqual(sizes, [3, 2, 3, 0]);
  });

  // https://github.com/web-push-libs/web-push/issues/947
  it('reports the reason for a rejection, but no other content of the response', async () => {
    const rejected = (text: string): PushResult => ({ is: 'refused', text });
    await expectResult([403, {}, '{"reason":"BadJwtToken"}'], rejected('403 BadJwtToken'));
    await expectResult(
      [400, { 'x-wns-error-description': 'Bad TTL.' }, ''],
      rejected('400 Bad TTL.'),
    );
    await expectResult([403, {}, '{"reason":"<b>no</b>"}'], rejected('403'));
    await expectResult([406, {}, 'Not acceptable'], rejected('406'));
  });

  // https://github.com/web-push-libs/web-push-csharp/issues/93
  it('retries a notification that Edge’s push service throttled', () =>
    expectResult([406, { 'retry-after': '900', 'x-wns-status': 'appthrottled' }, ''], {
      is: 'later',
      failure: 'item',
      text: '406 appthrottled',
      retryAfterMs: 900_000,
    }));

  it('reports status 429 as throttling', () =>
    expectResult([429, {}, ''], {
      is: 'later',
      failure: 'unclear',
      text: '429',
      retryAfterMs: 0,
      isThrottled: true,
    }));

  it('sends a notification again without the topic that Apple rejected', async () => {
    const topics: unknown[] = [];
    await withService(
      (request, response) => {
        const { topic } = request.headers;
        topics.push(topic);
        const [status, body] =
          topic === undefined ? [201, ''] : [400, '{"reason":"BadWebPushTopic"}'];
        request.resume().once('end', () => response.writeHead(status).end(body));
      },
      async (send) => assert.equal((await send()).is, 'taken'),
    );
    assert.deepEqual(topics, [TEST_MESSAGE.collapseId, undefined]);
  });

  // https://github.com/web-push-libs/pywebpush/issues/162
  it('sends Edge’s push service a cache policy that matches the TTL', () =>
    withService(
      (request, response) => {
        const { ttl, 'x-wns-cache-policy': policy = 'cache' } = request.headers;
        const status = (ttl === '0') === (policy === 'no-cache') ? 201 : 400;
        request.resume().once('end', () => response.writeHead(status).end());
      },
      async (send) => {
        for (const lifeMs of [500, 5_000]) assert.equal((await send(lifeMs)).is, 'taken');
      },
    ));

  // https://github.com/web-push-libs/web-push/pull/787
  it('uses the public URL as the contact only if its host name is public', () => {
    assert.equal(defaultContact('https://chat.example.org'), 'https://chat.example.org');
    const hosts = [
      'localhost:8443',
      'chat',
      'chat.local',
      'chat.corp.internal',
      '10.0.0.1',
      '[::1]',
    ];
    for (const url of ['', 'http://chat.example.org', ...hosts.map((host) => `https://${host}`)])
      assert.equal(defaultContact(url), 'mailto:parley@example.org', url);
  });
});
