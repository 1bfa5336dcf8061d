// @requires chromium
// @covers clients/web/src/admin admin
/**
 * Tests the console and `parley status` while nodes are drained, killed and restarted. A page that is left open must
 * keep updating.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Browser, Locator, Page } from 'playwright-core';
import { after, before, describe, it } from 'mocha';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { openBrowser } from './browser.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { closeDevice, type Device, openDevice, PASSWORD, signIn } from './user-actions.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));
/** Allows time for nodes to start and elect leaders. */
const BACK = { timeout: 90_000 };

describe('the console on a three-node cluster', () => {
  let cluster: ClusterProcess;
  let browser: Browser | undefined;
  let device: Device | undefined;
  let page: Page;

  before(async () => {
    cluster = await ClusterProcess.start();
    browser = await openBrowser();
    device = await openDevice(browser, () => cluster.nodes[2]?.url ?? '');
    page = await signIn(device, await setUpOnAllNodes(cluster));
  });

  after(async () => {
    if (device !== undefined) await closeDevice(device);
    await browser?.close();
    await cluster.remove();
  });

  /** Runs the CLI against the cluster's data directory, as printed in the ready line, rather than that of any one node. */
  const parley = (...args: string[]): { status: number | null; stdout: string } =>
    spawnSync(process.execPath, [PARLEY, '--data-dir', cluster.dataDir, ...args], {
      encoding: 'utf8',
    });
  const row = (node: number): Locator => page.locator('.admin-row', { hasText: `Node ${node}` });

  it('shows all nodes in the overview, and is not healthy while one is drained', async () => {
    await page.goto('/#/admin');
    await page.getByText('3 of 3 online').waitFor();
    assert.equal(parley('status').status, 0);
    assert.equal(parley('node', 'drain', '2').status, 0);
    await page.getByText('Node 2 is drained').waitFor();
    assert.equal(await page.getByText(/All systems operational|setup is incomplete/).count(), 0);
    await page.getByRole('link', { name: '2 of 3 online' }).click();
    assert.doesNotMatch(await row(2).innerText(), /draining/);
    await row(2).getByRole('button', { name: 'Undrain' }).click();
    await row(2).getByText('online').waitFor();
  });

  it('reports that chats are stalled while most nodes are down, until they return', async () => {
    const standstill = page.getByText('All chats are unavailable');
    // Pause the cluster process, or it would restart the nodes immediately.
    process.kill(cluster.pid, 'SIGSTOP');
    try {
      for (const { pid } of cluster.nodes.slice(0, 2)) process.kill(pid, 'SIGKILL');
      await standstill.waitFor();
      await row(1).getByText('unreachable', { exact: true }).waitFor();
      await row(3).getByText('not ready').waitFor();
      assert.equal(await page.getByRole('button', { name: 'Drain' }).count(), 0);
      await checkAccessibility(page, 'nodes that are away');
      const { status, stdout } = parley('status');
      assert.equal(status, 1);
      assert.match(stdout, /\nready +no: no shard has a leader/);
      assert.doesNotMatch(stdout, /serving/);
    } finally {
      process.kill(cluster.pid, 'SIGCONT');
    }
    for (const node of [1, 2, 3]) await row(node).getByText('online').waitFor(BACK);
    await standstill.waitFor({ state: 'detached' });
  });
});

/** Uses the setup link on every node at once, and returns the username of the only admin that this may create. */
async function setUpOnAllNodes(cluster: ClusterProcess): Promise<string> {
  await waitFor(() => cluster.setupLink !== '', 'the setup link');
  const { origin, hash } = new URL(cluster.setupLink);
  assert.equal(origin, new URL(cluster.url).origin);
  const form = { code: hash.slice(1), password: PASSWORD, signup: 'open' };
  const responses = await Promise.all(
    cluster.nodes.map(({ url }, i) =>
      fetch(`${url}/v1/setup`, {
        method: 'POST',
        body: JSON.stringify({ ...form, username: `ana${i}` }),
      }),
    ),
  );
  assert.equal(responses.filter(({ ok }) => ok).length, 1);
  return `ana${responses.findIndex(({ ok }) => ok)}`;
}
