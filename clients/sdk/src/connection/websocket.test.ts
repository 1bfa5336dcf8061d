import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ServerFrame } from '../protocol/contract.ts';
import { webSocketTransport } from './websocket.ts';

class FakeSocket {
  static last: FakeSocket | undefined;
  onopen: ((event: never) => void) | null = null;
  onmessage: ((event: never) => void) | null = null;
  onclose: ((event: never) => void) | null = null;
  onerror: ((event: never) => void) | null = null;
  readyState = 1;
  readonly sent: string[] = [];
  closedWith: number | undefined;
  readonly url: string;
  readonly protocols: readonly string[];

  constructor(url: string, protocols: string[]) {
    this.url = url;
    this.protocols = protocols;
    FakeSocket.last = this;
  }

  send(data: string): void {
    this.sent.push(data);
  }

  close(code?: number): void {
    this.closedWith = code;
  }

  emitMessage(data: unknown): void {
    this.onmessage?.({ data } as never);
  }
}

function openSocket(url = 'https://chat.example/'): {
  socket: FakeSocket;
  received: ServerFrame[];
  closed: number[];
  connection: ReturnType<ReturnType<typeof webSocketTransport>['open']>;
} {
  const received: ServerFrame[] = [];
  const closed: number[] = [];
  const connection = webSocketTransport(FakeSocket).open(url, {
    opened: () => undefined,
    frames: (frames) => received.push(...frames),
    closed: (code) => closed.push(code),
  });
  const socket = FakeSocket.last;
  assert.ok(socket);
  socket.onopen?.({} as never);
  return { socket, received, closed, connection };
}

describe('WebSocket transport', () => {
  it('uses parley.v1.json at /v1/ws under the server’s URL', () => {
    const { socket } = openSocket();
    assert.equal(socket.url, 'wss://chat.example/v1/ws');
    assert.deepEqual(socket.protocols, ['parley.v1.json']);
    assert.equal(openSocket('ws://127.0.0.1:9/v1/ws').socket.url, 'ws://127.0.0.1:9/v1/ws');
  });

  it('sends one frame as is, several as an array, and many as messages smaller than 256 KiB', () => {
    const { socket, connection } = openSocket();
    connection.send([{ ping: {} }]);
    assert.equal(socket.sent[0], '{"ping":{}}');
    connection.send([{ ping: {} }, { bye: {} }]);
    assert.equal(socket.sent[1], '[{"ping":{}},{"bye":{}}]');
    socket.sent.length = 0;
    const token = '€'.repeat(30_000);
    connection.send(Array.from({ length: 10 }, () => ({ auth: { token } })));
    assert.ok(socket.sent.length > 1);
    for (const text of socket.sent) assert.ok(new TextEncoder().encode(text).length <= 256 * 1024);
    assert.equal(socket.sent.flatMap((text) => JSON.parse(text) as unknown[]).length, 10);
  });

  it('receives frames and arrays of frames in order, and closes with 1007 on invalid data', () => {
    const { socket, received, closed } = openSocket();
    socket.emitMessage('{"ping":{}}');
    socket.emitMessage('[{"pong":{}},{"drain":{}}]');
    assert.deepEqual(
      received.map((frame) => Object.keys(frame)[0]),
      ['ping', 'pong', 'drain'],
    );
    socket.emitMessage('not json');
    assert.deepEqual(closed, [1007]);
    socket.emitMessage('{"ping":{}}');
    assert.equal(received.length, 3);
  });

  it('reports the close once and nothing after it', () => {
    const { socket, closed, connection } = openSocket();
    socket.onclose?.({ code: 4005, reason: 'TOKEN_EXPIRED' } as never);
    socket.onclose?.({ code: 1006 } as never);
    assert.deepEqual(closed, [4005]);
    connection.send([{ ping: {} }]);
    assert.deepEqual(socket.sent, []);
    const silent = openSocket();
    silent.connection.close(1000, '');
    silent.socket.onclose?.({ code: 1000 } as never);
    assert.deepEqual(silent.closed, []);
    assert.equal(silent.socket.closedWith, 1000);
  });

  it('sends nothing during the closing handshake, and still reports the server’s close code', () => {
    const { socket, closed, connection } = openSocket();
    socket.readyState = WebSocket.CLOSING;
    connection.send([{ ping: {} }]);
    assert.deepEqual(socket.sent, []);
    socket.onclose?.({ code: 4005, reason: 'TOKEN_EXPIRED' } as never);
    assert.deepEqual(closed, [4005]);
  });

  it('connects on an edge runtime, whose process.getBuiltinModule throws', () => {
    const key = Symbol.for('undici.globalDispatcher.2');
    const { getBuiltinModule } = process;
    // Node creates its dispatcher on the first access to `Response`.
    assert.ok(Response);
    const dispatcher: unknown = Reflect.get(globalThis, key);
    Reflect.set(globalThis, key, undefined);
    process.getBuiltinModule = () => assert.fail('not supported in the Edge Runtime');
    FakeSocket.last = undefined;
    try {
      assert.deepEqual(openSocket().socket.protocols, ['parley.v1.json']);
    } finally {
      Reflect.set(globalThis, key, dispatcher);
      process.getBuiltinModule = getBuiltinModule;
    }
  });

  it('treats a throwing constructor as a failed attempt instead of propagating the exception', async () => {
    const throwing = class {
      constructor() {
        throw new SyntaxError('bad url');
      }
    } as unknown as typeof FakeSocket;
    const closed: number[] = [];
    webSocketTransport(throwing).open('nonsense', {
      opened: () => undefined,
      frames: () => undefined,
      closed: (code) => closed.push(code),
    });
    await Promise.resolve();
    assert.deepEqual(closed, [1006]);
  });
});
