// @requires chromium
// @covers cluster/local clients/sdk/src/connection server/local-cluster
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { Browser } from 'playwright-core';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { fetchMetric } from '../harness/metrics-page.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { createUsers } from '../harness/users/accounts.ts';
import { openBrowser } from './browser.ts';
import {
  areSettled,
  closeDevice,
  openDevice,
  openDirect,
  send,
  signUp,
  waitForRows,
  type Device,
} from './user-actions.ts';

describe('the web client on a local cluster with three regions', () => {
  let cluster: ClusterProcess | undefined;
  let browser: Browser | undefined;
  let device: Device | undefined;
  before(async () => {
    browser = await openBrowser();
    device = await openDevice(browser, () => cluster?.nodes[2]?.url ?? '');
    const env = {
      PARLEY_SHARDS: '2',
      PARLEY_LEADER_REGION: 'region-3',
      PARLEY_ALLOWED_ORIGINS: new URL(device.proxy.url).origin,
    };
    cluster = await ClusterProcess.start(env, 3, ['--regions', '3', '--round-trip', '80']);
  });
  after(async () => {
    if (device !== undefined) await closeDevice(device);
    await browser?.close();
    await cluster?.remove();
  });

  it('keeps sending after the loss of the region that has the leaders and served the page (R208)', async () => {
    const home = cluster?.nodes[2];
    assert.ok(home !== undefined && device !== undefined);
    const leadsAll = async (): Promise<boolean> =>
      (await fetchMetric(home.url, 'parley_store_shards_led')) === 2;
    await waitFor(leadsAll, 'the leaders to move', { timeoutMs: 120_000 });
    await waitFor(
      async () =>
        ((await (await fetch(`${home.url}/v1/gateways`)).json()) as unknown[]).length === 3,
    );
    await createUsers(home.url, 'bob', 1);
    const probed = device.context.waitForEvent(
      'response',
      (response) => response.url() === `${cluster?.nodes[0]?.url}/v1/gateways`,
    );
    const [page] = await Promise.all([signUp(device, 'ana'), probed]);
    await openDirect(page, 'bob0');
    await send(page, 'before');
    await waitForRows(page, (rows) => rows.length === 1 && areSettled(rows));
    process.kill(home.pid, 'SIGSTOP');
    await send(page, 'after');
    await waitForRows(page, (rows) => rows.length === 2 && areSettled(rows), { ms: 60_000 });
  });
});
