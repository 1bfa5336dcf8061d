import assert from 'node:assert/strict';
import { connect, createServer, type ConnectionOptions, type Server as TlsServer } from 'node:tls';
import { MessageChannel } from 'node:worker_threads';
import { after, before, describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import type { Link } from '../../core/wire/link.ts';
import { RECORD, SlabWriter, type Slab } from '../../core/wire/record.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { THREAD_LOOP } from '../../server/threads/thread-loop.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import { testLinkContract } from './link-contract.ts';
import { MessagePortLink } from './message-port-link.ts';
import type { PemBundle } from '../../gateways/http/tls-certificate.ts';
import { createNodeCertificates } from './node-certificates.ts';
import { LINK_PROTOCOL, acceptTlsLink, dialTlsLink } from './tls-link.ts';

// Slabs are returned in batches of eight.
testLinkContract('MessagePortLink', 16, async () => {
  const { port1, port2 } = new MessageChannel();
  const a = new MessagePortLink(port1);
  const b = new MessagePortLink(port2);
  return {
    a,
    b,
    close: async () => {
      a.close();
      b.close();
    },
  };
});

describe('TlsLink', () => {
  let server: TlsServer;
  let identity: PemBundle;
  const accepted: ((link: Link) => void)[] = [];
  before(async () => {
    identity = await createNodeCertificates(new Uint8Array(32), REAL_CLOCK);
    server = createServer({ ...identity, ALPNProtocols: [LINK_PROTOCOL] }, (socket) =>
      acceptTlsLink(socket, (link, { lane }) => {
        assert.equal(lane, 'raft');
        accepted.shift()?.(link);
      }),
    );
    await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  });
  after(() => server.close());

  const dial = (): Link =>
    dialTlsLink(
      connect({
        ...options(),
        ALPNProtocols: [LINK_PROTOCOL],
        checkServerIdentity: () => undefined,
      }),
      { lane: 'raft' },
    );
  const options = (): ConnectionOptions => {
    const address = server.address();
    assert.ok(address !== null && typeof address === 'object');
    return { ...identity, host: '127.0.0.1', port: address.port };
  };

  testLinkContract('between nodes', 20, async () => {
    const arrived = new Promise<Link>((done) => accepted.push(done));
    const a = dial();
    const b = await arrived;
    return {
      a,
      b,
      close: async () => {
        a.close();
        b.close();
      },
    };
  });

  it('stays open when its own thread stalls for longer than the ping timeout', async () => {
    const arrived = new Promise<Link>((done) => accepted.push(done));
    const links = [dial(), await arrived];
    let received = 0;
    const ignore = () => undefined;
    const onSlab = (slab: Slab) => void (received += Number(!slab.isEmpty));
    for (const link of links) link.listen({ onSlab, onWritable: ignore, closed: ignore });
    const exchange = async () => {
      received = 0;
      for (const link of links)
        new SlabWriter((slab) => link.send(slab), setImmediate).begin({ kind: RECORD.clock }, 0);
      await waitFor(() => received === 2);
    };
    await exchange();
    await new Promise(setImmediate);
    THREAD_LOOP.pause(2800);
    await exchange();
    for (const link of links) link.close();
  });

  for (const [what, frame] of Object.entries(buildBadFrames()))
    it(`closes the link instead of crashing on a frame that ${what}`, async () => {
      const arrived = new Promise<Link>((done) => accepted.push(done));
      const raw = connect({
        ...options(),
        checkServerIdentity: () => undefined,
        ALPNProtocols: [LINK_PROTOCOL],
      });
      raw.on('error', () => undefined);
      const greeting = Buffer.concat([Buffer.alloc(12), Buffer.from('{"lane":"raft"}')]);
      greeting.writeUInt32LE((0x8000_0000 | greeting.length) >>> 0, 0);
      greeting.writeUInt32LE(5, 4);
      raw.write(greeting);
      const link = await arrived;
      const closed = new Promise((done) => {
        const onSlab = (): never => assert.fail('a slab came of it');
        link.listen({ onSlab, onWritable: () => undefined, closed: done });
      });
      const sent = Buffer.from(frame);
      // On the wire, a control frame starts with its length.
      if (sent.readUInt32LE(0) === 0) sent.writeUInt32LE((0x8000_0000 | sent.length) >>> 0, 0);
      raw.end(sent);
      assert.ok((await closed) instanceof ParleyError);
    });
});

function buildBadFrames(): Record<string, Buffer> {
  const frame = (...words: number[]): Buffer => Buffer.from(Uint32Array.from(words).buffer);
  const record = [48, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
  return {
    'is shorter than it says': frame(4096, 0, ...record),
    'has a record of no length': frame(56, 0, 0, ...record.slice(1)),
    'has a record that ends behind it': frame(56, 0, 96, ...record.slice(1)),
    'closes with a reason that cannot be read': frame(0, 3, 0, 77, 77),
  };
}
