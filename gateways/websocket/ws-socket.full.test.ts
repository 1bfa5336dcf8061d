// @gate
// @group gateways
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { describe, it } from 'mocha';
import { WebSocket } from 'ws';
import { ClientAddresses } from '../../core/client-addresses.ts';
import { HttpPort } from '../http/http-port.ts';
import { ANY_PORT } from '../testing/listening-fixture.ts';
import { runGateway } from '../testing/running-gateway.ts';
import { buildHandshake } from '../testing/abuse-contract.ts';
import { Batch } from '../live/wire.ts';
import { webSocketSuite } from './contract.ts';
import type { Socket, SocketAcceptor, SocketEvents } from '../live/socket.ts';
import { WsTransport } from './ws-socket.ts';

interface TestServer {
  readonly port: number;
  /** The server side of each WebSocket. */
  readonly streams: readonly Duplex[];
  stop(): Promise<void>;
}

async function listen(acceptor: SocketAcceptor, addresses: ClientAddresses): Promise<TestServer> {
  const streams: Duplex[] = [];
  class RecordingTransport extends WsTransport {
    override upgrade(...[request, stream, head]: Parameters<WsTransport['upgrade']>): void {
      streams.push(stream);
      super.upgrade(request, stream, head);
    }
  }
  const webSockets = new RecordingTransport(acceptor, addresses);
  const listener = new HttpPort({
    handle: () => Promise.resolve({ status: 200 }),
    webSockets,
    idleTimeoutMs: 65_000,
  });
  const port = await listener.listen(ANY_PORT);
  return {
    port,
    streams,
    stop: () => {
      webSockets.stop();
      return listener.stop();
    },
  };
}

webSocketSuite('ws on the HTTP port', ({ gateway, addresses }) => listen(gateway, addresses));

describe('WebSocket over ws', () => {
  it('does not let a heavily fragmented message pin memory, and disconnects an unauthenticated sender', async () => {
    const { gateway, addresses } = runGateway();
    const { port, stop } = await listen(gateway, addresses);
    const peer = new WebSocket(`ws://127.0.0.1:${port}/v1/ws`, 'parley.v1.json');
    peer.on('error', () => undefined);
    await once(peer, 'open');
    const closed = once(peer, 'close') as Promise<[number]>;
    for (let i = 0; i < 100; i++) peer.send('x', { fin: false });
    assert.equal((await closed)[0], 1008);
    await gateway.stop();
    await stop();
  });

  it('keeps frames written directly to the TCP socket in order with the pongs and closes from ws', async () => {
    const echo = (socket: Socket): SocketEvents => ({
      message: (data) => {
        socket.send(Batch.root('json').append(Buffer.from(data)));
        if (data.toString() === 'end') socket.close(1000, '');
      },
      onDrain: () => undefined,
      onClose: () => undefined,
    });
    const { port, stop } = await listen(
      {
        checkHandshake: () => ({ format: 'json', protocol: 'parley.v1.json', refusal: undefined }),
        admitSocket: () => true,
        accept: echo,
      },
      new ClientAddresses([]),
    );
    const peer = connect(port, '127.0.0.1');
    peer.write(buildHandshake(port, 'json'));
    await once(peer, 'data');
    const masked = (opcode: number, text: string): Buffer =>
      Buffer.from([0x80 | opcode, 0x80 | text.length, 0, 0, 0, 0, ...Buffer.from(text)]);
    const [TEXT, CLOSE, PING, PONG] = [1, 8, 9, 10] as const;
    peer.write(
      Buffer.concat([masked(TEXT, 'a'), masked(PING, 'b'), masked(TEXT, 'c'), masked(PING, 'd')]),
    );
    peer.write(masked(TEXT, 'end'));
    const frame = (opcode: number, ...payload: number[]): number[] => [
      0x80 | opcode,
      payload.length,
      ...payload,
    ];
    const expected = [
      ...frame(TEXT, ...Buffer.from('a')),
      ...frame(PONG, ...Buffer.from('b')),
      ...frame(TEXT, ...Buffer.from('c')),
      ...frame(PONG, ...Buffer.from('d')),
      ...frame(TEXT, ...Buffer.from('end')),
      ...frame(CLOSE, 0x03, 0xe8),
    ];
    const received: number[] = [];
    while (received.length < expected.length)
      received.push(...((await once(peer, 'data')) as [Buffer])[0]);
    assert.deepEqual(received, expected);
    peer.destroy();
    await stop();
  });

  it('does not accumulate pongs for a peer that does not read, and still sends them to a peer that does', async () => {
    // The peer never sends a hello, so the hello timeout must cover the whole test.
    const { gateway, addresses } = runGateway({ helloTimeoutMs: 20_000 });
    const { port, streams, stop } = await listen(gateway, addresses);
    const peer = connect(port, '127.0.0.1');
    peer.on('error', () => undefined);
    peer.write(buildHandshake(port, 'json'));
    await once(peer, 'data');
    const [stream] = streams;
    assert.ok(stream);
    peer.write(Buffer.from([0x89, 0x81, 0, 0, 0, 0, 7]));
    const [pong] = (await once(peer, 'data')) as [Buffer];
    assert.deepEqual([...pong], [0x8a, 1, 7]);
    peer.pause();
    const ping = Buffer.concat([Buffer.from([0x89, 0xfd, 0, 0, 0, 0]), Buffer.alloc(125)]);
    const pings = Buffer.concat(Array.from({ length: 500 }, () => ping));
    let worst = 0;
    for (let sent = 0; sent < 20 * 1024 * 1024; sent += pings.length) {
      if (!peer.write(pings)) await once(peer, 'drain');
      worst = Math.max(worst, stream.writableLength);
    }
    peer.destroy();
    await gateway.stop();
    await stop();
    assert.ok(worst < 1024 * 1024, `${worst} bytes of pongs waited in memory`);
  });
});
