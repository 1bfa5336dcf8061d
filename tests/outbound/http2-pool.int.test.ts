import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  constants,
  createSecureServer,
  type Http2SecureServer,
  type Http2ServerRequest,
  type Http2ServerResponse,
} from 'node:http2';
import type { AddressInfo } from 'node:net';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { classifyError } from '../../platform/outbound/http-outcome.ts';
import { PooledHttp } from '../../platform/outbound/pooled-http.ts';
import { Apns } from '../../services/push/providers/apns.ts';
import { createCertificate } from '../harness/peers/self-signed-certificate.ts';

const TARGET = { device: 'phone', provider: 'apns', token: 'ab', preview: 'full' } as const;
const MESSAGE = {
  kind: 'message',
  title: 'Ana',
  body: 'Hello',
  collapseId: 'chat',
  isQuiet: false,
  lifeMs: 60_000,
  badge: 1,
  data: {},
} as const;

describe('a pool of HTTP/2 connections', () => {
  const trusted = getCACertificates();
  let server: Http2SecureServer;
  let sessions: unknown[];
  let respond: (request: Http2ServerRequest, response: Http2ServerResponse) => void;
  let certificate: string;
  let origin: string;
  let time: VirtualTime;
  let http: PooledHttp;
  const post = (path = '/'): Promise<unknown> => http.post(origin + path, {}, 'body');

  beforeEach(async () => {
    const pair = await createCertificate();
    certificate = pair.cert + pair.key;
    setDefaultCACertificates([pair.cert]);
    sessions = [];
    server = createSecureServer(
      { ...pair, settings: { maxConcurrentStreams: 1 } },
      (request, response) => respond(request, response),
    ).on('session', (session) => sessions.push(session));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    origin = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
    time = new VirtualTime();
    http = new PooledHttp({ usesHttp2: true, timers: time });
  });
  afterEach(async () => {
    setDefaultCACertificates(trusted);
    await http.stop();
    server.close();
  });

  it('stops using a silent connection although another one responds', async () => {
    let ignored = 0;
    respond = ({ stream, url }, response) => {
      if (stream.session === sessions[0] && url !== '/first') ignored++;
      else response.end('ok');
    };
    await post('/first');
    const failed = assert.rejects(post(), { reason: 'DEADLINE' });
    await waitFor(() => ignored === 1);
    await post();
    assert.equal(sessions.length, 2);
    time.advanceSync(10_000);
    await failed;
    await Promise.race([post(), waitFor(() => ignored > 1 || sessions.length > 2)]);
    assert.deepEqual([ignored, sessions.length], [1, 3]);
  });

  it('does not report an interrupted stream or connection as an outage', async () => {
    respond = ({ stream }) => stream.close(constants.NGHTTP2_INTERNAL_ERROR);
    assert.equal(await post().catch(classifyError), 'unclear');
    respond = ({ stream }) => stream.session?.goaway(constants.NGHTTP2_INTERNAL_ERROR, stream.id);
    assert.equal(await post().catch(classifyError), 'unclear');
  });

  it('reconnects on request, but at most once a minute', async () => {
    respond = (_, response) => response.end('ok');
    const countAfterReconnect = async (): Promise<number> => {
      http.reconnect();
      await post();
      return sessions.length;
    };
    await post();
    assert.deepEqual([await countAfterReconnect(), await countAfterReconnect()], [2, 2]);
    time.advanceSync(60_000);
    assert.equal(await countAfterReconnect(), 3);
  });

  for (const [status, reason, next] of [
    [403, 'ExpiredProviderToken', 'taken'],
    [429, 'TooManyProviderTokenUpdates', 'taken'],
    [500, 'InternalServerError', 'taken'],
    [429, 'TooManyRequests', 'later'],
  ] as const)
    it(`${next === 'taken' ? 'leaves' : 'keeps'} an APNs connection that returns ${reason}`, async () => {
      respond = ({ stream }, response) =>
        stream.session === sessions[0]
          ? response.writeHead(status).end(JSON.stringify({ reason }))
          : response.end();
      const apns = new Apns({ url: origin, topic: 'org.example.chat', proof: { certificate } });
      const send = async (): Promise<string> => (await apns.send(TARGET, MESSAGE)).is;
      try {
        assert.deepEqual([await send(), await send()], ['later', next]);
      } finally {
        await apns.stop();
      }
    });
});
