import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, get, type IncomingMessage, type Server } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterEach, describe, it } from 'mocha';
import { LoadBalancer } from './load-balancer.ts';
import { CUT_OFF } from '../links/cut-off.ts';

describe('the load balancer of a local cluster', () => {
  const nodes: Server[] = [];
  let balancer: LoadBalancer | undefined;

  /** Starts a node that responds with its name. `ready` is its status code for /readyz. */
  async function node(name: string, ready = 200): Promise<Server> {
    const server = createServer((request, response) => {
      response.statusCode = request.url === '/readyz' ? ready : 200;
      response.end(name);
    });
    nodes.push(server);
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return server;
  }

  const getPort = (server: Server): number => (server.address() as AddressInfo).port;

  async function open(...behind: readonly Server[]): Promise<number> {
    const nodePorts = behind.map((server) => ({ http: getPort(server), grpc: getPort(server) }));
    balancer = new LoadBalancer({ host: '127.0.0.1', port: 0, nodePorts });
    return balancer.start();
  }

  async function fetchBody(port: number): Promise<string> {
    const request = get({ host: '127.0.0.1', port, agent: false });
    const [answer] = (await once(request, 'response')) as [IncomingMessage];
    return text(answer);
  }

  afterEach(() => {
    balancer?.stop();
    for (const server of nodes.splice(0)) {
      server.close();
      server.closeAllConnections();
    }
  });

  it('routes a connection to a serving node, not to one that is starting or draining', async () => {
    const port = await open(await node('draining', 503), await node('serving'));
    for (let i = 0; i < 4; i++) assert.equal(await fetchBody(port), 'serving');
  });

  it('routes a connection to a partitioned node only while no node is serving', async () => {
    const serving = await node('serving');
    const port = await open(await node('draining', 503), await node(CUT_OFF, 503), serving);
    // After the next two steps, both nodes have responded.
    await fetchBody(port);
    await once(serving, 'request');
    for (let i = 0; i < 4; i++) assert.equal(await fetchBody(port), 'serving');
    serving.close();
    assert.equal(await fetchBody(port), CUT_OFF);
  });

  it('routes the gRPC port to the gRPC port of a serving node, also after a node stops', async () => {
    const [one, oneGrpc] = [await node('one'), await node('gRPC one')];
    const [other, otherGrpc] = [await node('other'), await node('gRPC other')];
    const nodePorts = [
      { http: getPort(await node('draining', 503)), grpc: getPort(await node('gRPC draining')) },
      { http: getPort(one), grpc: getPort(oneGrpc) },
      { http: getPort(other), grpc: getPort(otherGrpc) },
    ];
    balancer = new LoadBalancer({ host: '127.0.0.1', port: 0, nodePorts });
    await balancer.start();
    const port = await balancer.startGrpc({ host: '127.0.0.1', port: 0, isPortRequired: true });
    const first = await fetchBody(port);
    assert.match(first, /^gRPC (one|other)$/);
    const isOne = first === 'gRPC one';
    for (const server of isOne ? [one, oneGrpc] : [other, otherGrpc]) server.close();
    for (let i = 0; i < 4; i++)
      assert.equal(await fetchBody(port), isOne ? 'gRPC other' : 'gRPC one');
  });

  it('replaces a gRPC port that is in use with a free one, unless that port is required', async () => {
    const taken = { host: '127.0.0.1', port: getPort(await node('another program')) };
    await open(await node('serving'));
    assert.ok(balancer !== undefined);
    await assert.rejects(
      balancer.startGrpc({ ...taken, isPortRequired: true }),
      /gRPC cannot listen .* the port is in use.*PARLEY_GRPC_PORT/,
    );
    const port = await balancer.startGrpc({ ...taken, isPortRequired: false });
    assert.equal(await fetchBody(port), 'serving');
  });

  it('closes a connection when its node stops, and routes the next one to another node', async () => {
    const [one, other] = [await node('one'), await node('other')];
    const port = await open(one, other);
    const first = connect(port, '127.0.0.1');
    first.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
    const [answer] = (await once(first, 'data')) as [Buffer];
    const [gone, left] = answer.toString().includes('one') ? [one, 'other'] : [other, 'one'];
    const closed = once(first, 'close');
    gone.close();
    gone.closeAllConnections();
    first.resume();
    await closed;
    for (let i = 0; i < 4; i++) assert.equal(await fetchBody(port), left);
  });
});
