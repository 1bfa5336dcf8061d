// @covers gateways/grpc gateways/connect
/** Stops a server while services publish and subscribe, and checks how each stream ends. */
import assert from 'node:assert/strict';
import { Readable, type Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { create, fromBinary, toBinary, type DescMethod } from '@bufbuild/protobuf';
import { ConnectError, createClient, type Transport } from '@connectrpc/connect';
import {
  createConnectTransport,
  createGrpcTransport,
  createGrpcWebTransport,
} from '@connectrpc/connect-node';
import { Client, credentials, Metadata, status, type ServiceError } from '@grpc/grpc-js';
import { after, before, describe, it } from 'mocha';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { BrokerService } from '../../../proto/gen/parley/broker/v1/broker_pb.ts';
import {
  type ServerFrame,
  SessionService,
} from '../../../proto/gen/parley/client/v1/session_pb.ts';
import { TopicsService } from '../../../proto/gen/parley/events/v1/events_pb.ts';
import { ErrorInfoSchema } from '../../../proto/gen/parley/v1/errors_pb.ts';
import { addDevice, createUser } from '../conformance/accounts.ts';
import { createServiceToken } from '../server-api/backend.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const IN_FLIGHT_MAX = 8;

describe('a planned restart', () => {
  const received = new Map<string, number>();
  const endings = new Map<string, string>();
  const headers = { authorization: '' };
  let server: ServerUnderTest;
  let address: string;
  let client: Client;

  before(async () => {
    const port = await findFreePort();
    address = `127.0.0.1:${port}`;
    server = new ServerUnderTest({ env: { PARLEY_GRPC_PORT: String(port) } });
    await server.start();
    headers.authorization = `Bearer ${await createServiceToken(server, 'broker,act_as,events:read')}`;
    client = new Client(address, credentials.createInsecure());
  });
  after(() => {
    client.close();
    return server.remove();
  });

  function callGrpcJs(
    name: string,
    method: DescMethod,
    requests: Iterable<object> | AsyncIterable<object>,
  ) {
    const call = client.makeBidiStreamRequest(
      `/${method.parent.typeName}/${method.name}`,
      (request: object) =>
        Buffer.from(toBinary(method.input, create(method.input, { ...request }))),
      (bytes) => fromBinary(method.output, bytes),
      Metadata.fromHttp2Headers(headers),
    );
    received.set(name, 0);
    call.on('data', () => received.set(name, (received.get(name) ?? 0) + 1));
    call.on('error', ({ code, metadata }: ServiceError) =>
      endings.set(name, `${status[code]} ${metadata.get('parley-reason').join()}`),
    );
    Readable.from(requests).pipe<Writable>(call);
    return call;
  }

  async function subscribeWithConnect(group: string, transport: Transport) {
    const request = { topic: 'message-events', group };
    received.set(group, 0);
    try {
      for await (const page of createClient(TopicsService, transport).subscribe(request, {
        headers,
      }))
        received.set(group, page.events.length);
    } catch (thrown) {
      const error = ConnectError.from(thrown);
      endings.set(group, `${status[error.code]} ${error.findDetails(ErrorInfoSchema)[0]?.reason}`);
    }
  }

  /** Ignores the `drain` frame. Released clients expect the status OK after `close`, and some have no error handler. */
  async function readSession(name: string, frames: AsyncIterable<ServerFrame>): Promise<string> {
    const seen: string[] = [];
    received.set(name, 0);
    try {
      for await (const { rows, drain, close } of frames) {
        if (rows) received.set(name, (received.get(name) ?? 0) + 1);
        if (drain) seen.push('drain');
        if (close) seen.push(`${close.code} ${close.reason}`);
      }
    } catch (error) {
      seen.push(String(error));
    }
    received.delete(name);
    return seen.join();
  }

  it('ends busy streams with UNAVAILABLE and DRAINING, and sessions with a close frame', async () => {
    const [ana, ben] = [await createUser(server.url), await createUser(server.url)];
    // Without a limit, this process falls so far behind its streams that the server exits before their last frames.
    async function* sends() {
      const send = { to: `direct:${ben.userId}`, body: { message: { text: { body: 'Shipped' } } } };
      for (let sent = 0; !endings.has('publish'); await sleep(5))
        for (; sent < (received.get('publish') ?? 0) + IN_FLIGHT_MAX; sent++)
          yield { as: ana.userId, send };
    }
    const baseUrl = server.url;
    const transports = {
      http1: () => createConnectTransport({ baseUrl, httpVersion: '1.1' }),
      web: () => createGrpcWebTransport({ baseUrl, httpVersion: '1.1' }),
      http2: () => createGrpcTransport({ baseUrl }),
    };
    async function* frames() {
      yield { id: 1n, hello: { token: ben.accessToken } };
      await new Promise(() => undefined);
    }
    const sessions = [
      readSession('bidi', createClient(SessionService, transports.http2()).connect(frames())),
    ];
    for (const [name, connect] of Object.entries(transports)) {
      void subscribeWithConnect(name, connect());
      const hello = { token: (await addDevice(baseUrl, ben, name)).accessToken };
      sessions.push(
        readSession(`${name} session`, createClient(SessionService, connect()).stream({ hello })),
      );
    }
    callGrpcJs('topic', TopicsService.method.subscribe, [{ topic: 'message-events', group: 'js' }]);
    const { publish, subscribe } = BrokerService.method;
    callGrpcJs('publish', publish, sends()).once(
      'data',
      ({ commit }: { commit: { conversationId: string } }) => {
        callGrpcJs('subscribe', subscribe, [
          { conversations: [{ conversationId: commit.conversationId }] },
        ]);
      },
    );
    const describeStreams = () => JSON.stringify([...received, ...endings]);
    await waitFor(() => [...received.values()].every((count) => count > 1), describeStreams);

    assert.equal(await server.stop(), 0);
    assert.deepEqual(
      await Promise.all(sessions),
      sessions.map(() => 'drain,4001 DRAINING'),
    );
    await waitFor(() => endings.size === 6, describeStreams);
    assert.deepEqual(
      endings,
      new Map([...received.keys()].map((name) => [name, 'UNAVAILABLE DRAINING'])),
    );
  });
});
