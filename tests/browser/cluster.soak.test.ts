// @requires chromium
// @no-rerun
/** Runs the walkthrough without WebSockets against three nodes, one of which is killed during the test. Requests can go to any node. */
import type { Browser } from 'playwright-core';
import { after, before, describe, it } from 'mocha';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { openBrowser } from './browser.ts';
import { runTransportWalkthrough } from './transport-walkthrough.ts';
import { closeDevice, type Device, openDevice } from './user-actions.ts';

describe('the web client against three nodes, without WebSockets', () => {
  let cluster: ClusterProcess | undefined;
  let browser: Browser | undefined;
  const devices: Device[] = [];
  before(async () => {
    [cluster, browser] = await Promise.all([ClusterProcess.start(), openBrowser()]);
  });
  after(async () => {
    await Promise.all(devices.map(closeDevice));
    await browser?.close();
    await cluster?.remove();
  });

  for (const [i, transport] of (['long-poll', 'connect'] as const).entries())
    it(`keeps working over ${transport} only while a node is killed`, async () => {
      if (cluster === undefined || browser === undefined) throw new Error('nothing has started');
      const [{ url, nodes }, window] = [cluster, browser];
      const node = nodes[i];
      if (node === undefined) throw new Error('a node is missing');
      await runTransportWalkthrough({
        transport,
        newDevice: async () => {
          const device = await openDevice(window, () => url);
          devices.push(device);
          return device;
        },
        whileSending: async () => {
          process.kill(node.pid, 'SIGKILL');
          await cluster?.waitForRestart(node);
        },
      });
    });
});
