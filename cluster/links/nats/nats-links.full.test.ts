// @requires nats
/** Links between a real StoreDialer and NodeLinks, over real NATS servers with the files of `parley ca nats`. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MessageChannel } from 'node:worker_threads';
import { after, afterEach, before, describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import type { Link } from '../../../core/wire/link.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { RECORD, SlabWriter, forEachRecord, requestAt } from '../../../core/wire/record.ts';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import type { PemBundle } from '../../../gateways/http/tls-certificate.ts';
import { REAL_CLOCK, REAL_RANDOM } from '../../../platform/system/real-time.ts';
import { openKeyFile } from '../../../storage-engine/key-file.ts';
import { testLinkContract } from '../link-contract.ts';
import { createNodeCertificates } from '../node-certificates.ts';
import { NodeLinks } from '../node-links.ts';
import { StoreDialer } from '../store-dialer.ts';
import { NatsCluster } from '../testing/nats-cluster.ts';
import { connectNats, createNatsAccess, formatSubject } from './nats-access.ts';
import { checkNats } from './nats-check.ts';

const STORE = 1;
const GATEWAY = 2;
const cleanups: (() => unknown)[] = [];
let root: string;
let secret: Uint8Array;
let certificates: PemBundle;

async function cleanUp(): Promise<void> {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
}

async function startNats(count: number, edit = (text: string) => text): Promise<NatsCluster> {
  const nats = await NatsCluster.create(count);
  cleanups.push(() => nats.stop());
  await nats.start(secret, { edit });
  return nats;
}

async function startNodes(storeUrls: readonly string[], gatewayUrls = storeUrls) {
  const addresses = new Map<number, string>();
  for (const node of [STORE, GATEWAY]) addresses.set(node, `127.0.0.1:${await findFreePort()}`);
  const accepted: Link[] = [];
  const create = (node: number, urls: readonly string[]): NodeLinks => {
    const links = new NodeLinks({
      ...{ node, addresses, certificates, log: NOOP_LOGGER },
      nats: urls.length > 0 ? createNatsAccess(urls, node, secret) : undefined,
      dataDir: mkdtempSync(join(root, 'node-')),
      run: { data: 'a', start: 1, name: 'a', earlier: [] },
      getIntroduction: () => ({ clusterFile: '', isFounding: true }),
      handleCall: () => assert.fail('no call is expected'),
      redeem: () => assert.fail('no join is expected'),
      accept: (link) => void accepted.push(link),
    });
    links.setCluster('ours');
    cleanups.push(() => links.stop());
    return links;
  };
  const [store, gateway] = [create(STORE, storeUrls), create(GATEWAY, gatewayUrls)];
  await store.start();
  const { port1, port2 } = new MessageChannel();
  cleanups.push(() => port2.close());
  gateway.shareDialSettings(port2);
  const dialer = new StoreDialer(port1);
  const dial = (): Link => dialer.dial(STORE) ?? assert.fail('the store is another node');
  const usesNats = (): boolean =>
    [...(store.bus?.transports.values() ?? [])].at(-1)?.usesNats === true;
  const open = async ({ waitsForNats = true } = {}) => {
    const [a, b] = [dial(), await waitFor(() => accepted.shift())];
    if (waitsForNats) await waitFor(usesNats);
    const close = async (): Promise<void> => {
      for (const link of [a, b]) link.close();
    };
    return { a, b, close };
  };
  const openEnds = async (options = {}): Promise<[gateway: End, store: End]> => {
    const { a, b } = await open(options);
    return [new End(a), new End(b)];
  };
  return { store, gateway, accepted, dial, open, openEnds, usesNats };
}

/** Sends numbered slabs, and fails on a slab that is out of order. */
class End {
  readonly link: Link;
  sent = 0;
  received = 0;
  reason: string | undefined;

  constructor(link: Link) {
    this.link = link;
    link.listen({
      onSlab: (slab) =>
        forEachRecord(slab, (at) => assert.equal(requestAt(slab, at), ++this.received)),
      onWritable: () => undefined,
      closed: (reason) => void (this.reason = reason?.message ?? 'closed'),
    });
  }

  send(bytes = 100): void {
    const writer = new SlabWriter(
      (slab) => this.link.send(slab),
      () => undefined,
    );
    writer.write({ kind: RECORD.query, request: ++this.sent }, new Uint8Array(bytes));
    writer.flush();
  }
}

/** Mixes slabs below and above `max_payload`. */
async function exchange(a: End, b: End): Promise<void> {
  for (const bytes of [10, 20_000, 10, 16_000, 10, 2_000_000, 10])
    for (const end of [a, b]) end.send(bytes);
  await waitFor(
    () => a.received === b.sent && b.received === a.sent,
    () => `all slabs (close reason: ${a.reason})`,
  );
}

function runDoctor({ urls }: NatsCluster, nodeId = STORE): ReturnType<typeof checkNats> {
  const files = { nodeTlsCertFile: '', nodeTlsKeyFile: '', nodeTlsCaFile: '' };
  return checkNats({ ...files, linksNatsUrl: urls, nodeId, keyFile: join(root, 'key') });
}

describe('Links over NATS', () => {
  before(async () => {
    root = mkdtempSync(join(tmpdir(), 'parley-nats-links-'));
    ({ secret } = openKeyFile(join(root, 'key'), {
      isDataDirectoryNew: true,
      random: REAL_RANDOM,
    }));
    certificates = await createNodeCertificates(secret, REAL_CLOCK);
  });
  after(() => rmSync(root, { recursive: true }));

  describe('with the two ends on different servers of three', () => {
    let nats: NatsCluster;
    let nodes: Awaited<ReturnType<typeof startNodes>>;
    before(async () => {
      // With the default limit, most slabs of the contract would be sent directly.
      nats = await startNats(3, (text) => text.replace(/max_payload: \d+/, 'max_payload: 1MB'));
      nodes = await startNodes(nats.urls.slice(0, 1), nats.urls.slice(1, 2));
    });
    after(cleanUp);

    testLinkContract('the contract', 20, () => nodes.open());

    testLinkContract('the contract while the third server is killed', 20, async () => {
      await nats.restart(2);
      const pair = await nodes.open();
      void nats.kill(2);
      return pair;
    });

    testLinkContract('the contract after the sender’s server is killed', 20, async () => {
      const pair = await nodes.open();
      await nats.kill(1);
      await waitFor(() => !nodes.usesNats());
      await nats.restart(1);
      return pair;
    });

    it('delivers the last slabs and the close reason, although the close takes the shorter path', async () => {
      const [gateway, store] = await nodes.openEnds();
      for (let i = 0; i < 200; i++) store.send(10_000);
      store.link.close(new ParleyError('DRAINING', 'going down'));
      assert.equal(await waitFor(() => gateway.reason), 'going down');
      assert.equal(gateway.received, 200);
    });
  });

  describe('with faults', () => {
    afterEach(cleanUp);

    it('keeps a Link open while all servers are down, and uses the first that returns', async () => {
      const nats = await startNats(2);
      await nats.kill(1);
      const { openEnds, usesNats, store } = await startNodes(nats.urls);
      const ends = await openEnds();
      await exchange(...ends);
      await nats.kill(0);
      await waitFor(() => !usesNats());
      await exchange(...(await openEnds({ waitsForNats: false })));
      await exchange(...ends);
      const frames = store.bus?.counts.frames;
      await nats.restart(1);
      await waitFor(() => exchange(...ends).then(() => store.bus?.counts.frames !== frames));
    });

    it('closes a Link whose frames die with a server, and bounds the bytes that wait for it', async () => {
      const nats = await startNats(1);
      const nodes = await startNodes(nats.urls);
      const [gateway, store] = await nodes.openEnds();
      nats.freeze(0);
      for (let i = 0; i < 500; i++) store.send(10_000);
      assert.equal(nodes.store.bus?.hasRoom(1), false);
      await nats.kill(0);
      assert.match(await waitFor(() => gateway.reason), /a frame was lost/);
      assert.equal(gateway.received, 0);
    });

    it('notices a lost last frame although both ends stay connected', async () => {
      const nodes = await startNodes((await startNats(1)).urls);
      const [gateway, store] = await nodes.openEnds();
      assert.ok(nodes.store.bus);
      nodes.store.bus.publish = () => undefined;
      store.send();
      assert.match(await waitFor(() => gateway.reason), /a frame was lost/);
    });

    it('leaves a server that stops responding', async () => {
      const nats = await startNats(1);
      const { openEnds, store } = await startNodes(nats.urls);
      const ends = await openEnds();
      nats.freeze(0);
      await waitFor(() => store.bus?.inbox === '');
      ends[1].send();
      await waitFor(() => ends[0].received === 1);
    });

    it('works if only one end has the setting', async () => {
      const { urls } = await startNats(1);
      for (const nodes of [await startNodes(urls, []), await startNodes([], urls)]) {
        const ends = await nodes.openEnds({ waitsForNats: false });
        await waitFor(() => (nodes.store.bus ?? nodes.gateway.bus)?.inbox);
        await exchange(...ends);
      }
    });

    it('keeps Raft direct, and rejects a removed node that still has a NATS user', async () => {
      const { store, gateway, accepted, dial } = await startNodes((await startNats(1)).urls);
      const raft = new End(gateway.dial(STORE, 'raft'));
      await exchange(raft, new End(await waitFor(() => accepted.shift())));
      store.setMembers(new Map([[STORE, '127.0.0.1:1']]));
      const rejected = new End(dial());
      assert.match(await waitFor(() => rejected.reason), /removed from the cluster/);
      assert.equal(store.bus?.transports.size, 0);
    });

    it('requires a node’s certificate and password, and limits the node to its own subjects', async () => {
      const { urls } = await startNats(1);
      const [url = ''] = urls;
      const access = createNatsAccess(urls, GATEWAY, secret);
      const foreign = await createNodeCertificates(new Uint8Array(32), REAL_CLOCK);
      await assert.rejects(
        connectNats(url, access, { ...foreign, ca: certificates.ca }),
        /certificate|unknown ca/,
      );
      await assert.rejects(
        connectNats(url, access, { ...certificates, ca: foreign.ca }),
        /certificate/,
      );
      await assert.rejects(
        connectNats(url, { ...access, node: STORE }, certificates),
        /Authorization/,
      );
      const connection = await connectNats(url, access, certificates);
      cleanups.push(() => connection.close());
      const seen: string[] = [];
      for (const to of [STORE, GATEWAY])
        connection.subscribe(formatSubject(to, 'inbox', '*'), {
          callback: (error, message) => void seen.push(error?.name ?? message.subject),
        });
      for (const from of [STORE, GATEWAY])
        connection.publish(formatSubject(GATEWAY, 'inbox', from));
      await connection.flush();
      assert.deepEqual(seen, ['PermissionViolationError', 'parley.2.inbox.2']);
    });

    it('reports a missing user and a dead server to doctor', async () => {
      const nats = await startNats(2);
      await waitFor(async () => (await runDoctor(nats)) === undefined);
      assert.match((await runDoctor(nats, 17))?.fix ?? '', /--nodes must include/);
      await nats.kill(1);
      assert.match((await runDoctor(nats))?.cause ?? '', /1 of 2 servers failed.*refused/);
    });

    for (const [missing, pattern, cause] of [
      ['mutual TLS', /"verify": true,/, /does not require a client certificate/],
      ['permissions', /,"permissions":\{.*?\}/g, /subjects of other nodes/],
      ['routes', /"routes": \[[^\]]*\],/, /do not reach/],
    ] as const)
      it(`reports servers without ${missing} to doctor`, async () => {
        const nats = await startNats(2, (text) => text.replace(pattern, ''));
        assert.match((await runDoctor(nats))?.cause ?? '', cause);
      });
  });
});
