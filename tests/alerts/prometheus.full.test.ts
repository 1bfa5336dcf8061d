// @requires prometheus
// @covers deploy/monitoring gateways/http gateways/live/quality
/** A real Prometheus scrapes a real server with the manual's configuration, and evaluates the alert rules. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { TestClient } from '../../gateways/testing/test-client.ts';
import { Database } from '../../platform/database/database.ts';
import {
  findRunningPostgres,
  formatPostgresUrl,
} from '../../platform/postgres/embedded-postgres.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { Prometheus, RULES } from './prometheus.ts';

const PART_OF_FORM =
  '--b\r\nContent-Disposition: form-data; name="file"; filename="a.txt"\r\n\r\npart';
const PART_OF_ENVELOPE = '\0\0\0\0\x40part';

describe('Prometheus with the alert rules', () => {
  const server = new ServerUnderTest({ env: { PARLEY_RATE_LIMITS: 'off' } });
  const prometheus = new Prometheus();
  let ana: RestUser;

  before(async () => {
    const tokenFile = join(server.root, 'parley-metrics.token');
    writeFileSync(tokenFile, 'the-token-of-the-metrics\n');
    await server.start({ PARLEY_METRICS_TOKEN_FILE: tokenFile });
    assert.equal((await fetch(`${server.url}/metrics`)).status, 401);
    await prometheus.start(server.root, [server.url], { usesToken: true });
    ana = await new RestUser(server.url, 'ana').signUp();
  });
  after(async () => {
    await prometheus.stop();
    await server.remove();
  });

  async function hasSeries(query: string): Promise<boolean> {
    return (await prometheus.query(query)).length > 0;
  }

  /** Waits until the rules have seen a new scrape. */
  async function listFiringAlerts(): Promise<string[]> {
    await prometheus.waitForScrapes(Date.now() + 2000);
    return prometheus.listAlerts('firing');
  }

  /** Sends the start of a body over HTTP/1.1 and HTTP/2, and disconnects. */
  async function dropRequest(
    method: string,
    path: string,
    type: string,
    part: string,
  ): Promise<void> {
    const headers = {
      authorization: `Bearer ${ana.token}`,
      'content-type': type,
      'content-length': 1000,
    };
    const session = connect(server.url);
    const http1 = request(server.url + path, { method, headers, agent: false });
    const http2 = session.request({ ':method': method, ':path': path, ...headers });
    http1.on('error', () => undefined).write(part);
    http2.on('error', () => undefined).write(part);
    // These round trips let the server start to read the bodies.
    for (let i = 0; i < 5; i++) await ana.sendText(`direct:${ana.userId}`, 'note');
    http1.destroy();
    session.destroy();
  }

  it('has every alerted counter before its first increase', async () => {
    // This server is a node without NATS or standbys, so it has no counters for these or for an edge.
    const counters = [
      ...RULES.matchAll(/(?:rate|increase)\((?!parley_(?:edge|node_nats|standby)_)([^[]+)\[/g),
    ];
    assert.ok(counters.length >= 10);
    const missing: string[] = [];
    for (const [, series = ''] of counters) if (!(await hasSeries(series))) missing.push(series);
    assert.deepEqual(missing, []);
  });

  it('stays quiet when clients disconnect', async () => {
    const file = await ana.request('POST', '/parley.client.v1.MediaService/Create', {
      name: 'a.txt',
      mimeType: 'text/plain',
      sizeBytes: 1000,
      requestId: crypto.randomUUID(),
      parts: [{ number: 1, sha256: Buffer.alloc(32).toString('base64') }],
    });
    const [link] = file['parts'] as { url: string }[];
    const { pathname, search } = new URL(link?.url ?? assert.fail(), server.url);
    await dropRequest('PUT', pathname + search, 'application/octet-stream', 'part');
    for (const [path, type, part] of [
      ['/upload?name=a.txt', 'text/plain', 'part'],
      ['/upload', 'multipart/form-data; boundary=b', PART_OF_FORM],
      ['/v1/conversations', 'application/json', '{'],
      ['/v1/session:open', 'application/json', '{'],
      ['/parley.client.v1.MessagesService/Send', 'application/json', '{'],
      ['/parley.client.v1.MessagesService/Send', 'application/grpc', PART_OF_ENVELOPE],
      ['/parley.client.v1.SessionService/Stream', 'application/connect+json', PART_OF_ENVELOPE],
      ['/parley.client.v1.SessionService/Connect', 'application/grpc', PART_OF_ENVELOPE],
      [
        '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
        'application/grpc',
        PART_OF_ENVELOPE,
      ],
    ] as const)
      await dropRequest('POST', path, type, part);
    const client = new TestClient({
      url: `${server.url.replace('http', 'ws')}/v1/ws`,
      format: 'json',
    });
    await client.hello(ana.token);
    void client.call('Sync.ListConversations', {}).catch(() => undefined);
    client.close();
    const alerts = await listFiringAlerts();
    assert.doesNotMatch(server.log, /a request failed/);
    assert.deepEqual(alerts, []);
    assert.ok(await hasSeries('parley_gateway_refusals_total{reason="CANCELED"} >= 8'));
  });

  it('fires on the first internal error', async () => {
    const url = formatPostgresUrl(findRunningPostgres(server.dataDir) ?? assert.fail());
    const database = new Database({ target: { url }, poolMax: 1 });
    await database.query({ name: '', text: 'alter table scheduled_items rename to hidden' }, []);
    await database.stop();
    const { reason } = await ana.request('POST', '/parley.client.v1.ScheduleService/List', {});
    assert.equal(reason, 'INVARIANT');
    assert.deepEqual(await listFiringAlerts(), ['ParleyFaults']);
  });
});
