// @gate
// @no-rerun
/** Tests import and export, the audit log, conformance, link previews, webhooks and HTTPS on one server. */
import assert from 'node:assert/strict';
import { randomBytes, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import { get } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TLSSocket } from 'node:tls';
import { after, before, describe, it } from 'mocha';
import { call } from '../../harness/users/accounts.ts';
import type { Report } from '../../../conformance/report.ts';
import { createNodeCertificates } from '../../../cluster/links/node-certificates.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { REAL_CLOCK } from '../../../platform/system/real-time.ts';
import { openArchive } from '../../../services/import-export/formats/archive.ts';
import { runProgram } from '../../run-program.ts';
import { createUser } from '../conformance/accounts.ts';
import { RestUser } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { CliRunner } from '../../harness/cli.ts';

describe('a server', () => {
  const server = new ServerUnderTest({
    env: {
      PARLEY_CARDS_PRIVATE: 'on',
      PARLEY_WEBHOOK_PRIVATE: 'on',
      PARLEY_ENCRYPTION: 'on',
      PARLEY_FRAME_RATE: '1000000',
      PARLEY_FRAME_BURST: '1000000',
      PARLEY_REQUEST_RATE: '1000000',
    },
  });
  before(() => server.start());
  after(() => server.remove());

  async function parley(...args: readonly string[]): Promise<string> {
    const { code, out, output } = await new CliRunner(server).run(args);
    assert.equal(code, 0, output);
    return out;
  }

  it('exports the history that it imported', async () => {
    const [input, output] = [join(server.root, 'history.jsonl'), join(server.root, 'export.zip')];
    const lines = [
      { type: 'conversation', id: 'old', name: 'Old', members: ['cleo'] },
      { type: 'message', conversation: 'old', sender: 'cleo', timeMs: 1.5e12, text: 'Low tide' },
    ];
    writeFileSync(input, lines.map((line) => JSON.stringify(line)).join('\n'));
    await parley('import', input);
    await parley('export', '--everything', '--output', output);
    const archive = await openArchive(output, () => undefined);
    let exported = '';
    for (const name of archive.files.keys()) exported += await text(await archive.open(name));
    archive.close();
    assert.match(exported, /"text":"Low tide"/);
  });

  it('lets only admins disable a user, and records it in the audit log', async () => {
    const admin = await new RestUser(server.url, 'dora').signUp();
    const member = await new RestUser(server.url, 'emil').signUp();
    await parley('user', 'role', admin.name, 'admin');
    const callAdmin = (method: string, { token }: RestUser, body: object) =>
      call(server.url, 'POST', `/parley.admin.v1.AdminService/${method}`, { token, body });
    assert.equal((await callAdmin('DisableUser', member, { user: admin.name })).status, 403);
    assert.equal((await callAdmin('DisableUser', admin, { user: member.name })).status, 200);
    await waitFor(async () => {
      const filters = { by: admin.name, act: 'admin.disable-user' };
      return JSON.stringify(await callAdmin('ListAudit', admin, filters)).includes(
        '"outcome":"done"',
      );
    }, 'the audit entry');
  });

  it('passes every conformance case over WebSocket', async () => {
    const flags = `--url ${server.url} --transport protobuf --json`;
    const report = JSON.parse(await runProgram('../conformance/main.ts', flags)) as Report;
    assert.deepEqual(report.carriers, ['WebSocket, protobuf']);
    assert.ok(report.counts.passed > 50, JSON.stringify(report.counts));
  });

  it('generates a link preview from a page', async () => {
    const site = createServer((_request, response) => {
      response.writeHead(200, { 'content-type': 'text/html' }).end('<title>Tide tables</title>');
    }).listen(0, '127.0.0.1');
    try {
      await once(site, 'listening');
      const { body } = await call(server.url, 'POST', '/v1/link-cards', {
        token: (await createUser(server.url)).accessToken,
        body: { url: `http://127.0.0.1:${(site.address() as AddressInfo).port}/` },
      });
      assert.equal((body['card'] as { title: string }).title, 'Tide tables');
    } finally {
      site.close();
    }
  });

  it('delivers a message event to a webhook', async () => {
    let received = '';
    const receiver = createServer((request, response) => {
      request.on('data', (bytes: Buffer) => (received += bytes.toString()));
      request.on('end', () => response.writeHead(204).end());
    }).listen(0, '127.0.0.1');
    try {
      await once(receiver, 'listening');
      const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
      await parley('webhook', 'add', url, '--topic', 'notification-events');
      const ana = await new RestUser(server.url, 'ana').signUp();
      const bob = await new RestUser(server.url, 'bob').signUp();
      const { messageId } = await ana.sendText(`direct:${bob.userId}`, 'High tide');
      await waitFor(() => received.includes(String(messageId)), 'the event');
    } finally {
      receiver.close();
    }
  });

  it('serves HTTPS with the configured certificate', async () => {
    const { cert, key } = await createNodeCertificates(randomBytes(32), REAL_CLOCK);
    const [certFile, keyFile] = [join(server.root, 'tls.crt'), join(server.root, 'tls.key')];
    writeFileSync(certFile, cert);
    writeFileSync(keyFile, key);
    await server.stop();
    await server.start({ PARLEY_TLS_CERT_FILE: certFile, PARLEY_TLS_KEY_FILE: keyFile });
    const request = get(`${server.url}/readyz`, { rejectUnauthorized: false, agent: false });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    const presented = (response.socket as TLSSocket).getPeerCertificate().fingerprint256;
    response.resume();
    assert.equal(response.statusCode, 200);
    assert.equal(presented, new X509Certificate(cert).fingerprint256);
  });
});
