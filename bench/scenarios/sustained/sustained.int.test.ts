import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, createServer as createTcpServer, type AddressInfo, type Socket } from 'node:net';
import { setImmediate as yieldToLoop } from 'node:timers/promises';
import { afterEach, describe, it } from 'mocha';
import { WebSocketServer } from 'ws';
import { ConnectionMachine } from '../../../clients/sdk/dist/clients/sdk/src/connection/connection-machine.js';
import { Children } from './children.ts';
import { Device } from './device.ts';
import { createRecordReader, RECORD, RecordWriter } from './relay/link.ts';

interface ClientFrame {
  readonly id?: number;
  readonly hello?: { readonly token: string };
  readonly auth?: { readonly token: string };
  readonly call?: { readonly method: string };
}

const cleanUps: (() => unknown)[] = [];

async function cleanUp(): Promise<void> {
  for (const step of cleanUps.splice(0)) await step();
}

describe('a device of the sustained benchmark', () => {
  afterEach(cleanUp);

  /** `reject` returns the error for a request, if any. The log lists what the device reports, and each `auth`. */
  async function start(
    reject: (frame: ClientFrame) => object | undefined,
  ): Promise<{ device: Device; log: string[] }> {
    const log: string[] = [];
    const http = createServer((_, response) =>
      response.end(JSON.stringify({ tokens: { accessToken: 'http' } })),
    ).listen(0, '127.0.0.1');
    let isOver = false;
    const server = new WebSocketServer({ server: http }).on('connection', (socket) =>
      socket.on('message', (data: Buffer) => {
        const frame = JSON.parse(data.toString()) as ClientFrame;
        if (frame.auth !== undefined) log.push(`auth ${frame.auth.token}`);
        const error = reject(frame);
        const result = { syncToken: 's', tokens: { accessToken: 'live' } };
        const answer = frame.hello === undefined ? { result } : { ready: {} };
        if (frame.id !== undefined && !isOver)
          socket.send(JSON.stringify({ id: frame.id, ...(error ? { error } : answer) }));
      }),
    );
    await once(http, 'listening');
    cleanUps.push(() => {
      isOver = true;
      // This code ends the device's attempts to reconnect.
      for (const socket of server.clients) socket.close(4999);
      http.close();
    });
    const host = `127.0.0.1:${(http.address() as AddressInfo).port}`;
    const record = (text: string): void => void log.push(text);
    const ignore = (): void => undefined;
    const device = new Device({
      endpoint: { httpUrl: `http://${host}`, webSocketUrl: `ws://${host}/v1/ws` },
      account: { userId: 'u', deviceId: 'd', accessToken: 'first', refreshToken: 'r' },
      contacts: [],
      machine: new ConnectionMachine(60_000),
      liveRefresh: 'Auth.Refresh',
      events: {
        count: record,
        onRetry: record,
        onFailure: record,
        onMessage: ignore,
        onPresence: ignore,
      },
    });
    return { device, log };
  }

  it('retries and counts a refused connection', async () => {
    const errors = [{ reason: 'OVERLOADED', retryAfterMs: 1 }];
    const { device, log } = await start(() => errors.pop());
    await device.connect();
    assert.deepEqual(log, ['attempts', 'refused', 'connect: OVERLOADED', 'attempts']);
    assert.ok(device.isLive);
  });

  it('fails with the cause if the SDK would give up', async () => {
    const { device } = await start(() => ({ reason: 'SESSION_REVOKED' }));
    await assert.rejects(device.connect(), /cannot connect: SESSION_REVOKED/);
  });

  for (const [path, isRejected, token] of [
    ['over its WebSocket', false, 'live'],
    ['over HTTP if the WebSocket fails', true, 'http'],
  ] as const)
    it(`refreshes its token ${path}`, async () => {
      const { device, log } = await start(({ call }) =>
        isRejected && call?.method === 'Auth.Refresh' ? { reason: 'OVERLOADED' } : undefined,
      );
      await device.connect();
      device.refreshToken();
      while (!log.some((line) => line.startsWith('auth'))) await yieldToLoop();
      assert.deepEqual(log.slice(-2), ['refreshes', `auth ${token}`]);
    });
});

describe('the child processes of the sustained benchmark', () => {
  it('fail the run with a cause when one exits', async () => {
    const children = new Children('generator');
    children.add(spawn('sleep', ['60']));
    children.add(spawn('sh', ['-c', 'exit 3']));
    await assert.rejects(children.failure, /generator 2 exited with code 3/);
    await children.stop();
    assert.deepEqual(children.pids, []);
  });
});

describe('the stream between a relay and a gateway', () => {
  afterEach(cleanUp);

  async function connectPair(): Promise<[Socket, Socket]> {
    const server = createTcpServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
    const [peer] = (await once(server, 'connection')) as [Socket];
    server.close();
    cleanUps.push(() => [client.destroy(), peer.destroy()]);
    return [client, peer];
  }

  it('keeps records whole and in order, even those larger than a batch', async () => {
    const [client, peer] = await connectPair();
    const texts = ['é', '', 'a'.repeat(200_000), 'b'.repeat(900_000), 'c'];
    const received: string[] = [];
    peer.on(
      'data',
      createRecordReader((id, _, payload) => received.push(`${id} ${payload.toString()}`)),
    );
    const writer = new RecordWriter(client);
    for (const [id, text] of texts.entries()) writer.write(id, RECORD.text, text);
    while (received.length < texts.length) await once(peer, 'data');
    assert.deepEqual(
      received,
      texts.map((text, id) => `${id} ${text}`),
    );
  });

  it('fails instead of growing when its reader has stopped', async () => {
    const [client] = await connectPair();
    const failed = once(client, 'error');
    const writer = new RecordWriter(client);
    const megabyte = Buffer.alloc(1 << 20);
    for (let i = 0; i < 100 && !client.destroyed; i++) writer.write(i, RECORD.binary, megabyte);
    assert.ok(client.destroyed);
    assert.match(String(await failed), /has stopped reading/);
  });
});
