import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitForSuccess } from '../../core/testing/wait-for.ts';
import {
  getRawTarget,
  METRICS_ALIASES,
  METRICS_LOOKALIKES,
} from '../../gateways/testing/metrics-spellings.ts';
import { metricsSlice } from '../../platform/config/config-slices.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { Secret } from '../../platform/system/secret.ts';
import { EdgeServer } from '../edge/edge-server.ts';
import { HealthPort } from '../health-port.ts';
import { defaultConfig } from '../testing/default-config.ts';
import { OpsPages } from './ops-page.ts';

const TOKEN = 'the-token-of-the-metrics';
const FORWARDED = [
  { 'x-forwarded-for': '192.0.2.1' },
  { 'x-forwarded-for': '' },
  { forwarded: 'for=192.0.2.1' },
  { 'x-real-ip': '192.0.2.1' },
  { 'x-forwarded-proto': 'https' },
  { via: '1.1 proxy' },
];

function createHealthPort(config: Config): HealthPort {
  const metrics = (): Promise<string> => Promise.resolve('parley_up 1\n');
  return new HealthPort({
    config,
    log: NOOP_LOGGER,
    notReady: () => [],
    warnings: () => [],
    metrics,
  });
}

for (const [name, create] of [
  ['a health port', createHealthPort],
  ['an edge', (config: Config) => new EdgeServer({ config, log: NOOP_LOGGER })],
] as const)
  describe(`/metrics on ${name}`, () => {
    let server: HealthPort | EdgeServer;
    let url: string;
    afterEach(() => server.stop());

    async function start(settings: Partial<Config> = {}): Promise<void> {
      const httpPort = await findFreePort();
      url = `http://127.0.0.1:${httpPort}`;
      server = create(defaultConfig({ httpPort, ...settings }));
      // An edge listens at once, but its start does not finish without an upstream node.
      await Promise.race([server.start(), waitForSuccess(() => getRawTarget(url, '/livez'))]);
    }

    async function assertStatus(wanted: number, headers = {}, target = '/metrics'): Promise<void> {
      const { status, body } = await getRawTarget(url, target, headers);
      const seen = [status, /^parley_/m.test(body)];
      assert.deepEqual(seen, [wanted, wanted === 200], `${target} ${JSON.stringify(headers)}`);
    }

    it('is served by default to a local scraper, but not through a proxy', async () => {
      await start();
      for (const target of ['/metrics', '/metrics?a=b', `${url}/metrics`])
        await assertStatus(200, {}, target);
      await assertStatus(200, { authorization: `Bearer ${TOKEN}` });
      for (const headers of FORWARDED) await assertStatus(403, headers);
    });

    it('redirects every other spelling, so that a proxy needs to block only the exact path', async () => {
      await start();
      for (const target of METRICS_ALIASES) await assertStatus(308, {}, target);
      for (const target of METRICS_LOOKALIKES)
        assert.doesNotMatch((await getRawTarget(url, target)).body, /^parley_/m, target);
      assert.match(await (await fetch(`${url}//metrics`)).text(), /^parley_/m);
    });

    it('requires exactly the token, which the health checks do not need', async () => {
      await start({ metricsToken: new Secret(TOKEN) });
      await assertStatus(401);
      await assertStatus(401, {}, `/metrics?token=${TOKEN}`);
      for (const authorization of [
        'Bearer ',
        TOKEN,
        `Bearer ${TOKEN}s`,
        `Bearer ${TOKEN.slice(0, -1)}`,
        `Bearer ${TOKEN.toUpperCase()}`,
      ])
        await assertStatus(401, { authorization });
      await assertStatus(200, { authorization: `Bearer ${TOKEN}` });
      assert.match(
        (await getRawTarget(url, '/metrics')).headers['www-authenticate'] ?? '',
        /^Bearer/,
      );
      assert.equal((await getRawTarget(url, '/livez')).status, 200);
      assert.match((await getRawTarget(url, '/readyz')).body, /ready/);
    });

    it('accepts the token through a proxy that it would otherwise reject', async () => {
      await start({ metricsToken: new Secret(TOKEN) });
      await assertStatus(401, FORWARDED[0]);
      await assertStatus(200, { ...FORWARDED[0], authorization: `Bearer ${TOKEN}` });
    });
  });

describe('the operational pages without a token', () => {
  async function get(
    path: string,
    peerAddress: string,
    headers = {},
    { reasons = [] as string[], httpVersion = '1.1' } = {},
  ) {
    const sources = {
      notReady: () => reasons,
      warnings: () => ['the disk is nearly full'],
      metrics: () => Promise.resolve('parley_up 1\n'),
    };
    const pages = new OpsPages(sources, metricsSlice(defaultConfig()));
    const { status, body } = await pages.handle({
      request: { path, rawTarget: path, peerAddress, headers, httpVersion },
    });
    return [status, body];
  }

  it('serve the metrics to private addresses, but not to public ones', async () => {
    for (const address of ['::1', '10.0.0.1', '::ffff:172.31.0.1', '100.64.0.1', 'fd00::1'])
      assert.deepEqual(await get('/metrics', address), [200, 'parley_up 1\n'], address);
    for (const address of [
      '172.32.0.1',
      '::ffff:172.32.0.1',
      '2600::1',
      '2002::1',
      '64:ff9b::1',
      '',
    ])
      assert.equal((await get('/metrics', address))[0], 403, address);
  });

  it('serve the metrics to the reserved ranges that large clusters give their pods', async () => {
    for (const address of ['240.0.0.1', '198.19.255.1'])
      assert.equal((await get('/metrics', address))[0], 200, address);
    assert.equal((await get('/metrics', '198.20.0.1'))[0], 403);
  });

  it('do not serve the metrics through an nginx that adds no header', async () => {
    assert.equal((await get('/metrics', '127.0.0.1', {}, { httpVersion: '1.0' }))[0], 403);
  });

  it('name the problems of the node only to those who may read the metrics', async () => {
    assert.deepEqual(await get('/readyz', '::1'), [200, 'ready\nthe disk is nearly full\n']);
    assert.deepEqual(await get('/readyz', '::1', {}, { reasons: ['draining'] }), [
      503,
      'draining\n',
    ]);
    assert.deepEqual(await get('/readyz', '::1', FORWARDED[0]), [200, 'ready\n']);
    assert.deepEqual(await get('/readyz', '2600::1', {}, { reasons: ['draining'] }), [
      503,
      'not ready\n',
    ]);
  });
});
