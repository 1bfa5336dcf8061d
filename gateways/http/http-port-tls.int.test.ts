import assert from 'node:assert/strict';
import { randomBytes, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { request as httpsRequest } from 'node:https';
import { connect as connectTcp } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, type TLSSocket } from 'node:tls';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { WebSocket } from 'ws';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { createNodeCertificates } from '../../cluster/links/node-certificates.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import { ListeningFixture } from '../testing/listening-fixture.ts';
import { TlsCertificate } from './tls-certificate.ts';

describe('TLS on the HTTP port (R114)', () => {
  const fixture = new ListeningFixture();
  let dir = '';
  let certificate: TlsCertificate;
  const warnings: string[] = [];
  const files = (): { settings: string; certFile: string; keyFile: string } => ({
    settings: 'PARLEY_TLS',
    certFile: join(dir, 'cert.pem'),
    keyFile: join(dir, 'key.pem'),
  });

  /** Replaces the certificate and key with a new pair. */
  async function renew(parts: readonly ('cert' | 'key')[] = ['cert', 'key']): Promise<void> {
    const made = await createNodeCertificates(randomBytes(32), REAL_CLOCK);
    if (parts.includes('cert')) writeFileSync(files().certFile, made.cert);
    if (parts.includes('key')) writeFileSync(files().keyFile, made.key);
  }

  beforeEach(async () => {
    dir = mkdtempSync(join(tmpdir(), 'parley-tls-'));
    warnings.length = 0;
    await renew();
    const log = { ...NOOP_LOGGER, warn: (message: string) => void warnings.push(message) };
    certificate = new TlsCertificate(files(), log);
    const handlePlaintext = (): Promise<{ status: number }> => Promise.resolve({ status: 308 });
    fixture.tls = { certificate, handlePlaintext };
    await fixture.open();
  });
  afterEach(async () => {
    await fixture.end();
    rmSync(dir, { recursive: true });
  });

  function dial(more: object = {}): TLSSocket {
    const { port } = new URL(fixture.url);
    const socket = connect({ port: Number(port), rejectUnauthorized: false, ...more });
    socket.on('error', () => undefined);
    return socket;
  }

  async function presented(socket: TLSSocket): Promise<string> {
    await once(socket, 'secureConnect');
    return socket.getPeerCertificate().fingerprint256;
  }

  it('serves HTTP/2, HTTP/1.1 and WebSockets, but not TLS 1.1', async () => {
    const session = connectHttp2(fixture.url, { rejectUnauthorized: false });
    const stream = session.request({ ':path': '/v1/meta' });
    const [headers] = (await once(stream, 'response')) as [Record<string, unknown>];
    assert.equal(headers[':status'], 200);
    assert.equal(session.alpnProtocol, 'h2');
    session.destroy();
    const request = httpsRequest(`${fixture.url}/v1/meta`, {
      rejectUnauthorized: false,
      agent: false,
    });
    const [answer] = (await once(request.end(), 'response')) as [{ statusCode: number }];
    assert.equal(answer.statusCode, 200);
    const url = `${fixture.url.replace('http', 'ws')}/v1/ws`;
    const socket = new WebSocket(url, 'parley.v1.json', { rejectUnauthorized: false });
    await once(socket, 'open');
    socket.terminate();
    const old = dial({ minVersion: 'TLSv1.1', maxVersion: 'TLSv1.1', ciphers: 'ALL:@SECLEVEL=0' });
    const [refused] = (await once(old, 'error')) as [Error];
    assert.match(refused.message, /alert protocol version|wrong version|unsupported protocol/i);
  });

  it('presents a renewed certificate to new clients without dropping existing ones', async () => {
    const before = dial({ ALPNProtocols: ['http/1.1'] });
    const first = await presented(before);
    certificate.reload();
    await renew();
    certificate.reload();
    const after = dial();
    assert.notEqual(await presented(after), first);
    after.destroy();
    before.write('GET /v1/meta HTTP/1.1\r\nhost: a\r\n\r\n');
    assert.match(String(((await once(before, 'data')) as [Buffer])[0]), /^HTTP\/1\.1 200/);
    before.destroy();
  });

  it('keeps the old certificate while the files do not match, and logs this once', async () => {
    const first = await presented(dial());
    await renew(['cert']);
    certificate.reload();
    assert.deepEqual(warnings, [], 'the key may be written the next moment');
    for (let i = 0; i < 3; i++) certificate.reload();
    assert.equal(warnings.length, 1);
    assert.equal(await presented(dial()), first);
    await renew();
    certificate.reload();
    assert.notEqual(await presented(dial()), first);
  });

  it('logs a renewal warning once, a week before the certificate expires', async () => {
    const weekAndDay = 8 * 24 * 3_600_000;
    const { validToDate } = new X509Certificate(certificate.current.cert);
    const { now } = Date;
    try {
      Date.now = () => validToDate.getTime() - weekAndDay;
      certificate.reload();
      assert.deepEqual(warnings, []);
      Date.now = () => validToDate.getTime() - weekAndDay / 2;
      for (let i = 0; i < 3; i++) certificate.reload();
      assert.deepEqual(warnings, ['the TLS certificate expires soon or has expired: renew it']);
    } finally {
      Date.now = now;
    }
  });

  it('returns an explanation to clients that connect without TLS, including WebSockets', async () => {
    for (const more of ['', 'upgrade: websocket\r\nconnection: upgrade\r\n']) {
      const peer = connectTcp(Number(new URL(fixture.url).port), '127.0.0.1');
      peer.write(`GET /v1/ws HTTP/1.1\r\nhost: a\r\n${more}\r\n`);
      assert.match(String(((await once(peer, 'data')) as [Buffer])[0]), /^HTTP\/1\.1 308/);
      peer.destroy();
    }
  });

  it('rejects an empty key file, and a CA file without certificates', () => {
    assert.throws(
      () => new TlsCertificate({ ...files(), keyFile: '/dev/null' }, NOOP_LOGGER),
      /are not a valid certificate and key pair/,
    );
    for (const caFile of ['/dev/null', files().keyFile])
      assert.throws(
        () => new TlsCertificate({ ...files(), caFile, caSetting: 'CLIENT_CA' }, NOOP_LOGGER),
        /CLIENT_CA: .* contains no certificate/,
      );
  });

  it('reports unusable files along with their setting', () => {
    const gone = { ...files(), keyFile: join(dir, 'gone.pem') };
    assert.throws(
      () => new TlsCertificate(gone, NOOP_LOGGER),
      /PARLEY_TLS_KEY_FILE: cannot read .*gone.pem: file not found; check the path/,
    );
    const swapped = { ...files(), certFile: files().keyFile, keyFile: files().certFile };
    assert.throws(
      () => new TlsCertificate(swapped, NOOP_LOGGER),
      /are not a valid certificate and key pair/,
    );
  });
});
