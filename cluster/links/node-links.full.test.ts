// @gate
// @group cluster-links
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MessageChannel } from 'node:worker_threads';
import { create, toBinary, type DescMethod } from '@bufbuild/protobuf';
import { after, afterEach, before, beforeEach, describe, it } from 'mocha';
import type { Clock } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Link } from '../../core/wire/link.ts';
import { NOOP_LOGGER, type LogFields, type Logger } from '../../core/monitoring/observe.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { RECORD, SlabWriter, forEachRecord, payloadAt } from '../../core/wire/record.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import type { PemBundle } from '../../gateways/http/tls-certificate.ts';
import { FeatureLevelSchema } from '../../proto/gen/parley/admin/v1/admin_pb.ts';
import { NODE_METHODS } from './node-methods.ts';
import { REAL_CLOCK, REAL_RANDOM } from '../../platform/system/real-time.ts';
import { beginRun, encodeRun, type Run } from './known-runs.ts';
import {
  issueCertificate,
  generateAuthority,
  createNodeCertificates,
  type Authority,
} from './node-certificates.ts';
import { NodeLinks, type NodeLane } from './node-links.ts';
import { parsePort } from '../../platform/config/node-address.ts';
import { LinkDialer } from './link-dialer.ts';
import { DIRECT } from './link-router.ts';
import { StoreDialer } from './store-dialer.ts';
import { dialTlsLink } from './tls-link.ts';
import { CuttableProxy } from './testing/cuttable-proxy.ts';
import { issueTestCertificate } from './testing/test-certificate.ts';

const root = mkdtempSync(join(tmpdir(), 'parley-links-'));
const ADDRESSES = new Map<number, string>();

interface Identity {
  /** The byte value used to fill the node's key file. */
  readonly secret: number;
  readonly clusterId: string;
  /** Overrides the certificates derived from the key file. */
  readonly certificates?: PemBundle;
  readonly log?: Logger;
  readonly dataDir?: string;
  readonly listed?: readonly number[];
  readonly onGatewayChange?: (node: number) => Promise<void>;
  /** The response to GetFeatureLevel. */
  readonly level?: number;
}

async function createLinks(
  node: number,
  of: Identity,
  accept: (link: Link, lane: NodeLane, from: number) => void = () => undefined,
  run: Run = { data: 'a', start: 1, name: 'a', earlier: [] },
): Promise<NodeLinks> {
  const links = new NodeLinks({
    node,
    addresses: new Map([...ADDRESSES].filter(([number]) => of.listed?.includes(number) ?? true)),
    getIntroduction: () => ({ clusterFile: 'the file', isFounding: true }),
    dataDir: of.dataDir ?? mkdtempSync(join(root, 'node-')),
    run,
    handleCall: async (method, request) => {
      if (of.level !== undefined)
        return toBinary(FeatureLevelSchema, create(FeatureLevelSchema, { level: of.level }));
      if (request.length === 0) throw new ParleyError('BAD_FIELD', 'nothing was asked');
      return Buffer.from(`${method.name} of ${node}`);
    },
    certificates:
      of.certificates ??
      (await createNodeCertificates(new Uint8Array(32).fill(of.secret), REAL_CLOCK)),
    log: of.log ?? NOOP_LOGGER,
    redeem: () => Promise.reject(new ParleyError('BAD_FIELD', 'no code was made')),
    onGatewayChange: of.onGatewayChange ?? (() => Promise.resolve()),
    accept,
  });
  links.setCluster(of.clusterId);
  return links;
}

function waitForClose(link: Link): Promise<ParleyError | undefined> {
  return new Promise((done) =>
    link.listen({ onSlab: () => undefined, onWritable: () => undefined, closed: done }),
  );
}

/** Returns a function that dials node 1 as a gateway thread of the given node does. */
function createGatewayDial(node: NodeLinks): () => Link {
  const { port1, port2 } = new MessageChannel();
  node.shareDialSettings(port2);
  const dialer = new StoreDialer(port1);
  return () => dialer.dial(1) ?? assert.fail('node 1 is another node');
}

async function findPorts(): Promise<void> {
  for (const node of [1, 2]) ADDRESSES.set(node, `127.0.0.1:${await findFreePort()}`);
}

after(() => rmSync(root, { recursive: true }));

describe('links between nodes', () => {
  const arrived: [lane: NodeLane, from: number, text: string][] = [];
  let server: NodeLinks;

  before(findPorts);
  before(async () => {
    server = await createLinks(1, { secret: 1, clusterId: 'ours' }, (link, lane, from) =>
      link.listen({
        onSlab: (slab) =>
          forEachRecord(slab, (at) =>
            arrived.push([lane, from, Buffer.from(payloadAt(slab, at)).toString()]),
          ),
        onWritable: () => undefined,
        closed: () => undefined,
      }),
    );
    await server.start();
  });
  after(() => server.stop());

  it('carry records and identify their sender and purpose', async () => {
    const node = await createLinks(2, { secret: 1, clusterId: 'ours' });
    const link = node.dial(1, 'raft');
    void waitForClose(link);
    const writer = new SlabWriter(
      (slab) => link.send(slab),
      () => undefined,
    );
    writer.write({ kind: RECORD.raft }, Buffer.from('hello'));
    writer.flush();
    await waitFor(() => arrived.length > 0);
    assert.deepEqual(arrived, [['raft', 2, 'hello']]);
    link.close();
  });

  it('reject a node from another cluster with the reason', async () => {
    const node = await createLinks(2, { secret: 1, clusterId: 'theirs' });
    assert.match((await waitForClose(node.dial(1, 'raft')))?.message ?? '', /another cluster/);
  });

  it('reject a node with an older backup, or with a copy of data that another process is using', async () => {
    const from = async (run: Run): Promise<Link> =>
      (await createLinks(2, { secret: 1, clusterId: 'ours' }, undefined, run)).dial(1, 'state');
    const first = await from({ data: 'a', start: 7, name: 'first', earlier: [] });
    const ended = waitForClose(first);
    const copy = await waitForClose(await from({ data: 'a', start: 7, name: 'copy', earlier: [] }));
    assert.match(copy?.message ?? '', /another process is connected as this node/);
    assert.match(server.refusals.get(2) ?? '', /another process/);
    first.close();
    await ended;
    const older = { data: 'a', start: 6, name: 'older', earlier: [] };
    let why = '';
    while (!/older backup/.test(why)) why = (await waitForClose(await from(older)))?.message ?? '';
  });

  it('give a node without the key file neither a link nor the cluster’s identity', async () => {
    const foreign = await createLinks(2, { secret: 2, clusterId: 'ours' });
    assert.equal((await waitForClose(foreign.dial(1, 'gateway')))?.reason, 'SHARD_UNAVAILABLE');
    assert.equal(await foreign.fetchIntroduction(1), undefined);
    assert.equal(arrived.length, 1);
  });

  it('forward an operator request to another node and report why it failed', async () => {
    const node = await createLinks(2, { secret: 1, clusterId: 'ours' });
    const [method] = NODE_METHODS as readonly [DescMethod];
    const callNode = (of: NodeLinks, to: number, request: string): Promise<string> =>
      of.call(to, method, Buffer.from(request)).then((answer) => Buffer.from(answer).toString());
    assert.equal(await callNode(node, 1, 'x'), 'GetNode of 1');
    await assert.rejects(callNode(node, 1, ''), {
      reason: 'BAD_FIELD',
      message: 'nothing was asked',
    });
    await assert.rejects(callNode(node, 2, 'x'), {
      message: `no response from ${ADDRESSES.get(2)}`,
    });
    const foreign = await createLinks(2, { secret: 2, clusterId: 'ours' });
    await assert.rejects(callNode(foreign, 1, 'x'), { message: /it has a different key file/ });
  });

  it('reuse one connection for polls, and replace it when it breaks', async () => {
    const proxy = new CuttableProxy(parsePort(ADDRESSES.get(1) ?? ''));
    const node = await createLinks(2, { secret: 1, clusterId: 'ours' });
    node.setMembers(new Map([...ADDRESSES, [1, await proxy.start()]]));
    const [getNode] = NODE_METHODS as readonly [DescMethod];
    const poll = async (): Promise<string> =>
      Buffer.from(await node.call(1, getNode, Buffer.from('x'))).toString();
    try {
      for (let i = 0; i < 5; i++) assert.equal(await poll(), 'GetNode of 1');
      // A stall of this process can make a ping time out, which costs one more connection.
      assert.ok(proxy.accepted < 5, `${proxy.accepted} connections`);
      proxy.cut('reset');
      proxy.restore();
      assert.equal(await poll(), 'GetNode of 1');
    } finally {
      node.stop();
      proxy.stop();
    }
  });

  it('send the cluster’s identity to a new node', async () => {
    const node = await createLinks(2, { secret: 1, clusterId: '' });
    assert.deepEqual(await node.fetchIntroduction(1), {
      clusterFile: 'the file',
      isFounding: true,
    });
    assert.equal(await node.fetchIntroduction(2), undefined);
  });
});

describe('links from a node that is not in the list', () => {
  const OURS = { secret: 1, clusterId: 'ours' };
  let server: NodeLinks | undefined;
  afterEach(() => server?.stop());

  it('are accepted from a new node and rejected from a removed node', async () => {
    const dataDir = mkdtempSync(join(root, 'node-'));
    const warnings: string[] = [];
    const log: Logger = { ...NOOP_LOGGER, warn: (text) => void warnings.push(text) };
    const restart = async (listed: readonly number[]): Promise<void> => {
      server?.stop();
      await findPorts();
      server = await createLinks(1, { ...OURS, dataDir, listed, log }, (link) => {
        void waitForClose(link);
        link.close(new ParleyError('SHARD_UNAVAILABLE', 'accepted'));
      });
      await server.start();
    };
    const dial = async (data: string, lane: NodeLane = 'gateway'): Promise<string> => {
      const node = await createLinks(2, OURS, undefined, {
        data,
        start: 1,
        name: data,
        earlier: [],
      });
      const link = lane === 'gateway' ? createGatewayDial(node)() : node.dial(1, lane);
      return (await waitForClose(link))?.message ?? '';
    };
    await restart([1]);
    assert.equal(await dial('old'), 'accepted', 'a new node starts before the others list it');
    await restart([1, 2]);
    for (let start = 0; start < 2; start++) {
      await restart([1]);
      for (const lane of ['gateway', 'raft', 'state', 'sessions-0'] as const)
        assert.match(await dial('old', lane), /it was removed from the cluster/);
    }
    assert.equal(warnings.length, 2, 'one warning for each start');
    assert.deepEqual([server?.refused, server?.refusals.size], [4, 0]);
    await restart([1, 2]);
    assert.equal(await dial('old'), 'accepted', 'it is listed again');
    await restart([1]);
    assert.equal(await dial('new'), 'accepted', 'a new machine takes the number');
    assert.equal(await dial('new'), 'accepted');
  });
});

describe('links from a node whose greeting has no feature level', () => {
  const OURS = { secret: 1, clusterId: 'ours' };
  const started: NodeLinks[] = [];
  let warnings: LogFields[];

  /** Dials as versions up to 0.7.0 do, and returns the reason for which the Link was closed. */
  async function dial(name: string): Promise<string> {
    const certificates = await createNodeCertificates(new Uint8Array(32).fill(1), REAL_CLOCK);
    const dialer = new LinkDialer(certificates, (node) => ADDRESSES.get(node));
    const run = encodeRun({ data: name, start: 1, name, earlier: [] });
    const greeting = { cluster: 'ours', node: '2', lane: 'raft', ...run };
    const link = dialTlsLink(dialer.connect({ to: 1, via: DIRECT }), greeting);
    return (await waitForClose(link))?.message ?? '';
  }

  async function start(node: number, identity: Identity): Promise<NodeLinks> {
    const links = await createLinks(node, identity, (link) => {
      void waitForClose(link);
      link.close(new ParleyError('SHARD_UNAVAILABLE', 'accepted'));
    });
    started.push(links);
    await links.start();
    return links;
  }

  beforeEach(async () => {
    await findPorts();
    warnings = [];
    const log: Logger = { ...NOOP_LOGGER, warn: (_, fields = {}) => void warnings.push(fields) };
    await start(1, { ...OURS, log });
  });
  afterEach(() => {
    for (const node of started.splice(0)) node.stop();
  });

  it('are rejected while the node is below level 12, and accepted after its upgrade', async () => {
    const old = await start(2, { ...OURS, level: 11 });
    for (let i = 0; i < 2; i++) assert.match(await dial('old'), /it runs a version before 0\.7\.0/);
    assert.deepEqual(
      warnings.map(({ from }) => from),
      [2],
    );
    old.stop();
    await start(2, { ...OURS, level: 12 });
    assert.equal(await dial('upgraded'), 'accepted');
  });

  it('are accepted while the node cannot be queried, but only until it can', async () => {
    assert.equal(await dial('old'), 'accepted');
    await start(2, { ...OURS, level: 11 });
    assert.match(await dial('old'), /it runs a version before 0\.7\.0/);
  });
});

describe('links between nodes with certificates from the operator’s own authority', () => {
  const DAY_MS = 24 * 3_600_000;
  const warnings: LogFields[] = [];
  const log: Logger = { ...NOOP_LOGGER, warn: (_, fields = {}) => void warnings.push(fields) };
  const accepted: Link[] = [];
  let authority: Authority;
  let server: NodeLinks;
  const at = (days: number): Clock => ({
    ...REAL_CLOCK,
    nowMs: () => REAL_CLOCK.nowMs() + days * DAY_MS,
  });
  const nodeWith = (certificates: PemBundle): Promise<NodeLinks> =>
    createLinks(2, { secret: 1, clusterId: 'ours', certificates });
  const getRejection = async (certificates: PemBundle): Promise<string> =>
    (await waitForClose((await nodeWith(certificates)).dial(1, 'raft')))?.message ?? '';

  before(findPorts);
  beforeEach(async () => {
    warnings.length = 0;
    accepted.length = 0;
    authority = await generateAuthority(REAL_CLOCK);
    const certificates = await issueCertificate(authority, REAL_CLOCK);
    server = await createLinks(1, { secret: 1, clusterId: 'ours', certificates, log }, (link) => {
      accepted.push(link);
      void waitForClose(link);
    });
    await server.start();
  });
  afterEach(() => server.stop());

  async function isAccepted(node: NodeLinks): Promise<boolean> {
    const before = accepted.length;
    const link = node.dial(1, 'raft');
    const ended = waitForClose(link);
    while (accepted.length === before)
      if (await Promise.race([ended.then(() => true), sleep(5, false)])) return false;
    link.close();
    return true;
  }

  it('reject, log and count a certificate that is expired, not yet valid, untrusted or missing a node name', async () => {
    const ours = await issueCertificate(authority, REAL_CLOCK);
    const { ca } = ours;
    const foreign = await issueCertificate(await generateAuthority(REAL_CLOCK), REAL_CLOCK);
    const refused: readonly (readonly [PemBundle, RegExp])[] = [
      [await issueCertificate(authority, at(-10), 5), /its certificate has expired/],
      [await issueCertificate(authority, at(40)), /its certificate is not valid yet/],
      [{ ...foreign, ca }, /a certificate from an unknown CA/],
      [{ ...(await issueTestCertificate('billing.example', authority)), ca }, /names neither/],
    ];
    for (const [certificates, why] of refused) {
      assert.match(await getRejection(certificates), why);
      assert.match(String(warnings.at(-1)?.['why']), why);
      assert.match(String(warnings.at(-1)?.['of']), /127\.0\.0\.1 .*CN=/);
    }
    assert.equal(server.distrusted, refused.length);
    await getRejection(refused[0]?.[0] ?? ours);
    assert.equal(warnings.length, refused.length, 'the same again is counted and not logged');
    assert.equal(accepted.length, 0);
    assert.ok(await isAccepted(await nodeWith(ours)));
    assert.ok(
      await isAccepted(
        await nodeWith({ ...(await issueTestCertificate('127.0.0.1', authority)), ca }),
      ),
    );
  });

  it('apply the same checks on the dialing side', async () => {
    server.setCertificates(await issueCertificate(authority, at(-10), 5));
    const node = await createLinks(2, {
      secret: 1,
      clusterId: 'ours',
      certificates: await issueCertificate(authority, REAL_CLOCK),
      log,
    });
    await waitForClose(node.dial(1, 'raft'));
    assert.deepEqual(warnings, [{ of: 'node 1', why: 'its certificate has expired' }]);
    assert.equal(await node.fetchIntroduction(1), undefined);
    assert.equal(node.distrusted, 2);
  });

  it('keep working while the cluster moves from the key file’s authority to another', async () => {
    const byKeyFile = await createNodeCertificates(new Uint8Array(32).fill(1), REAL_CLOCK);
    const own = await issueCertificate(authority, REAL_CLOCK);
    const ca = own.ca + byKeyFile.ca;
    const unchanged = await nodeWith(byKeyFile);
    assert.equal(await isAccepted(unchanged), false);
    server.setCertificates({ ...byKeyFile, ca });
    assert.ok(await isAccepted(unchanged));
    const moved = await nodeWith({ ...byKeyFile, ca });
    moved.setCertificates({ ...own, ca });
    assert.ok(await isAccepted(moved));
    server.setCertificates({ ...own, ca });
    assert.ok(await isAccepted(moved));
    server.setCertificates(own);
    assert.ok(await isAccepted(moved));
    assert.equal(await isAccepted(unchanged), false);
  });

  it('are renewed on a gateway thread too', async () => {
    const node = await nodeWith(await issueCertificate(authority, REAL_CLOCK));
    const dial = createGatewayDial(node);
    const ended = waitForClose(dial());
    await waitFor(() => accepted.length > 0);
    node.setCertificates(await issueCertificate(authority, at(-10), 5));
    assert.equal((await ended)?.message, 'a certificate was renewed');
    assert.match((await waitForClose(dial()))?.message ?? '', /its certificate has expired/);
  });

  it('reach a node that joined after the gateway thread started', async () => {
    const certificates = await issueCertificate(authority, REAL_CLOCK);
    const node = await createLinks(2, { secret: 1, clusterId: 'ours', certificates, listed: [2] });
    const dial = createGatewayDial(node);
    assert.throws(dial, /node 1 is not a member/);
    node.setMembers(ADDRESSES);
    void waitForClose(
      await waitFor(() =>
        Promise.resolve()
          .then(dial)
          .catch(() => undefined),
      ),
    );
    await waitFor(() => accepted.length > 0);
  });

  it('reconnect with the new certificate if they are already open', async () => {
    const node = await nodeWith(await issueCertificate(authority, REAL_CLOCK));
    const ended = waitForClose(node.dial(1, 'raft'));
    await waitFor(() => accepted.length > 0);
    server.setCertificates(await issueCertificate(authority, REAL_CLOCK));
    assert.equal((await ended)?.message, 'a certificate was renewed');
  });
});

describe('two linked nodes', () => {
  const OURS = { secret: 1, clusterId: 'ours' };
  const started: NodeLinks[] = [];
  const changed: number[] = [];
  let peer: NodeLinks;

  async function startRun(dataDir: string): Promise<{ node: NodeLinks }> {
    const run = beginRun(dataDir, REAL_RANDOM);
    const node = await createLinks(2, { ...OURS, dataDir }, (link) => void waitForClose(link), run);
    started.push(node);
    await node.checkpoints.advance(0);
    return { node };
  }

  beforeEach(async () => {
    await findPorts();
    const onGatewayChange = async (node: number): Promise<void> => void changed.push(node);
    peer = await createLinks(1, { ...OURS, onGatewayChange }, (link) => void waitForClose(link));
    started.push(peer);
    await peer.start();
  });
  afterEach(() => {
    for (const node of started.splice(0)) node.stop();
  });

  it('report a drain, and resolve to false if the node is down', async () => {
    const { node } = await startRun(mkdtempSync(join(root, 'node-')));
    const notify = (): Promise<boolean> => node.notify(1, { kind: 'gateway', from: 2 });
    await waitFor(notify, 'the notice to arrive');
    assert.equal(changed.at(-1), 2);
    peer.stop();
    assert.equal(await notify(), false);
  });

  it('reject a disk that was rolled back within a run, but not the current disk', async () => {
    const dataDir = mkdtempSync(join(root, 'node-'));
    const { node } = await startRun(dataDir);
    const first = node.dial(1, 'raft');
    void waitForClose(first);
    await waitFor(() => peer.linked.includes(2), 'the Link');
    cpSync(dataDir, `${dataDir}-snapshot`, { recursive: true });
    await node.checkpoints.advance(1);
    peer.recordCheckpoint(2, node.checkpoints.durable);
    first.close();
    node.stop();
    await waitFor(() => peer.linked.length === 0, 'the Link to close');

    const { node: restored } = await startRun(`${dataDir}-snapshot`);
    assert.match((await waitForClose(restored.dial(1, 'raft')))?.message ?? '', /rolled back/);
    assert.match((await waitForClose(createGatewayDial(restored)()))?.message ?? '', /rolled back/);
    assert.match(peer.refusals.get(2) ?? '', /rolled back/);

    const link = (await startRun(dataDir)).node.dial(1, 'raft');
    void waitForClose(link);
    await waitFor(() => peer.linked.includes(2), 'the current disk to be accepted');
    link.close();
  });
});
