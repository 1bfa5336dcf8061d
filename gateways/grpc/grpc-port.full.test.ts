// @gate
// @group gateways
import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { connect, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import { gzipSync } from 'node:zlib';
import { fromBinary } from '@bufbuild/protobuf';
import { Code, ConnectError, createClient, type Transport } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import type { ServerWritableStream } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { ErrorInfoSchema, RetryInfoSchema } from '../../proto/gen/google/rpc/error_details_pb.ts';
import {
  Health,
  HealthCheckResponse_ServingStatus as Status,
} from '../../proto/gen/grpc/health/v1/health_pb.ts';
import { BrokerService } from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import { ServerService } from '../../proto/gen/parley/server/v1/server_pb.ts';
import { ErrorInfoSchema as ParleyInfoSchema } from '../../proto/gen/parley/v1/errors_pb.ts';
import { REAL_TIMERS } from '../../platform/system/real-time.ts';
import { createBackendAdmission } from '../testing/test-admission.ts';
import type { Timers } from '../../core/clock.ts';
import type { GrpcService } from './grpc-calls.ts';
import { GrpcPort } from './grpc-port.ts';
import { watchInternalErrors } from './internal-errors.ts';
import { createServerService } from './server-service.ts';

const REFLECTION = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo';
const BEARER = { headers: { authorization: 'Bearer pst_valid' } };

describe('the gRPC port', () => {
  let port: GrpcPort;
  let baseUrl: string;
  let isReady: boolean;
  let getScopes: () => Promise<readonly string[]>;
  let timers: Timers;
  beforeEach(() => {
    getScopes = () => Promise.resolve(['server', 'broker']);
    timers = REAL_TIMERS;
  });
  afterEach(() => port.stop());

  async function start(services: readonly GrpcService[], keepaliveMs = 30_000): Promise<Transport> {
    isReady = true;
    const listener = { host: '127.0.0.1', port: 0, keepaliveMs };
    const admission = createBackendAdmission(
      { verifyToken: async () => ({ scopes: await getScopes(), application: 0 }) },
      2,
    );
    port = new GrpcPort({ ...listener, services, admission, isReady: () => isReady, timers });
    baseUrl = `http://127.0.0.1:${await port.start()}`;
    return createGrpcTransport({ baseUrl });
  }

  /** Sends one message on a new connection, and returns the reason or the status code of a rejection. */
  async function callRaw(
    path: string,
    message = Buffer.alloc(0),
    encoding = 'identity',
  ): Promise<string> {
    const session = connect(baseUrl);
    const headers = { 'content-type': 'application/grpc', authorization: `Bearer pst_${path}` };
    const call = session.request({
      ':method': 'POST',
      ':path': path,
      'grpc-encoding': encoding,
      ...headers,
    });
    const prefix = Buffer.alloc(5);
    prefix[0] = encoding === 'identity' ? 0 : 1;
    prefix.writeUInt32BE(message.length, 1);
    call.end(Buffer.concat([prefix, message]));
    const [response] = (await once(call, 'response')) as [Record<string, string>];
    session.destroy();
    return response['parley-reason'] ?? response['grpc-status'] ?? 'accepted';
  }

  it('pings an idle connection so that a load balancer cannot silently drop a subscription', async () => {
    await start([], 50);
    const session = connect(baseUrl);
    const [payload] = (await once(session, 'ping')) as [Buffer];
    assert.equal(payload.length, 8);
    session.destroy();
  });

  it('ends a backend’s stream on request, and receives the next one on a new connection', async () => {
    const peers = new Set<string>();
    const Subscribe = (stream: ServerWritableStream<Buffer, Uint8Array>): void => {
      peers.add(stream.getPeer());
      stream.write(Buffer.alloc(0));
    };
    const transport = await start([{ descriptor: BrokerService, handlers: { Subscribe } }]);
    for (let round = 1; round <= 2; round++) {
      const stream = createClient(BrokerService, transport).subscribe({}, BEARER);
      const responses = stream[Symbol.asyncIterator]();
      await responses.next();
      assert.equal(peers.size, round);
      port.endStreams();
      await assert.rejects(responses.next(), { code: Code.Unavailable, message: /DRAINING/ });
    }
  });

  it('makes a backend reconnect if its token cannot be checked', async () => {
    getScopes = () => Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'no database'));
    await start([{ descriptor: BrokerService, handlers: {} }]);
    const session = connect(baseUrl);
    const call = { ':method': 'POST', ':path': `/${BrokerService.typeName}/Read` };
    session.request({ ...call, 'content-type': 'application/grpc', ...BEARER.headers }).end();
    const [code] = (await once(session, 'goaway')) as [number];
    assert.equal(code, 0);
    session.destroy();
  });

  it('keeps a working stream if another token on its connection cannot be checked', async () => {
    const Subscribe = (stream: ServerWritableStream<Buffer, Uint8Array>): void =>
      void stream.write(Buffer.alloc(0));
    await start([{ descriptor: BrokerService, handlers: { Subscribe } }], 20);
    const call = (session: ClientHttp2Session, token: string): ClientHttp2Stream =>
      session
        .request({
          ':method': 'POST',
          ':path': `/${BrokerService.typeName}/Subscribe`,
          'content-type': 'application/grpc',
          authorization: `Bearer pst_${token}`,
        })
        .end(Buffer.alloc(5));
    const [shared, idle] = [connect(baseUrl), connect(baseUrl)];
    const working = call(shared, 'known');
    await once(working, 'data');
    getScopes = () => Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'no database'));
    await once(call(shared, 'unknown'), 'response');
    // The later rejection shows when the earlier one would have closed its connection.
    call(idle, 'unknown');
    await once(idle, 'goaway');
    let pings = 0;
    shared.on('ping', () => pings++);
    await waitFor(() => pings > 1 || working.closed);
    assert.equal(working.closed, false);
    working.close();
    call(shared, 'unknown');
    await once(shared, 'goaway');
    for (const session of [shared, idle]) session.destroy();
  });

  it('counts invalid tokens against the caller’s address, across services', async () => {
    let lookups = 0;
    const reject = (): Promise<never> =>
      Promise.reject(new ParleyError('TOKEN_INVALID', `lookup ${++lookups}`));
    getScopes = reject;
    const broker = { descriptor: BrokerService, handlers: {} };
    await start([broker, createServerService({ handleServerCall: reject })]);
    assert.equal(await callRaw(`/${BrokerService.typeName}/Read`), 'TOKEN_INVALID');
    assert.equal(await callRaw(`/${ServerService.typeName}/GetUser`), 'TOKEN_INVALID');
    assert.equal(await callRaw(`/${BrokerService.typeName}/Publish`), 'RATE_LIMITED');
    assert.equal(await callRaw(`/${BrokerService.typeName}/Subscribe`), 'RATE_LIMITED');
    assert.equal(await callRaw(`/${ServerService.typeName}/UpsertUser`), 'RATE_LIMITED');
    assert.equal(lookups, 2);
  });

  it('logs and counts an internal error, but not a rejection', async () => {
    const logged: unknown[] = [];
    const errors = watchInternalErrors({
      ...NOOP_LOGGER,
      error: (_, fields) => void logged.push(fields),
    });
    const thrown = [new ParleyError('USER_UNKNOWN', 'no such user'), new TypeError('a bug')];
    await start([createServerService({ handleServerCall: () => Promise.reject(thrown.shift()) })]);
    for (const expected of [0, 1]) {
      await callRaw(`/${ServerService.typeName}/GetUser`);
      assert.equal(errors.metrics()[0]?.value, expected);
    }
    errors.stop();
    assert.deepEqual(logged, [{ cause: 'TypeError: a bug' }]);
  });

  it('accepts server-side API requests up to the size limit', async () => {
    const api = {
      handleServerCall: () => Promise.resolve({ response: new Uint8Array(), headers: {} }),
    };
    await start([createServerService(api)]);
    const path = `/${ServerService.typeName}/BatchUpsertUsers`;
    assert.equal(await callRaw(path, Buffer.alloc(8 * 1024 * 1024)), 'accepted');
    assert.equal(
      await callRaw(path, Buffer.alloc(8 * 1024 * 1024 + 1)),
      String(Code.ResourceExhausted),
    );
  });

  it('applies smaller size limits to the other services, also after decompression', async () => {
    await start([{ descriptor: BrokerService, handlers: {} }]);
    for (const [path, limit] of [
      ['/grpc.health.v1.Health/Check', 4096],
      ['/grpc.reflection.v1.ServerReflection/ServerReflectionInfo', 4096],
      [`/${BrokerService.typeName}/Read`, 1024 * 1024],
    ] as const) {
      const tooLarge = String(Code.ResourceExhausted);
      assert.notEqual(await callRaw(path, Buffer.alloc(limit)), tooLarge);
      assert.equal(await callRaw(path, Buffer.alloc(limit + 1)), tooLarge);
      assert.equal(await callRaw(path, gzipSync(Buffer.alloc(limit + 1)), 'gzip'), tooLarge);
    }
  });

  it('rejects a server-side API call without a token before its message, and discards the message', async () => {
    const unused = (): never => assert.fail('unused');
    await start([createServerService({ handleServerCall: unused })]);
    let accepted: { stream: { destroyed: boolean } } | undefined;
    const onCreated = (message: unknown): void => void (accepted = message as typeof accepted);
    subscribe('http2.server.stream.created', onCreated);
    const session = connect(baseUrl);
    const call = session.request({
      ':method': 'POST',
      ':path': `/${ServerService.typeName}/GetUser`,
      'content-type': 'application/grpc',
    });
    call.write(Buffer.of(0, 0, 0, 1, 0));
    const [response] = (await once(call, 'response')) as [Record<string, string>];
    unsubscribe('http2.server.stream.created', onCreated);
    assert.equal(response['parley-reason'], 'TOKEN_INVALID');
    call.resume().end();
    await waitFor(() => accepted?.stream.destroyed);
    session.destroy();
  });

  it('sends google.rpc details together with Parley’s own trailers', async () => {
    const overloaded = new ParleyError('OVERLOADED', 'busy', { limit: 7 }, { retryAfterMs: 1500 });
    const api = { handleServerCall: () => Promise.reject(overloaded) };
    const transport = await start([createServerService(api)]);
    const error = await createClient(ServerService, transport)
      .getUser({}, BEARER)
      .catch((thrown: unknown) => thrown);
    assert.ok(error instanceof ConnectError);
    const [info] = error.findDetails(ErrorInfoSchema);
    assert.deepEqual(
      [info?.reason, info?.domain, info?.metadata['limit']],
      ['OVERLOADED', 'parley', '7'],
    );
    const delay = error.findDetails(RetryInfoSchema)[0]?.retryDelay;
    assert.deepEqual([delay?.seconds, delay?.nanos], [1n, 500_000_000]);
    assert.equal(error.metadata.get('parley-reason'), 'OVERLOADED');
    const trailer = Buffer.from(error.metadata.get('parley-error-bin') ?? '', 'base64');
    assert.equal(fromBinary(ParleyInfoSchema, trailer).retryAfterMs.toString(), '1500');
  });

  it('rejects undecodable health and reflection requests', async () => {
    await start([]);
    for (const method of [
      'health.v1.Health/Check',
      'health.v1.Health/Watch',
      'reflection.v1.ServerReflection/ServerReflectionInfo',
    ])
      assert.equal(await callRaw(`/grpc.${method}`, Buffer.of(10, 200)), 'MALFORMED');
  });

  it('reports each change of readiness to a health watch, and ends the watch at shutdown', async () => {
    const seen: number[] = [];
    for await (const { status } of createClient(Health, await start([])).watch({})) {
      seen.push(status);
      if (seen.length < 3) isReady = !isReady;
      if (seen.length === 3) void port.stop();
    }
    assert.deepEqual(seen, [
      Status.SERVING,
      Status.NOT_SERVING,
      Status.SERVING,
      Status.NOT_SERVING,
    ]);
  });

  it('widens the HTTP/2 window and coalesces a bounded amount of responses', async () => {
    let written = 0;
    const Subscribe = (stream: ServerWritableStream<Buffer, Buffer>): void => {
      do written++;
      while (stream.write(Buffer.alloc(95)) && written < 10_000);
      stream.end();
    };
    await start([{ descriptor: BrokerService, handlers: { Subscribe } }]);
    const session = connect(baseUrl);
    const path = `/${BrokerService.typeName}/Subscribe`;
    const call = session.request({
      ':method': 'POST',
      ':path': path,
      ...BEARER.headers,
      'content-type': 'application/grpc',
    });
    const chunks = (await call.end(Buffer.alloc(5)).toArray()) as Buffer[];
    assert.ok(written > 600 && written < 700, `backpressure began after ${written} responses`);
    assert.equal(Buffer.concat(chunks).length, written * 100);
    await waitFor(() => session.remoteSettings.initialWindowSize === 1024 * 1024);
    session.destroy();
  });

  it('does not open a stream that is canceled during the token lookup', async () => {
    const lookups: (() => void)[] = [];
    getScopes = () =>
      new Promise((resolve) => void lookups.push(() => resolve(['broker', 'act_as'])));
    let opened = 0;
    await start([
      {
        descriptor: BrokerService,
        handlers: {
          Publish: () => {
            opened++;
          },
        },
      },
    ]);
    const session = connect(baseUrl);
    const path = `/${BrokerService.typeName}/Publish`;
    const canceled = openCall(session, path);
    await waitFor(() => lookups.length === 1);
    await once(canceled.destroy(), 'close');
    openCall(session, path);
    await waitFor(() => lookups.length === 2);
    for (const finish of lookups) finish();
    await waitFor(() => opened > 0);
    assert.equal(opened, 1);
    session.destroy();
  });

  it('limits the reflection streams of an address, and ends them after a minute', async () => {
    const time = new VirtualTime();
    timers = time;
    await start([]);
    const session = connect(baseUrl);
    const idle = Array.from({ length: 512 }, () => openCall(session, REFLECTION).resume());
    const [response] = (await once(openCall(session, REFLECTION), 'response')) as [
      Record<string, string>,
    ];
    assert.equal(response['parley-reason'], 'OVERLOADED');
    assert.equal(await callRaw('/grpc.health.v1.Health/Check'), 'accepted');
    await time.advance(60_000);
    await waitFor(() => idle.every(({ closed }) => closed));
    assert.equal(await callRaw(REFLECTION), 'accepted');
    session.destroy();
  });

  it('limits the requests of a reflection stream', async () => {
    timers = { ...REAL_TIMERS, after: (ms, fire) => REAL_TIMERS.after(ms > 2 ? ms : 0, fire) };
    await start([]);
    const session = connect(baseUrl);
    const call = openCall(session, REFLECTION)
      .resume()
      .end(Buffer.alloc(5 * 2001));
    const [trailers] = (await once(call, 'trailers')) as [Record<string, string>];
    assert.equal(trailers['parley-reason'], 'RATE_LIMITED');
    session.destroy();
  });
});

function openCall(session: ClientHttp2Session, path: string): ClientHttp2Stream {
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' };
  return session.request({ ...headers, ...BEARER.headers }).on('error', () => undefined);
}
