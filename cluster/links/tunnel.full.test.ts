// @gate
// @group cluster-links
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MessageChannel } from 'node:worker_threads';
import { afterEach, describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import type { Link } from '../../core/wire/link.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { RECORD, SlabWriter, forEachRecord, requestAt } from '../../core/wire/record.ts';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import { createNodeCertificates } from './node-certificates.ts';
import { NodeLinks } from './node-links.ts';
import { StoreDialer } from './store-dialer.ts';
import { CuttableProxy } from './testing/cuttable-proxy.ts';
import { LINK_PROTOCOL, probeSocket } from './tls-link.ts';
import { connectThroughRelay } from './tunnel.ts';

const [CALLER, TARGET, RELAY] = [1, 2, 3];
const cleanups: (() => void)[] = [];
const createCertificates = (secret: number) =>
  createNodeCertificates(new Uint8Array(32).fill(secret), REAL_CLOCK);

/** Starts three nodes that echo all records. A proxy stands for the network between the caller and the target. */
async function createFixture() {
  const ports = [0, await findFreePort(), await findFreePort(), await findFreePort()];
  const proxy = new CuttableProxy(ports[TARGET] ?? 0);
  const proxyAddress = await proxy.start();
  const certificates = await createCertificates(1);
  const accepted: [at: number, from: number][] = [];
  const startNode = async (node: number, start = 1): Promise<NodeLinks> => {
    const addresses = new Map([1, 2, 3].map((one) => [one, `127.0.0.1:${ports[one]}`]));
    if (node === CALLER && start === 1) addresses.set(TARGET, proxyAddress);
    const dataDir = mkdtempSync(join(tmpdir(), 'parley-tunnel-'));
    const links = new NodeLinks({
      node,
      addresses,
      dataDir,
      certificates,
      run: { data: 'a', start, name: `run${start}`, earlier: [] },
      log: NOOP_LOGGER,
      getIntroduction: () => ({ clusterFile: '', isFounding: false }),
      handleCall: () => Promise.reject(new ParleyError('BAD_FIELD', 'not used')),
      redeem: () => Promise.reject(new ParleyError('BAD_FIELD', 'not used')),
      accept: (link, _, from) => {
        accepted.push([node, from]);
        link.listen({
          onSlab: (slab) => (slab.isEmpty ? undefined : link.send(slab)),
          onWritable: () => undefined,
          closed: () => undefined,
        });
      },
    });
    links.setCluster('ours');
    if (start === 1) await links.start();
    cleanups.push(() => {
      links.stop();
      rmSync(dataDir, { recursive: true });
    });
    return links;
  };
  cleanups.push(() => proxy.stop());
  const [caller, target, relay] = [
    await startNode(CALLER),
    await startNode(TARGET),
    await startNode(RELAY),
  ];
  /** Returns whether a handshake with node `to` succeeds through the relay's port. */
  const probe = (to: number, ownCertificates = certificates): Promise<boolean> => {
    const trust = { ca: certificates.ca, checkServerIdentity: () => undefined };
    const socket = connectThroughRelay({
      to,
      relay: { ...ownCertificates, ...trust, host: '127.0.0.1', port: ports[RELAY] },
      target: { ...certificates, ...trust, ALPNProtocols: [LINK_PROTOCOL] },
    });
    return new Promise((done) => probeSocket(socket, 30_000, done));
  };
  return { caller, target, relay, proxy, accepted, probe, certificates, ports, startNode };
}

/** Sends numbered records, and records the numbers that come back. */
function exchange(link: Link, records = 1) {
  const state = { echoed: [] as number[], closeReason: undefined as string | undefined };
  link.listen({
    onSlab: (slab) => forEachRecord(slab, (at) => state.echoed.push(requestAt(slab, at))),
    onWritable: () => undefined,
    closed: (reason) => {
      state.closeReason = reason?.message ?? 'closed';
    },
  });
  const writer = new SlabWriter(
    (slab) => link.send(slab),
    () => undefined,
  );
  for (let request = 0; request < records; request++)
    writer.write({ kind: RECORD.raft, request }, new Uint8Array(20_000));
  writer.flush();
  return state;
}

/** Redials until the caller has chosen the relay. */
async function waitForRelay(caller: NodeLinks): Promise<void> {
  await waitFor(() => {
    if (caller.relayed.length === 0) exchange(caller.dial(TARGET, 'raft'));
    return caller.relayed.length > 0;
  });
}

describe('a tunnel through another node', () => {
  afterEach(() => {
    for (const cleanup of cleanups.splice(0)) cleanup();
  });

  it('replaces a Link whose packets are dropped, and carries more than a full window in order', async () => {
    const { caller, proxy, accepted } = await createFixture();
    const direct = exchange(caller.dial(TARGET, 'gateway'));
    await waitFor(() => direct.echoed.length > 0);
    proxy.cut('silent');
    await waitFor(() => direct.closeReason);
    await waitForRelay(caller);
    assert.deepEqual(caller.relayed, [{ to: TARGET, via: RELAY }]);
    const link = caller.dial(TARGET, 'gateway');
    const relayed = exchange(link, 1000);
    assert.equal(link.isWritable, false);
    await waitFor(() => relayed.echoed.length === 1000 && link.isWritable);
    assert.deepEqual(relayed.echoed, [...relayed.echoed.keys()]);
    assert.deepEqual(new Set(accepted.map(String)), new Set([`${TARGET},${CALLER}`]));
  });

  it('carries the Links of a gateway thread to a distant node until the direct route is back', async () => {
    const { caller, proxy } = await createFixture();
    caller.setDistantPeers(new Set([TARGET]));
    const { port1, port2 } = new MessageChannel();
    caller.shareDialSettings(port2);
    const dialer = new StoreDialer(port1);
    const dial = () => exchange(dialer.dial(TARGET) ?? assert.fail());
    const [watched, direct] = [exchange(caller.dial(TARGET, 'raft')), dial()];
    await waitFor(() => watched.echoed.length > 0 && direct.echoed.length > 0);
    const published = once(port1, 'message');
    proxy.cut('silent');
    await published;
    assert.notEqual(direct.closeReason, undefined);
    exchange(caller.dial(TARGET, 'raft'));
    const relayed = dial();
    await waitFor(() => relayed.echoed.length > 0);
    proxy.restore();
    assert.match(await waitFor(() => relayed.closeReason), /the route between the nodes changed/);
    assert.deepEqual(caller.relayed, []);
  });

  it('is not needed by a rebooted node whose previous run left a quiet Link open', async () => {
    const { caller, proxy, startNode } = await createFixture();
    caller.setDistantPeers(new Set([TARGET]));
    const old = exchange(caller.dial(TARGET, 'raft'));
    await waitFor(() => old.echoed.length > 0);
    await deliberatePause(1200, 'the Link becomes quiet at its next check');
    proxy.cut('silent');
    const rebooted = await startNode(CALLER, 2);
    let attempts = 0;
    const isAccepted = async (): Promise<boolean> => {
      assert.ok(++attempts < 40, 'the old Link was not challenged');
      const state = exchange(rebooted.dial(TARGET, 'raft'));
      await waitFor(() => state.closeReason ?? state.echoed.length > 0);
      return state.echoed.length > 0;
    };
    await waitFor(isAccepted, 'the new run to be accepted', { intervalMs: 250 });
  });

  it('leaves authorization to the target, and passes on its reason', async () => {
    const { caller, target, proxy } = await createFixture();
    proxy.cut('reset');
    await waitForRelay(caller);
    target.setCluster('theirs');
    const rejected = exchange(caller.dial(TARGET, 'raft'));
    assert.match(await waitFor(() => rejected.closeReason), /another cluster/);
    assert.deepEqual(rejected.echoed, []);
  });

  for (const stopped of ['target', 'relay'] as const)
    it(`closes during a transfer when the ${stopped} stops, and no longer answers`, async () => {
      const fixture = await createFixture();
      fixture.proxy.cut('reset');
      await waitForRelay(fixture.caller);
      const relayed = exchange(fixture.caller.dial(TARGET, 'state'), 200);
      await waitFor(() => relayed.echoed.length > 0);
      fixture[stopped].stop();
      await waitFor(() => relayed.closeReason);
      assert.equal(await fixture.probe(TARGET), false);
    });

  it('is only opened for a trusted caller, and only to another listed node', async () => {
    const { probe } = await createFixture();
    const stranger = await createCertificates(2);
    assert.deepEqual(
      [await probe(TARGET), await probe(TARGET, stranger), await probe(9), await probe(RELAY)],
      [true, false, false, false],
    );
  });

  it('is not opened to a removed node', async () => {
    const { relay, probe, ports } = await createFixture();
    relay.setMembers(new Map([CALLER, RELAY].map((node) => [node, `127.0.0.1:${ports[node]}`])));
    assert.equal(await probe(TARGET), false);
  });
});
