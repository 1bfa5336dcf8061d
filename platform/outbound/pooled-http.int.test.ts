import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener, type Server, type ServerResponse } from 'node:http';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { classifyError } from './http-outcome.ts';
import { PooledHttp, type PooledResponse } from './pooled-http.ts';

describe('the pooled HTTP client', () => {
  let server: Server;
  let port: number;
  let http: PooledHttp;
  let time: VirtualTime;
  let respond: RequestListener;
  let lookup: Promise<void>;
  let isPublic: boolean;
  let paths: unknown[];
  let sockets: Socket[];
  const post = (path = '/', host = 'push.test'): Promise<PooledResponse> =>
    http.post(`http://${host}${path}`, {}, 'body');
  const countOpen = (): number => sockets.filter((socket) => !socket.destroyed).length;

  beforeEach(async () => {
    [time, lookup, isPublic, paths, sockets] = [new VirtualTime(), Promise.resolve(), true, [], []];
    respond = (_, response) => void response.end('ok');
    server = createServer({ keepAliveTimeout: 60_000 }, (request, response) => {
      paths.push(request.url);
      respond(request, response);
    }).on('connection', (socket) => sockets.push(socket));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    ({ port } = server.address() as AddressInfo);
    const rules = {
      allowsPrivate: false,
      allowsCleartext: true,
      isPublic: () => isPublic,
      resolve: () => lookup.then(() => ['127.0.0.1']),
      dial: () => connect(port, '127.0.0.1'),
    };
    http = new PooledHttp({ rules, timers: time });
  });
  afterEach(async () => {
    await http.stop();
    for (const socket of sockets) socket.destroy();
    server.close();
  });

  it('checks the address of every new connection, and follows no redirect', async () => {
    await assert.rejects(post('/', `127.0.0.1:${port}`), { reason: 'BAD_FIELD' });
    respond = (_, response) => void response.writeHead(307, { location: '/next' }).end();
    assert.equal((await post()).status, 307);
    isPublic = false;
    sockets[0]?.destroy();
    await assert.rejects(post(), { reason: 'BAD_FIELD' });
    assert.deepEqual([paths.length, sockets.length], [1, 1]);
  });

  it('repeats a request on a new connection when all kept connections are stale', async () => {
    await Promise.all([post(), post(), post()]);
    const stale = new Set(sockets);
    respond = ({ socket }, response) => {
      if (stale.has(socket)) socket.resetAndDestroy();
      else response.end('ok');
    };
    assert.equal((await post('/again')).body, 'ok');
    assert.deepEqual(paths.slice(3), ['/again', '/again']);
  });

  it('reports a broken response as unclear, and repeats only an unanswered request, once', async () => {
    await post();
    const responses = [
      '',
      'nonsense\r\n\r\n',
      `HTTP/1.1 200 OK\r\nx: ${'x'.repeat(100_000)}\r\n\r\n`,
      'HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 9\r\n\r\nshort',
    ];
    for (const text of responses) {
      paths = [];
      respond = ({ socket }) => void socket.end(text);
      assert.equal(await post().catch(classifyError), 'unclear', text.slice(0, 30));
      assert.equal(paths.length, text === '' ? 2 : 1);
    }
  });

  it('closes all connections to an origin that has gone silent', async () => {
    await Promise.all([post(), post(), post()]);
    respond = () => undefined;
    const failed = assert.rejects(post(), { reason: 'DEADLINE' });
    await waitFor(() => paths.length === 4);
    time.advanceSync(10_000);
    await failed;
    await waitFor(() => countOpen() === 0);
  });

  it('never sends a request whose deadline passed during the lookup', async () => {
    await post('/first', 'other.test');
    lookup = new Promise((resolve) => time.after(10_001, resolve));
    const failed = assert.rejects(post('/late'), { reason: 'DEADLINE' });
    time.advanceSync(9_999);
    const next = post('/next');
    time.advanceSync(1);
    await failed;
    time.advanceSync(1);
    await next;
    await waitFor(() => countOpen() === 1);
    assert.deepEqual(paths, ['/first', '/next']);
  });

  it('truncates an endless response, and closes its connection', async () => {
    respond = (_, response) =>
      void response.setHeader('retry-after', ['1', '2']).write('x'.repeat(16_385));
    const { body, headers } = await post();
    assert.deepEqual([body.length, headers['retry-after']], [16_384, '1']);
    await waitFor(() => sockets[0]?.destroyed);
  });

  it('keeps 128 origins, and lets an evicted origin finish its request', async () => {
    const held: ServerResponse[] = [];
    respond = ({ url }, response) => {
      if (url === '/slow') held.push(response);
      else response.end();
    };
    const slow = post('/slow');
    const response = await waitFor(() => held[0]);
    for (let i = 0; i < 130; i++) await post('/', `host${i}.test`);
    response.end('late');
    assert.equal((await slow).body, 'late');
    await waitFor(() => countOpen() === 128);
    await post('/', 'host2.test');
    assert.equal(sockets.length, 131);
  });

  it('fails in-flight and later requests when it stops', async () => {
    respond = () => undefined;
    const failed = assert.rejects(post(), { reason: 'BACKEND_UNAVAILABLE' });
    await waitFor(() => paths.length === 1);
    await http.stop();
    await failed;
    await assert.rejects(post(), /has stopped/);
  });

  it('can follow NODE_USE_ENV_PROXY', async () => {
    const url = `http://127.0.0.1:${port}`;
    server.on('connect', (request, socket) => {
      paths.push(request.url);
      socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    });
    const { env } = process;
    process.env = { NODE_USE_ENV_PROXY: '1', HTTPS_PROXY: url };
    try {
      http = new PooledHttp({ followsEnvProxy: true });
      await assert.rejects(http.post(`https://127.0.0.1:${port}`, {}, ''), {
        reason: 'BACKEND_UNAVAILABLE',
      });
    } finally {
      process.env = env;
    }
    assert.deepEqual(paths, [`127.0.0.1:${port}`]);
  });
});
