// @requires grpcurl
// @covers gateways/grpc gateways/http/standard-services
/** Uses both ports with grpcurl and buf curl, which learn the schema only through reflection. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { createClient } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { after, before, describe, it } from 'mocha';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import {
  Health,
  HealthCheckResponse_ServingStatus as Status,
} from '../../../proto/gen/grpc/health/v1/health_pb.ts';
import { generateAuthority } from '../../../cluster/links/node-certificates.ts';
import { issueTestCertificate } from '../../../cluster/links/testing/test-certificate.ts';
import { REAL_CLOCK } from '../../../platform/system/real-time.ts';
import { createUsers } from '../conformance/accounts.ts';
import { goOnline } from '../conformance/transports.ts';
import { createServiceToken } from '../server-api/backend.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const BUF = join(import.meta.dirname, '../../../node_modules/.bin/buf');
const BROKER = 'parley.broker.v1.BrokerService';
const SERVER = 'parley.server.v1.ServerService';
const CHECK = 'grpc.health.v1.Health/Check';
const PORTS = ['grpc', 'http'] as const;

type Port = (typeof PORTS)[number];

describe('standard gRPC tools', () => {
  let server: ServerUnderTest;
  let ports: Record<Port, number>;
  let authorization: string;
  let firstStatus: number;
  const address = (port: Port): string => `127.0.0.1:${ports[port]}`;
  const run = async (program: string, args: readonly string[]): Promise<string> =>
    (await promisify(execFile)(program, args, { cwd: server.root })).stdout.trim();
  const inspect = (port: Port, ...args: string[]): Promise<string> =>
    run('grpcurl', ['-plaintext', address(port), ...args]);
  const call = (port: Port, method: string, request: object): Promise<string> =>
    run('grpcurl', [
      '-plaintext',
      '-H',
      authorization,
      '-d',
      JSON.stringify(request),
      address(port),
      method,
    ]);
  const bufCurl = (...args: string[]): Promise<string> =>
    run(BUF, ['curl', '--http2-prior-knowledge', '--protocol', 'grpc', ...args]);
  const connectHealth = (port: Port): ReturnType<typeof createClient<typeof Health>> =>
    createClient(Health, createGrpcTransport({ baseUrl: `http://${address(port)}` }));

  before(async () => {
    ports = { grpc: await findFreePort(), http: await findFreePort() };
    const env = { PARLEY_GRPC_PORT: String(ports.grpc), PARLEY_HTTP_PORT: String(ports.http) };
    server = new ServerUnderTest({ env });
    const checkOnceReady = async (): Promise<void> => {
      const isReady = (): Promise<boolean> =>
        fetch(`http://${address('http')}/readyz`).then(
          ({ ok }) => ok,
          () => false,
        );
      await waitFor(isReady, '/readyz', { intervalMs: 10 });
      firstStatus = (await connectHealth('grpc').check({})).status;
    };
    await Promise.all([server.start(), checkOnceReady()]);
    authorization = `authorization: Bearer ${await createServiceToken(server, 'server,broker,act_as')}`;
  });
  after(() => server.remove());

  it('the gRPC port serves calls as soon as /readyz reports ready', () => {
    assert.equal(firstStatus, Status.SERVING);
  });

  it('each port lists its own services', async () => {
    const [grpc, http] = [await inspect('grpc', 'list'), await inspect('http', 'list')];
    for (const name of [
      SERVER,
      'TopicsService',
      'v1.Health',
      'v1.ServerReflection',
      'v1alpha.ServerReflection',
    ])
      assert.ok(grpc.includes(name) && http.includes(name), name);
    for (const name of ['MessagesService', 'AdminService'])
      assert.ok(http.includes(name) && !grpc.includes(name), name);
    assert.ok(grpc.includes(BROKER) && !http.includes(BROKER));
  });

  for (const port of PORTS) {
    it(`grpcurl describes every service of the ${port} port, and health checks know the same services`, async () => {
      const services = (await inspect(port, 'list')).split('\n');
      const described = await inspect(port, 'describe');
      for (const name of services) assert.ok(described.includes(`${name} is a service`), name);
      assert.match(await inspect(port, 'describe', `${SERVER}.GetUser`), /GetUserRequest/);
      await assert.rejects(inspect(port, 'describe', `${SERVER}.Missing`), /not found/i);
      const { statuses } = await connectHealth(port).list({});
      assert.deepEqual(new Set(Object.keys(statuses)), new Set(['', ...services]));
      assert.match(await call(port, CHECK, { service: SERVER }), /"SERVING"/);
      await assert.rejects(call(port, CHECK, { service: 'missing' }), /Code: NotFound/);
    });

    it(`grpcurl creates a user on the ${port} port, and buf curl reads it with both reflection versions`, async () => {
      const user = { id: `${port}@example.org`, name: 'Ana', custom: { tier: ['gold'] } };
      await call(port, `${SERVER}/UpsertUser`, user);
      const url = `http://${address(port)}/${SERVER}/GetUser`;
      const request = ['-H', authorization, '-d', JSON.stringify({ user: user.id }), url];
      for (const version of ['grpc-v1', 'grpc-v1alpha'])
        assert.match(await bufCurl('--reflect-protocol', version, ...request), /"gold"/);
    });

    it(`grpcurl decodes the error details of the ${port} port`, async () => {
      await assert.rejects(
        call(port, `${SERVER}/UpsertUser`, { id: 'x'.repeat(256) }),
        ({ message }: Error) => {
          assert.match(message, /Code: InvalidArgument/);
          assert.match(message, /parley\.v1\.ErrorInfo[^@]*"reason": "BAD_FIELD"/);
          assert.match(message, /google\.rpc\.ErrorInfo[^@]*"domain": "parley"/);
          assert.match(message, /google\.rpc\.BadRequest[^@]*"field": "id"/);
          return true;
        },
      );
      await assert.rejects(inspect(port, `${SERVER}/GetUser`), /Unauthenticated[^@]*service token/);
    });
  }

  it('buf curl lists the methods of both ports, and the HTTP port routes every listed method', async () => {
    assert.match(
      await bufCurl('--list-methods', `http://${address('grpc')}`),
      /BrokerService\/Publish/,
    );
    for (const method of (await bufCurl('--list-methods', server.url)).split('\n'))
      assert.equal(
        (await fetch(`${server.url}/${method}`, { method: 'OPTIONS' })).status,
        204,
        method,
      );
  });

  it('the HTTP port answers health checks in JSON, and rejects malformed requests', async () => {
    const post = (type: string, body: string): Promise<Response> =>
      fetch(`${server.url}/${CHECK}`, {
        method: 'POST',
        headers: { 'content-type': `application/${type}` },
        body,
      });
    assert.deepEqual(await (await post('json', '{}')).json(), { status: 'SERVING' });
    for (const type of ['json', 'proto'])
      assert.equal((await post(type, '{"service":1}')).status, 400);
  });

  it('grpcurl publishes a message and reads it back', async () => {
    const upsert = async (id: string): Promise<string> =>
      /usr_\w+/.exec(await call('grpc', `${SERVER}/UpsertUser`, { id }))?.[0] ?? '';
    const send = {
      to: `direct:${await upsert('buyer')}`,
      body: { message: { text: { body: 'Shipped' } } },
    };
    const commit = await call('grpc', `${BROKER}/Publish`, { as: await upsert('seller'), send });
    const conversationId = /cnv_\w+/.exec(commit)?.[0];
    assert.match(await call('grpc', `${BROKER}/Read`, { conversationId }), /Shipped/);
  });

  it('health watches on both ports report that the server is draining', async () => {
    const [user] = await createUsers(server.url, 1);
    assert.ok(user !== undefined);
    // The drain waits for this client to leave.
    const { socket } = await goOnline(server.url, user);
    const watches = PORTS.map((port) => connectHealth(port).watch({})[Symbol.asyncIterator]());
    const readStatuses = async (): Promise<unknown[]> =>
      (await Promise.all(watches.map((watch) => watch.next()))).map((next) =>
        next.done === true ? 'ended' : next.value.status,
      );
    assert.deepEqual(await readStatuses(), [Status.SERVING, Status.SERVING]);
    const stopping = server.stop();
    assert.deepEqual(await readStatuses(), [Status.NOT_SERVING, Status.NOT_SERVING]);
    socket.close();
    assert.equal(await stopping, 0);
  });

  it('mutual TLS admits only clients of the configured CA, and reloads renewed files', async () => {
    const issue = async (...names: string[]): Promise<void> => {
      const authority = await generateAuthority(REAL_CLOCK);
      for (const name of names) {
        const { cert, key } = await issueTestCertificate('127.0.0.1', authority);
        const files = { pem: cert, key, ca: authority.certificate.toString('pem') };
        for (const [suffix, text] of Object.entries(files))
          writeFileSync(join(server.root, `${name}.${suffix}`), text);
      }
    };
    const isAdmitted = (client?: string): Promise<boolean> => {
      const identity =
        client === undefined ? [] : ['-cert', `${client}.pem`, '-key', `${client}.key`];
      const args = ['-cacert', 'server.ca', ...identity, address('grpc'), CHECK];
      return run('grpcurl', ['-connect-timeout', '2', ...args]).then(
        () => true,
        () => false,
      );
    };
    await issue('server', 'first');
    await server.stop();
    await server.start({
      PARLEY_GRPC_TLS_CERT_FILE: join(server.root, 'server.pem'),
      PARLEY_GRPC_TLS_KEY_FILE: join(server.root, 'server.key'),
      PARLEY_GRPC_TLS_CLIENT_CA_FILE: join(server.root, 'server.ca'),
    });
    await waitFor(() => isAdmitted('first'), 'the first client');
    await issue('server', 'second');
    await waitFor(() => isAdmitted('second'), 'the renewed certificates');
    assert.deepEqual(await Promise.all([isAdmitted('first'), isAdmitted()]), [false, false]);
    await assert.rejects(connectHealth('grpc').check({}), { name: 'ConnectError' });
    assert.match(
      await (await fetch(`${server.url}/metrics`)).text(),
      /certificate_end.*PARLEY_GRPC_TLS_CERT_FILE/,
    );
  });
});
