// @covers api/admission services/backend/server-api server/threads/codec- server/threads/call-owners gateways/grpc services/backend/events/cancelable-read.ts platform/database/database.ts
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { createClient, type Transport } from '@connectrpc/connect';
import {
  compressionGzip,
  createConnectTransport,
  createGrpcTransport,
  createGrpcWebTransport,
} from '@connectrpc/connect-node';
import { after, before, describe, it } from 'mocha';
import { ACTIVE_MS } from '../../../api/admission/node-activity.ts';
import { deliberatePause } from '../../../core/testing/deliberate-pause.ts';
import { waitFor, waitForSuccess } from '../../../core/testing/wait-for.ts';
import { ServerService } from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { findRunningPostgres } from '../../../platform/postgres/embedded-postgres.ts';
import { Database } from '../../../platform/database/database.ts';
import { runInWorkContext } from '../../../platform/system/work-context.ts';
import { BrokerClient } from './broker-client.ts';
import { ApplicationsFixture, type TestApplication, type TestUser } from './fixture.ts';

const LOWEST_RATE = 'PARLEY_APPLICATION_WORK_RATE=65536';
const HIGHEST_RATE = 'PARLEY_APPLICATION_WORK_RATE=1073741824';
const TEXT = {
  body: 'x',
  entities: Array.from({ length: 7000 }, () => ({ type: 'pre', length: 1 })),
};
/** Costs more than a minute of the lowest rate. */
const BATCH = {
  messages: [1, 2, 3].map(() => ({ conversation: 'room', body: { message: { text: TEXT } } })),
};
/** Also uses up the lowest budget, but has no further items for the server to delay. */
const SINGLE = { messages: BATCH.messages.slice(0, 1) };

let fixture: ApplicationsFixture;
let user: TestUser;
let grpcPort = 0;
let count = 0;

const connect = (options: object) => (): Transport =>
  createConnectTransport({ baseUrl: fixture.server.url, httpVersion: '1.1', ...options });
const TRANSPORTS: Readonly<Record<string, () => Transport>> = {
  'Connect with protobuf': connect({}),
  'Connect with JSON': connect({ useBinaryFormat: false }),
  'Connect with gzip': connect({ useBinaryFormat: false, sendCompression: compressionGzip }),
  'gRPC-Web with gzip': () =>
    createGrpcWebTransport({
      baseUrl: fixture.server.url,
      httpVersion: '1.1',
      sendCompression: compressionGzip,
    }),
  gRPC: () => createGrpcTransport({ baseUrl: `http://127.0.0.1:${grpcPort}` }),
};

async function createRoom(given?: TestApplication): Promise<TestApplication> {
  const application = given ?? (await fixture.createApplication(`app-${count++}`));
  await application.backend.call('PUT users/ada', {});
  await application.backend.call('PUT conversations/room', {
    name: 'Room',
    members: [{ user: 'ada' }],
  });
  return application;
}

async function assertLimited({ backend }: TestApplication, verb = 'PUT'): Promise<void> {
  const { status, json } = await backend.request<{ message: string; retryAfterMs: number }>(
    `${verb} users/ada`,
    verb === 'PUT' ? {} : undefined,
  );
  assert.equal(status, 429);
  assert.match(json.message, /work budget.*PARLEY_APPLICATION_WORK_RATE/);
  assert.ok(json.retryAfterMs > 0);
}

/** Repeats a request during the test. A stalled machine can leave the application alone, so the test is retried. */
function besideUser(
  test: () => Promise<void>,
  request: () => unknown = () => user.call('GET /v1/conversations'),
): () => Promise<void> {
  return async () => {
    const finished = new AbortController();
    const repeat = async (): Promise<void> => {
      for (; !finished.signal.aborted; await sleep(50)) await request();
    };
    await Promise.all([repeat(), waitForSuccess(test).finally(() => finished.abort())]);
  };
}

describe('fair shares of a node', () => {
  before(async () => {
    fixture = await ApplicationsFixture.start({
      PARLEY_RATE_LIMITS: 'on',
      PARLEY_REQUEST_RATE: '100000',
      PARLEY_PASSWORD_QUEUE_MAX: '4',
      PARLEY_PASSWORD_MEMORY_KIB: '19456',
      PARLEY_TRUSTED_PROXIES: '127.0.0.1',
      PARLEY_SIGNUP: 'open',
    });
    user = await (await createRoom()).signIn('ada');
    grpcPort = Number((await fixture.admin.getStatus({})).grpc.split(':').at(-1));
  });
  after(() => fixture.stop());
  describe("an application's work budget", budgetSuite);
  describe('large calls within a raised budget', largeCallSuite);
  describe('pools', poolSuite);
  describe('waiting event reads', eventReadSuite);
});

function budgetSuite(): void {
  before(() => fixture.admin.setSettings({ set: [LOWEST_RATE] }));

  it(
    'counts the work of one REST call, and leaves other applications alone',
    besideUser(async () => {
      const [heavy, calm] = [await createRoom(), await createRoom()];
      await heavy.backend.call('POST messages:batchSend', SINGLE);
      await assertLimited(heavy);
      await calm.backend.call('PUT users/ada', {});
    }),
  );

  for (const [name, open] of Object.entries(TRANSPORTS))
    it(
      `counts the work of one call over ${name}`,
      besideUser(async () => {
        const options = { headers: { authorization: `Bearer ${(await createRoom()).token}` } };
        const client = createClient(ServerService, open());
        const { results } = await client.batchSendMessages(SINGLE, options);
        assert.deepEqual(
          results.map(({ commit }) => commit?.sequence),
          [2n],
        );
        await assert.rejects(client.batchSendMessages(SINGLE, options), /work budget/);
      }),
    );

  it('applies while a user sends over a WebSocket, but not while the user only pings', async () => {
    const heavy = await createRoom();
    const [ada, bob] = [await fixture.createStaff('ada'), await fixture.createStaff('bob')];
    const socket = new WebSocket(
      `${fixture.server.url.replace('http', 'ws')}/v1/ws`,
      'parley.v1.json',
    );
    const write = (frame: object): void => socket.send(JSON.stringify({ id: ++frames, ...frame }));
    const outboxId = crypto.randomUUID();
    let [received, frames] = ['', 0];
    socket.addEventListener('message', ({ data }) => (received += String(data)));
    socket.addEventListener('open', () => write({ hello: { token: ada.accessToken } }));
    await waitFor(() => received.includes('caughtUp'), 'the sync');
    await besideUser(
      async () => {
        assert.match(received, /"commit"/);
        await heavy.backend.request('POST messages:batchSend', SINGLE);
        await deliberatePause(ACTIVE_MS, 'the sync stops counting as activity');
        await assertLimited(heavy);
      },
      () =>
        write({
          send: {
            to: `direct:${bob.userId}`,
            outboxId,
            clientSeq: frames,
            after: frames - 1,
            clientMessageId: crypto.randomUUID(),
            body: { message: { text: { body: 'Hi' } } },
          },
        }),
    )();
    await besideUser(
      async () => {
        for (let i = 0; i < 3; i++) await heavy.backend.call('POST messages:batchSend', BATCH);
      },
      () => write({ ping: {} }),
    )();
    assert.match(received, /"pong"/);
    assert.equal(socket.readyState, WebSocket.OPEN);
    socket.close();
  });

  it(
    'counts an invalid call',
    besideUser(async () => {
      const heavy = await createRoom();
      const { json } = await heavy.backend.request('POST messages:batchSend', {
        ...BATCH,
        extra: 1,
      });
      assert.equal(json.reason, 'UNKNOWN_FIELD');
      await assertLimited(heavy);
    }),
  );

  it(
    'counts the messages of a Publish stream',
    besideUser(async () => {
      const heavy = await createRoom();
      const broker = new BrokerClient(grpcPort, heavy.token);
      const entities = Array.from({ length: 7200 }, () => ({ type: 'pre', offset: 1, length: 1 }));
      await broker.publish({ sender: 'ada', conversation: 'room' }, '', {
        text: { body: 'xx', entities },
      });
      await assertLimited(heavy);
    }),
  );

  it(
    'does not apply to the built-in application',
    besideUser(async () => {
      const { backend } = await createRoom(await fixture.openBuiltIn());
      await backend.call('POST messages:batchSend', BATCH);
      await backend.call('PUT users/ada', {});
    }),
  );
}

function largeCallSuite(): void {
  before(() => fixture.admin.setSettings({ set: [HIGHEST_RATE] }));

  it('runs a batch once per idempotency key', async () => {
    const { backend } = await createRoom();
    const upsert = (note: string): ReturnType<typeof backend.request> => {
      const users = Array.from({ length: 100 }, (_, i) => ({
        id: `u${i}`,
        custom: { note: note.repeat(500) },
      }));
      return backend.request('POST users:batchUpsert', { users }, { 'idempotency-key': 'job' });
    };
    const first = await upsert('a');
    assert.equal(first.status, 200);
    assert.deepEqual(await upsert('a'), first);
    assert.match(JSON.stringify(await upsert('b')), /IDEMPOTENCY_CONFLICT/);
  });

  it(
    'returns a page unchanged on every transport, and counts reads apart from sends',
    besideUser(async () => {
      await fixture.admin.setSettings({ set: [HIGHEST_RATE] });
      const heavy = await createRoom();
      await heavy.backend.call('POST messages:batchSend', BATCH);
      const options = { headers: { authorization: `Bearer ${heavy.token}` } };
      for (const open of Object.values(TRANSPORTS)) {
        const client = createClient(ServerService, open());
        const { messages } = await client.listMessages({ conversation: 'room', limit: 1 }, options);
        assert.equal(messages[0]?.content?.message?.text?.entities.length, TEXT.entities.length);
      }
      await fixture.admin.setSettings({ set: [LOWEST_RATE] });
      const page = await heavy.backend.call<{ messages: { content: object }[] }>(
        'GET conversations/room/messages',
      );
      assert.deepEqual(page.messages.at(-1)?.content, { message: { text: TEXT } });
      // A page of the heaviest messages leaves budget for further reads, even at the lowest rate.
      await heavy.backend.call('GET users/ada');
      await heavy.backend.request('POST users:batchGet', { users: ['x'.repeat(4_000_000)] });
      await assertLimited(heavy, 'GET');
      const body = { message: { text: { body: 'Hi' } } };
      const { results } = await heavy.backend.call<{ results: { commit?: object }[] }>(
        'POST messages:batchSend',
        { messages: [{ conversation: 'room', body }] },
      );
      assert.ok(results[0]?.commit);
    }),
  );
}

function poolSuite(): void {
  it('hashes a password while another address fills the queue', async () => {
    const signUp = async (address: string): Promise<number> => {
      const response = await fetch(`${fixture.server.url}/v1/auth/signup`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', 'x-forwarded-for': address },
        body: JSON.stringify({ username: `user${count++}`, password: 'correct horse battery' }),
      });
      await response.arrayBuffer();
      return response.status;
    };
    const statuses = await Promise.all(
      Array.from({ length: 80 }, (_, i) => signUp(i < 78 ? '192.0.2.1' : `192.0.2.${i}`)),
    );
    assert.ok(statuses.includes(503), 'the queue was full');
    assert.ok(
      statuses.slice(78).every((status) => status < 300),
      statuses.join(),
    );
  });

  it("runs a query while another owner's queries fill the database's queue", async () => {
    const connection = findRunningPostgres(fixture.server.dataDir) ?? assert.fail();
    const target = { ...connection, password: connection.password.reveal() };
    const database = new Database({ target, poolMax: 1 });
    let finished = 0;
    const query = (owner: string): Promise<number> =>
      runInWorkContext({ owner }, async () => {
        await database.query({ name: 'one', text: 'select 1' }, []);
        return finished++;
      });
    const flood = Promise.allSettled(Array.from({ length: 1100 }, () => query('heavy')));
    try {
      assert.equal(await query('calm'), 2);
    } finally {
      await database.stop();
    }
    await flood;
  });

  it("limits an application's event readers, and frees a slot when its connection closes", async () => {
    await fixture.admin.setSettings({ set: [HIGHEST_RATE] });
    const [heavy, calm] = [await createRoom(), await createRoom()];
    const closed = new AbortController();
    const read = async (
      { token }: TestApplication,
      signal: AbortSignal | null = null,
    ): Promise<string> => {
      const response = await fetch(`${fixture.server.url}/parley.events.v1.TopicsService/Read`, {
        method: 'POST',
        headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
        // A body that never ends keeps the call open.
        body:
          signal === null
            ? '{}'
            : new ReadableStream({ start: (body) => body.enqueue(Buffer.from('{')) }),
        duplex: 'half',
        signal,
      } as RequestInit);
      return response.text();
    };
    const refusal = /256 event reads/;
    try {
      assert.match(
        await Promise.race(Array.from({ length: 257 }, () => read(heavy, closed.signal))),
        refusal,
      );
      assert.doesNotMatch(await read(calm), refusal);
    } finally {
      closed.abort();
    }
    await waitFor(async () => !/OVERLOADED|RATE_LIMITED/.test(await read(heavy)), 'a free slot');
  });
}

function eventReadSuite(): void {
  before(() => fixture.admin.setSettings({ set: [HIGHEST_RATE] }));
  const countCalls = async (): Promise<number> => {
    const page = await (await fetch(`${fixture.server.url}/metrics`)).text();
    const samples = [...page.matchAll(/^parley_gateway_routines\b.* (\d+)$/gm)];
    return samples.reduce((sum, [, value]) => sum + Number(value), 0);
  };
  const body = JSON.stringify({ topic: 'message-events', group: 'idle', waitMs: 25_000 });

  for (const [name, path, init] of [
    ['REST', '/v1/events/message-events?group=idle&waitMs=25000', {}],
    ['Connect', '/parley.events.v1.TopicsService/Read', { method: 'POST', body }],
  ] as const)
    it(`free their call slots on a disconnect (${name})`, async () => {
      const { token } = await fixture.createApplication(`app-${count++}`);
      const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
      const closed = new AbortController();
      for (let i = 0; i < 8; i++)
        fetch(fixture.server.url + path, { ...init, headers, signal: closed.signal }).catch(
          () => undefined,
        );
      await waitFor(async () => (await countCalls()) >= 8, 'the reads');
      closed.abort();
      // The reads would end by themselves after 25 seconds.
      await waitFor(async () => (await countCalls()) === 0, 'free slots', { timeoutMs: 12_000 });
    });
}
