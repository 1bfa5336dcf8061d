// @requires linux openssl tinyproxy
// @covers platform/outbound services/push/providers server/monitoring/telemetry
/** Tests the HTTP clients in this process against a real proxy. Every destination is a mock on loopback. */
import assert from 'node:assert/strict';
import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import {
  createServer as createTlsServer,
  getCACertificates,
  setDefaultCACertificates,
} from 'node:tls';
import { trace } from '@opentelemetry/api';
import { after, afterEach, before, beforeEach, describe, it } from 'mocha';
import { diagnoseNetworkError } from '../../core/monitoring/diagnosis.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { withSilentListener } from '../../core/testing/silent-listener.ts';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { ServiceChecks } from '../../admin/service-checks.ts';
import { loadConfig } from '../../platform/config/config.ts';
import { applyProxySettings } from '../../platform/config/proxy-settings.ts';
import { startTelemetry } from '../../server/monitoring/telemetry.ts';
import { S3Storage } from '../../services/recovery/backup/store/s3-storage.ts';
import { outboundFetch } from '../../platform/outbound/outbound-fetch.ts';
import { openTunnel, setOutboundProxy } from '../../platform/outbound/proxy.ts';
import { parseProxyUrl, type ProxySettings } from '../../platform/outbound/proxy-settings.ts';
import { REAL_NETWORK } from '../../platform/outbound/public-address.ts';
import { PublicFetch } from '../../platform/outbound/public-fetch.ts';
import { TEST_MESSAGE } from '../../services/push/notice-text.ts';
import { Apns } from '../../services/push/providers/apns.ts';
import { Fcm } from '../../services/push/providers/fcm.ts';
import { FakeApns } from '../../services/push/testing/fake-apns.ts';
import { FakeFcm } from '../../services/push/testing/fake-fcm.ts';
import { checkSearchEngine } from '../../services/indexes/search/opensearch/rest-client.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import { createCertificate, MockSite } from './mock-site.ts';
import { PROXY_PASSWORD, ProxyUnderTest } from './proxy-under-test.ts';

const GET = { method: 'GET', bytesMax: 1000, deadlineMs: 60_000, redirectsMax: 2 } as const;

/** One request with each kind of connection. Rejects with a text that names the cause. */
const CLIENTS: Readonly<Record<string, (url: string) => Promise<unknown>>> = {
  fetch: (url) =>
    outboundFetch(url, {}).then(
      (response) => response.text(),
      (error: unknown) => assert.fail(diagnoseNetworkError(error)?.cause ?? String(error)),
    ),
  PublicFetch: async (url) => {
    const client = new PublicFetch({ ...REAL_NETWORK, allowsPrivate: true });
    await client.fetch({ ...GET, url }).finally(() => client.stop());
  },
  search: async (url) => {
    const problem = await checkSearchEngine(url);
    if (problem !== undefined) assert.fail(problem.cause);
  },
  S3: (endpoint) =>
    new S3Storage({
      ...{ endpoint, region: 'r', bucket: 'bucket', folder: '' },
      ...{ accessKeyId: 'key', secretAccessKey: 'secret', sessionToken: '' },
    }).read('file'),
};

describe('HTTP clients with an outbound proxy', () => {
  const proxy = new ProxyUnderTest();
  const trusted = getCACertificates('default');
  const sites: MockSite[] = [];
  let pem = '';
  let otherPem = '';
  let directory = '';

  const useProxy = (settings: Partial<ProxySettings> = {}): void =>
    setOutboundProxy({ url: proxy.url, bypass: [], publicHosts: [], ...settings });
  const toTls = (text: string): { cert: string; key: string } => ({ cert: text, key: text });
  const toCertificate = (text: string): string => new X509Certificate(text).toString();
  async function startSite(options?: Parameters<MockSite['start']>[0]): Promise<MockSite> {
    const site = await new MockSite().start(options);
    sites.push(site);
    return site;
  }

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'parley-proxy-clients-'));
    pem = createCertificate('IP:127.0.0.1');
    otherPem = createCertificate('DNS:localhost');
    setDefaultCACertificates([...trusted, toCertificate(pem), toCertificate(otherPem)]);
    await proxy.start();
  });
  beforeEach(() => useProxy());
  afterEach(() => {
    setOutboundProxy(undefined);
    for (const site of sites.splice(0)) site.stop();
  });
  after(async () => {
    setDefaultCACertificates(trusted);
    rmSync(directory, { recursive: true, force: true });
    await proxy.stop();
  });

  for (const [name, request] of Object.entries(CLIENTS))
    describe(name, () => {
      it('sends HTTP and HTTPS through the proxy, and keeps the password from the destination', async () => {
        for (const site of [await startSite(), await startSite({ tls: toTls(pem) })]) {
          await request(site.url);
          assert.deepEqual(proxy.takeRoutes(site.url), ['proxy']);
          assert.ok(site.headerNames.has('host') && !site.headerNames.has('proxy-authorization'));
        }
      });

      it('connects directly to a host in the bypass list', async () => {
        useProxy({ bypass: ['127.0.0.0/8'] });
        const site = await startSite({ tls: toTls(pem) });
        await request(site.url);
        assert.deepEqual(proxy.takeRoutes(site.url), ['direct']);
      });

      it('verifies the certificate against the destination', async () => {
        const site = await startSite({ tls: toTls(otherPem) });
        await assert.rejects(request(site.url), /ALTNAME_INVALID/);
        assert.deepEqual(site.requests, []);
      });

      it('reports a wrong password without quoting it, and does not fall back to a direct connection', async () => {
        useProxy({ url: proxy.url.replace(PROXY_PASSWORD, 'hunter2') });
        const site = await startSite();
        await assert.rejects(request(site.url), /^(?!.*hunter2).*outbound proxy.*credentials/s);
        assert.deepEqual(proxy.takeRoutes(site.url), []);
      });
    });

  it('APNs uses HTTP/2 and its client certificate inside one lasting tunnel, and replaces a stale one', async () => {
    const topic = 'org.example.chat';
    const keys = { publicKey: '', keyId: '', teamId: '' };
    const service = new FakeApns({ certificate: toCertificate(pem), key: pem, topic, ...keys });
    await service.start();
    const apns = new Apns({ url: service.url, topic, proof: { certificate: pem } });
    try {
      const target = {
        device: 'd',
        provider: 'apns',
        token: 'a'.repeat(64),
        preview: 'full',
      } as const;
      assert.deepEqual(await apns.send(target, TEST_MESSAGE), { is: 'taken', text: '200' });
      assert.equal(service.taken[0]?.hasCertificate, true);
      assert.deepEqual(proxy.takeRoutes(service.url), ['proxy']);
      await deliberatePause(4_500, 'longer than the default idle timeout of undici');
      assert.equal((await apns.send(target, TEST_MESSAGE)).is, 'taken');
      assert.equal(service.connections, 1);
      service.disconnects = 1;
      assert.deepEqual(await apns.send(target, TEST_MESSAGE), { is: 'taken', text: '200' });
      assert.deepEqual([service.connections, service.taken.length], [2, 3]);
      assert.deepEqual(proxy.takeRoutes(service.url), ['proxy']);
    } finally {
      await apns.stop();
      await service.stop();
    }
  });

  it('FCM gets its access token and sends through the proxy', async () => {
    const keys = generateKeyPairSync('rsa', { modulusLength: 2048 });
    const publicKey = keys.publicKey.export({ type: 'spki', format: 'pem' }).toString();
    const service = new FakeFcm({ project: 'chat', clientEmail: 'push@chat.example', publicKey });
    await service.start();
    const account = {
      ...{ project_id: 'chat', client_email: 'push@chat.example', token_uri: service.tokenUri },
      private_key: keys.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    };
    const fcm = new Fcm({ account, url: service.url, clock: REAL_CLOCK });
    try {
      const target = {
        device: 'd',
        provider: 'fcm',
        token: 'registration-token-a',
        preview: 'full',
      } as const;
      assert.equal((await fcm.send(target, TEST_MESSAGE)).is, 'taken');
      assert.deepEqual(proxy.takeRoutes(service.url), ['proxy']);
    } finally {
      await fcm.stop();
      await service.stop();
    }
  });

  it('tracing keeps its CA and client certificate', async () => {
    const own = createCertificate('IP:127.0.0.1');
    const file = join(directory, 'otlp.pem');
    writeFileSync(file, own);
    const site = await startSite({ tls: { ...toTls(own), ca: own, requestCert: true } });
    const env = {
      OTEL_EXPORTER_OTLP_ENDPOINT: site.url,
      OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE: file,
      OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE: file,
      OTEL_EXPORTER_OTLP_CLIENT_KEY: file,
      OTEL_TRACES_SAMPLER: 'always_on',
    };
    // The exporter reads the process's environment.
    Object.assign(process.env, env);
    try {
      const flush = await startTelemetry('test', NOOP_LOGGER, env);
      trace.getTracer('test').startSpan('span').end();
      await flush();
      await waitFor(() => site.requests.length > 0, 'the span');
      assert.deepEqual(proxy.takeRoutes(site.url), ['proxy']);
    } finally {
      trace.disable();
      for (const name of Object.keys(env)) Reflect.deleteProperty(process.env, name);
    }
  });

  it('connect to an https:// proxy, and verify its certificate', async () => {
    const frontend = createTlsServer(toTls(pem), (socket) =>
      pipeline(
        socket,
        connect(Number(new URL(proxy.url).port), '127.0.0.1'),
        socket,
        () => undefined,
      ),
    );
    await once(frontend.listen(0, '127.0.0.1'), 'listening');
    try {
      useProxy({
        url: `https://parley:${PROXY_PASSWORD}@127.0.0.1:${(frontend.address() as AddressInfo).port}`,
      });
      for (const request of Object.values(CLIENTS)) {
        const site = await startSite({ tls: toTls(pem) });
        await request(site.url);
        assert.deepEqual(proxy.takeRoutes(site.url), ['proxy']);
      }
      frontend.setSecureContext(toTls(otherPem));
      const site = await startSite();
      for (const request of Object.values(CLIENTS))
        await assert.rejects(request(site.url), /outbound proxy.*another host name/);
    } finally {
      frontend.close();
    }
  });

  it('give up on a proxy that does not respond', () =>
    withSilentListener(async ({ address, openConnections }) => {
      const silent = parseProxyUrl(`http://${address}`) ?? assert.fail();
      await assert.rejects(openTunnel(silent, silent.host, silent.port, 100), /no response/);
      await waitFor(() => openConnections() === 0);
    }));

  // The rules treat 127.0.0.2 as public. The proxy resolves localhost to the private mock on the same port.
  describe('the check for private addresses', () => {
    const [PRIVATE, PUBLIC] = ['127.0.0.1', '127.0.0.2'];
    let privateSite: MockSite;
    let publicSite: MockSite;
    let host = '';

    async function get(url: string, resolved: string): Promise<unknown> {
      const client = new PublicFetch({
        ...{ ...REAL_NETWORK, allowsPrivate: false, allowsCleartext: true },
        isPublic: (address) => address === PUBLIC || address === '::1',
        resolve: (name) =>
          resolved === '' ? assert.fail(name) : Promise.resolve(resolved.split(' ')),
      });
      return client.fetch({ ...GET, url }).finally(() => client.stop());
    }

    beforeEach(async () => {
      privateSite = await startSite({ tls: toTls(otherPem) });
      const port = Number(new URL(privateSite.url).port);
      publicSite = await startSite({ tls: toTls(otherPem), host: PUBLIC, port });
      host = `localhost:${port}`;
    });

    it('holds if the name resolves to a private address at the proxy (DNS rebinding)', async () => {
      await get(`https://${host}/page`, PUBLIC);
      assert.deepEqual([publicSite.requests, privateSite.requests], [[`${host}/page`], []]);
      assert.deepEqual(proxy.takeRoutes(publicSite.url), ['proxy']);
    });

    it('gives the proxy an IPv4 address if the host has one', async () => {
      await get(`https://${host}`, `::1 ${PRIVATE} ${PUBLIC}`);
      assert.deepEqual([publicSite.requests.length, privateSite.requests], [1, []]);
    });

    it('rejects private names and addresses, with or without the bypass list', async () => {
      for (const bypass of [[], ['*']]) {
        useProxy({ bypass });
        for (const url of [`https://${host}`, privateSite.url])
          await assert.rejects(get(url, PRIVATE), /private network/);
      }
      assert.deepEqual(proxy.takeRoutes(privateSite.url), []);
    });

    it('rejects a redirect to a private address', async () => {
      Object.assign(publicSite, { status: 302, headers: { location: privateSite.url } });
      await assert.rejects(get(`https://${host}`, PUBLIC), /private network/);
      assert.deepEqual([publicSite.requests.length, privateSite.requests], [1, []]);
    });

    it('is left to the proxy only for a declared domain that uses the proxy', async () => {
      useProxy({ publicHosts: ['push.example'] });
      await assert.rejects(get(`https://${host}`, PRIVATE), /private network/);
      useProxy({ publicHosts: ['localhost'], bypass: ['localhost'] });
      await assert.rejects(get(`https://${host}`, PRIVATE), /private network/);
      useProxy({ publicHosts: ['localhost'] });
      await get(`https://${host}`, '');
      assert.deepEqual(privateSite.requests, [`${host}/`]);
    });
  });

  describe('parley doctor', () => {
    async function check(url: string, settings: object = {}): Promise<string> {
      const env = { PARLEY_OUTBOUND_PROXY_URL: url, PARLEY_OUTBOUND_PROXY_BYPASS: '', ...settings };
      const { config } = loadConfig({ flags: [], env, workingDir: '/srv', readText: () => '' });
      applyProxySettings(config);
      const { troubles } = await new ServiceChecks(config, () => assert.fail()).checkThisNode();
      return troubles.map(({ what, advice }) => `${what}; ${advice}`).join('\n');
    }

    it('accepts a working proxy, and reports a wrong or missing password', async () => {
      assert.equal(await check(proxy.url), '');
      for (const login of ['parley:hunter2@', ''])
        assert.match(
          await check(proxy.url.replace(/parley:.*@/, login)),
          /^(?!.*hunter2)cannot use the outbound proxy.*credentials \(HTTP 40[17]\)/,
        );
    });

    it('reports a proxy that has stopped, and a destination that the proxy cannot reach', async () => {
      const site = await startSite();
      const hook = {
        PARLEY_SEND_HOOK_URL: site.url,
        PARLEY_SEND_HOOK_SECRET: 'a secret of the operator',
        PARLEY_WEBHOOK_PRIVATE: 'on',
      };
      assert.equal(await check(proxy.url, hook), '');
      assert.deepEqual(site.requests, []);
      site.stop();
      assert.match(await check(proxy.url, hook), /PARLEY_SEND_HOOK_URL.*cannot reach the host/);
      assert.match(await check(site.url), /outbound proxy.*connection was refused/);
    });
  });
});
