/** TLS tests that the WebSocket port must pass regardless of which library serves it. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { createConnection, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, type ConnectionOptions, type TLSSocket } from 'node:tls';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { WebSocket } from 'ws';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import type { PortSockets } from '../../gateways/live/capacity.ts';
import { DEFAULT_LIMITS } from '../../gateways/testing/default-limits.ts';
import { runGateway, type RunningGateway } from '../../gateways/testing/running-gateway.ts';
import { TestClient } from '../../gateways/testing/test-client.ts';
import { TlsCertificate } from '../../gateways/http/tls-certificate.ts';
import type { LoadedUws } from '../../gateways/websocket/uws-library.ts';
import { WsTransport } from '../../gateways/websocket/ws-socket.ts';
import { openFastPort, type FastPort } from './fast-port.ts';

const OFFERED_PATH = '/v1/ws/offered';
const P256 = ['ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1'];

class TlsPortFixture {
  readonly dir = mkdtempSync(join(tmpdir(), 'parley-fast-tls-'));
  readonly files = { certFile: join(this.dir, 'leaf.crt'), keyFile: join(this.dir, 'leaf.key') };
  readonly running: RunningGateway = runGateway();
  readonly #uws: LoadedUws;
  readonly #webSockets = new WsTransport(this.running.gateway, this.running.addresses);
  readonly #opened: FastPort[] = [];
  certificate: TlsCertificate | undefined;

  constructor(uws: LoadedUws) {
    this.#uws = uws;
    this.issue('leaf');
  }

  issue(name: string, issuer?: string, key: readonly string[] = P256): void {
    const subject = ['-subj', `/CN=${name}`, '-addext', 'subjectAltName=IP:127.0.0.1'];
    const signer = issuer === undefined ? [] : ['-CA', `${issuer}.crt`, '-CAkey', `${issuer}.key`];
    const files = ['-nodes', '-keyout', `${name}.key`, '-out', `${name}.crt`];
    const args = ['req', '-x509', '-newkey', ...key, ...subject, ...signer, ...files];
    execFileSync('openssl', args, { cwd: this.dir, stdio: 'pipe' });
  }

  async open(port: number, defaultPort = 0): Promise<FastPort> {
    const certificate = new TlsCertificate({ settings: 'PARLEY_TLS', ...this.files }, NOOP_LOGGER);
    this.certificate = certificate;
    const opened = await openFastPort({
      uws: this.#uws,
      isOpened: true,
      defaultPort,
      isOffered: true,
      offer: { path: OFFERED_PATH, proof: 'b2' },
      acceptor: this.running.gateway,
      webSockets: this.#webSockets,
      host: '127.0.0.1',
      port,
      addresses: this.running.addresses,
      limits: DEFAULT_LIMITS,
      tls: { certificate, handlePlaintext: () => Promise.resolve({ status: 308 }) },
      idleTimeoutMs: 65_000,
      webSocketUrl: '',
      log: NOOP_LOGGER,
    });
    this.#opened.push(opened);
    return opened;
  }

  async assertRenews({ port }: FastPort): Promise<void> {
    const before = await dial(port);
    this.issue('leaf');
    this.certificate?.reload();
    const after = await dial(port);
    assert.notEqual(after.shown, before.shown);
    for (const { client } of [before, after]) {
      const { token } = this.running.identity.person('ann');
      assert.notEqual((await client.hello(token)).ready, undefined);
    }
  }

  async close(): Promise<void> {
    await this.running.gateway.stop();
    for (const opened of this.#opened) opened.stop();
    this.#webSockets.stop();
    rmSync(this.dir, { recursive: true });
  }
}

async function dial(
  port: number,
  path = '/v1/ws',
  origin?: string,
): Promise<{ client: TestClient; shown: string }> {
  const url = `wss://127.0.0.1:${port}${path}`;
  const options = { rejectUnauthorized: false, ...(origin && { origin }) };
  const socket = new WebSocket(url, 'parley.v1.json', options);
  const upgraded = once(socket, 'upgrade');
  const client = new TestClient({ url, format: 'json', socket });
  const [{ socket: raw }] = (await upgraded) as [{ socket: TLSSocket }];
  return { client, shown: raw.getPeerCertificate().fingerprint256 };
}

async function negotiate(options: ConnectionOptions): Promise<string | null> {
  const socket = connect({ host: '127.0.0.1', ...options });
  await once(socket, 'secureConnect');
  const protocol = socket.getProtocol();
  socket.destroy();
  return protocol;
}

export function fastPortTlsSuite(uws: LoadedUws): void {
  describe(`the WebSocket port with TLS, served by ${uws.library === undefined ? 'ws' : 'uWebSockets.js'}`, () => {
    let fixture: TlsPortFixture;
    beforeEach(() => void (fixture = new TlsPortFixture(uws)));
    afterEach(() => fixture.close());

    it('presents a renewed certificate to new connections without closing existing ones', async () => {
      const opened = await fixture.open(await findFreePort());
      await fixture.assertRenews(opened);
      assert.equal(opened.countNodeTlsConnections(), uws.library === undefined ? 2 : 0);
    });

    it('sends the intermediate certificates, and accepts only TLS 1.2 and 1.3', async () => {
      fixture.issue('root');
      fixture.issue('intermediate', 'root');
      fixture.issue('leaf', 'intermediate');
      appendFileSync(fixture.files.certFile, readFileSync(join(fixture.dir, 'intermediate.crt')));
      const { port } = await fixture.open(await findFreePort());
      const client = { port, ca: readFileSync(join(fixture.dir, 'root.crt')) };
      for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const)
        assert.equal(await negotiate({ ...client, maxVersion }), maxVersion);
      const ciphers = 'DEFAULT@SECLEVEL=0';
      await assert.rejects(
        negotiate({ ...client, ciphers, minVersion: 'TLSv1', maxVersion: 'TLSv1.1' }),
        { code: /^(ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION|ECONNRESET)$/ },
      );
    });

    it('closes a socket that the gateway does not admit', async () => {
      const { port } = await fixture.open(await findFreePort());
      fixture.running.gateway.admitSocket = () => false;
      await assert.rejects(dial(port), /disconnected|ECONNRESET|EPIPE/);
    });

    it('counts a socket as pending until it upgrades or closes', async () => {
      const { port } = await fixture.open(await findFreePort());
      let sockets: PortSockets | undefined;
      fixture.running.gateway.admitSocket = (given) => (sockets = given) !== undefined;
      const options = { host: '127.0.0.1', port, rejectUnauthorized: false };
      const silent = [connect(options).resume(), connect(options).resume()];
      await Promise.all(silent.map((socket) => once(socket, 'secureConnect')));
      const websocket = new WebSocket(`wss://127.0.0.1:${port}/v1/ws`, 'parley.v1.json', options);
      await once(websocket, 'open');
      assert.equal(sockets?.pendingCount, 2);
      websocket.close();
      await once(websocket, 'close');
      await once(
        get({ ...options, agent: false }, (response) => response.resume()),
        'close',
      );
      await waitFor(() => sockets?.pendingCount === 2);
      for (const socket of silent) socket.destroy();
      await waitFor(() => sockets?.pendingCount === 0);
    });

    if (uws.library !== undefined)
      it('closes new sockets while handshakes pile up on a thread that is never idle', async () => {
        const { port } = await fixture.open(await findFreePort());
        const countRejected = () =>
          new Map(fixture.running.gateway.overload.listCounts()).get('busy');
        const silent: Socket[] = [];
        const openSilent = async (count: number): Promise<void> => {
          for (let i = 0; i < count; i++) {
            const socket = createConnection(port, '127.0.0.1').on('error', () => undefined);
            silent.push(socket);
            await once(socket, 'connect').catch(() => undefined);
          }
        };
        let spinning = setImmediate(function spin() {
          spinning = setImmediate(spin);
        });
        try {
          await waitFor(async () => {
            await openSilent(silent.length < 1024 ? 1024 : 32);
            return countRejected() !== 0;
          }, 'a rejection');
          assert.ok(silent.length > 1024);
          clearImmediate(spinning);
          const { idle } = performance.eventLoopUtilization();
          await waitFor(() => performance.eventLoopUtilization().idle > idle, 'an idle thread');
          await dial(port);
        } finally {
          clearImmediate(spinning);
          for (const socket of silent) socket.destroy();
        }
      });

    it("responds to a load balancer's health check", async () => {
      const { port } = await fixture.open(await findFreePort());
      const options = { host: '127.0.0.1', port, rejectUnauthorized: false, agent: false };
      const [response] = (await once(get(options), 'response')) as [IncomingMessage];
      assert.equal(response.resume().statusCode, 200);
    });

    it('does not share a configured port with another server', async () => {
      const { port } = await fixture.open(await findFreePort());
      await assert.rejects(fixture.open(port), /the port is in use/);
    });

    it('serves a key type and a file encoding that only Node can load', async () => {
      fixture.issue('leaf', undefined, ['rsa-pss']);
      await dial((await fixture.open(await findFreePort())).port);
      fixture.issue('leaf');
      const { certFile } = fixture.files;
      writeFileSync(certFile, `\uFEFF${readFileSync(certFile, 'utf8')}`, 'utf16le');
      await dial((await fixture.open(await findFreePort())).port);
    });

    if (uws.library === undefined) return;

    it('uses the default port, or another if it is taken, and renews the certificate there too', async () => {
      const wanted = await findFreePort();
      assert.equal((await fixture.open(0, wanted)).port, wanted);
      const second = await fixture.open(0, wanted);
      assert.notEqual(second.port, wanted);
      await fixture.assertRenews(second);
    });

    it('sends the proof on the offered path, or fails the handshake of a client that it could not serve', async () => {
      const { port } = await fixture.open(0);
      const url = `wss://127.0.0.1:${port}${OFFERED_PATH}`;
      const socket = new WebSocket(url, 'parley.v1.json', { rejectUnauthorized: false });
      assert.equal(String((await once(socket, 'message'))[0]), '{"proof":"b2"}');
      socket.close();
      await assert.rejects(dial(port, OFFERED_PATH, 'https://other.example'), /403/);
      await assert.rejects(dial(port, '/v1/ws/another-installation'), /404/);
    });
  });
}
