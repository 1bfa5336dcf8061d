import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { PooledHttp } from '../../platform/outbound/pooled-http.ts';
import { createCertificate } from '../system/self-signed-certificate.ts';

describe('a pool of HTTP/2 connections', () => {
  it('stops using a silent connection although another one responds', async () => {
    const pair = await createCertificate();
    const sessions: unknown[] = [];
    let ignored = 0;
    const server = createSecureServer(
      { ...pair, settings: { maxConcurrentStreams: 1 } },
      ({ stream, url }, response) => {
        if (stream.session === sessions[0] && url !== '/first') ignored++;
        else response.end('ok');
      },
    ).on('session', (session) => sessions.push(session));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const origin = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const time = new VirtualTime();
    const http = new PooledHttp({ usesHttp2: true, timers: time });
    const post = (path = '/'): Promise<unknown> => http.post(origin + path, {}, 'body');
    const trusted = getCACertificates();
    setDefaultCACertificates([pair.cert]);
    try {
      await post('/first');
      const failed = assert.rejects(post(), { reason: 'DEADLINE' });
      await waitFor(() => ignored === 1);
      await post();
      assert.equal(sessions.length, 2);
      time.advanceSync(10_000);
      await failed;
      await Promise.race([post(), waitFor(() => ignored > 1 || sessions.length > 2)]);
      assert.deepEqual([ignored, sessions.length], [1, 3]);
    } finally {
      setDefaultCACertificates(trusted);
      await http.stop();
      server.close();
    }
  });
});
