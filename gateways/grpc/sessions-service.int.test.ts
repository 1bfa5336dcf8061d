import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Client, credentials, Metadata, type ClientDuplexStream } from '@grpc/grpc-js';
import { after, before, beforeEach, describe, it } from 'mocha';
import { ParleyError, type Reason } from '../../core/errors.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { getCodec } from '../../proto/codec.ts';
import { SessionBatchSchema } from '../../proto/gen/parley/broker/v1/sessions_pb.ts';
import { REAL_TIMERS } from '../../platform/system/real-time.ts';
import { asBuffer, SESSIONS_PATH } from '../edge/multiplexer.ts';
import { SessionHost } from '../edge/session-host.ts';
import type { Gateway } from '../live/gateway.ts';
import { runGateway } from '../testing/running-gateway.ts';
import { createBackendAdmission } from '../testing/test-admission.ts';
import { GrpcPort } from './grpc-port.ts';
import { SessionsService } from './sessions-service.ts';

type Stream = ClientDuplexStream<Uint8Array, Buffer>;

describe('broker.v1.Sessions', () => {
  const codec = getCodec(SessionBatchSchema);
  const time = new VirtualTime();
  let gateway: Gateway;
  let port: GrpcPort;
  let client: Client;
  let lookupError: Reason | undefined;

  /** In this test, a token is the name of its only scope. */
  async function openStream(token: string): Promise<Stream> {
    const metadata = new Metadata();
    metadata.set('authorization', `Bearer ${token && 'pst_'}${token}`);
    const stream = client.makeBidiStreamRequest(SESSIONS_PATH, asBuffer, asBuffer, metadata);
    stream.on('error', () => undefined);
    const [first] = (await once(stream, 'data')) as [Buffer];
    assert.equal(codec.decode(first).status?.ready, true);
    return stream;
  }

  before(async () => {
    ({ gateway } = runGateway({ connectionsMax: 1 }));
    const common = { isReady: () => true, timers: REAL_TIMERS };
    const host = new SessionHost({ ...common, gateway, handle: () => assert.fail('unused') });
    host.start();
    const admission = createBackendAdmission({
      verifyToken: (token) =>
        lookupError
          ? Promise.reject(new ParleyError(lookupError, ''))
          : Promise.resolve({ scopes: [token.slice(4)], application: 0 }),
    });
    const service = new SessionsService({
      admission,
      connectEdge: (end) => Promise.resolve(host.serve(end)),
      timers: time,
    });
    const address = { host: '127.0.0.1', port: 0, keepaliveMs: 30_000 };
    port = new GrpcPort({ ...common, ...address, admission, services: [service] });
    client = new Client(`127.0.0.1:${await port.start()}`, credentials.createInsecure());
  });
  beforeEach(() => {
    lookupError = undefined;
  });
  after(async () => {
    client.close();
    await Promise.all([port.stop(), gateway.stop()]);
  });

  it('requires the edge scope', async () => {
    await assert.rejects(openStream(''), /TOKEN_INVALID/);
    await assert.rejects(openStream('broker'), /SCOPE_REQUIRED/);
  });

  it('keeps serving a known edge during a database outage, until its token is revoked', async () => {
    const stream = await openStream('edge');
    const ended = once(stream, 'error');
    lookupError = 'BACKEND_UNAVAILABLE';
    await time.advance(1000);
    (await openStream('edge')).end();
    await assert.rejects(openStream('broker'), /BACKEND_UNAVAILABLE/);
    lookupError = 'TOKEN_INVALID';
    await time.advance(1000);
    assert.match(String(await ended), /TOKEN_INVALID/);
    lookupError = 'BACKEND_UNAVAILABLE';
    await assert.rejects(openStream('edge'), /BACKEND_UNAVAILABLE/);
  });

  it('applies the connection limit, and frees the connections of a canceled stream', async () => {
    const stream = await openStream('edge');
    stream.write(codec.encode({ events: [1, 2].map((sessionId) => ({ sessionId, open: {} })) }));
    const [batch] = (await once(stream, 'data')) as [Buffer];
    const last = codec.decode(batch).events.at(-1);
    assert.deepEqual([last?.sessionId, last?.close?.reason], [2, 'TOO_MANY_CONNECTIONS']);
    assert.equal(gateway.connectionCount, 1);
    stream.cancel();
    await waitFor(() => gateway.connectionCount === 0);
  });

  it('explains why it rejects a malformed or oversized batch', async () => {
    for (const [size, problem] of [
      [3, /MALFORMED: a message is not a SessionBatch/],
      [1024 * 1024 + 1, /RESOURCE_EXHAUSTED: Received message larger than max/],
    ] as const) {
      const stream = await openStream('edge');
      stream.write(Buffer.alloc(size, 255));
      assert.match(String(await once(stream, 'error')), problem);
    }
  });
});
