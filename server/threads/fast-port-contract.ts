/** TLS tests that the WebSocket port must pass regardless of which library serves it. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { describe, it } from 'mocha';
import { WebSocket } from 'ws';
import { NOOP_LOGGER } from '../../core/observe.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { DEFAULT_LIMITS } from '../../gateways/testing/default-limits.ts';
import { runGateway } from '../../gateways/testing/running-gateway.ts';
import { TestClient } from '../../gateways/testing/test-client.ts';
import { TlsCertificate } from '../../gateways/http/tls-certificate.ts';
import type { LoadedUws } from '../../gateways/websocket/uws-library.ts';
import { WsTransport } from '../../gateways/websocket/ws-socket.ts';
import { createNodeCertificates } from '../../cluster/links/node-certificates.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import { openFastPort } from './fast-port.ts';

export function fastPortTlsSuite(uws: LoadedUws): void {
  describe(`the WebSocket port with TLS, served by ${uws.library === undefined ? 'ws' : 'uWebSockets.js'}`, () => {
    it('presents a renewed certificate to new connections without closing existing ones', async () => {
      const dir = mkdtempSync(join(tmpdir(), 'parley-fast-tls-'));
      const files = { certFile: join(dir, 'cert.pem'), keyFile: join(dir, 'key.pem') };
      const renew = async (): Promise<void> => {
        const made = await createNodeCertificates(randomBytes(32), REAL_CLOCK);
        writeFileSync(files.certFile, made.cert);
        writeFileSync(files.keyFile, made.key);
      };
      await renew();
      const certificate = new TlsCertificate({ settings: 'PARLEY_TLS', ...files }, NOOP_LOGGER);
      const { gateway, addresses, identity } = runGateway();
      const webSockets = new WsTransport(gateway, addresses);
      const { port, stop } = await openFastPort({
        uws,
        acceptor: gateway,
        webSockets,
        host: '127.0.0.1',
        port: await findFreePort(),
        addresses,
        limits: DEFAULT_LIMITS,
        tls: { certificate, handlePlaintext: () => Promise.resolve({ status: 308 }) },
        idleTimeoutMs: 65_000,
        webSocketUrl: '',
        log: NOOP_LOGGER,
      });
      const dial = async (): Promise<{ client: TestClient; shown: string }> => {
        const url = `wss://127.0.0.1:${port}/v1/ws`;
        const socket = new WebSocket(url, 'parley.v1.json', { rejectUnauthorized: false });
        const client = new TestClient({ url, format: 'json', socket });
        const [{ socket: raw }] = (await once(socket, 'upgrade')) as [{ socket: TLSSocket }];
        return { client, shown: raw.getPeerCertificate().fingerprint256 };
      };
      const before = await dial();
      await renew();
      certificate.reload();
      const after = await dial();
      assert.notEqual(after.shown, before.shown);
      for (const { client } of [before, after]) {
        const { token } = identity.person('ann');
        assert.notEqual((await client.hello(token)).ready, undefined);
      }
      await gateway.stop();
      stop();
      webSockets.stop();
      rmSync(dir, { recursive: true });
    });
  });
}
