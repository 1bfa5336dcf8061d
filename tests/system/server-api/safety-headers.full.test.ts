// @covers services/backend/server-api api/codecs/server-headers.ts gateways/http/safety-headers.ts
// @no-rerun
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { createClient, type CallOptions } from '@connectrpc/connect';
import { createConnectTransport, createGrpcTransport } from '@connectrpc/connect-node';
import { after, before, describe, it } from 'mocha';
import { getHeaderRule } from '../../../api/codecs/server-headers.ts';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { ServerService } from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { findRunningPostgres } from '../../../platform/postgres/embedded-postgres.ts';
import { Database } from '../../../platform/database/database.ts';
import { FieldCipher } from '../../../platform/database/field-cipher.ts';
import { PgKeyedRequests } from '../../../services/accounts/identity/users/pg-keyed-requests.ts';
import { RestUser } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { createServiceToken } from './backend.ts';

interface Json {
  etag: string;
  reason?: string;
  message: string;
  name?: string;
  sequence: number;
  accessToken: string;
  conversationId: string;
  custom: { count: number };
  results: { error?: { reason: string } }[];
}

describe('Idempotency-Key and If-Match', () => {
  const server = new ServerUnderTest();
  let env: { PARLEY_GRPC_PORT: string };
  let token: string;

  /** A path without a leading slash is relative to /v1/server. */
  async function call(route: string, body?: object, headers: Record<string, string> = {}) {
    const [method = '', path = ''] = route.split(' ');
    const response = await fetch(new URL(path, `${server.url}/v1/server/`).href, {
      method,
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json', ...headers },
      ...(body && { body: JSON.stringify(body) }),
    });
    const json = (await response.json()) as Json;
    const isReplay = response.headers.has('idempotent-replayed');
    return { status: response.status, json, isReplay, etag: response.headers.get('etag') ?? '' };
  }
  function openDatabase(): Database {
    const postgres = findRunningPostgres(server.dataDir) ?? assert.fail();
    return new Database({
      target: { ...postgres, password: postgres.password.reveal() },
      poolMax: 1,
    });
  }
  const newKey = () => ({ 'idempotency-key': randomUUID() });
  const withHeaders = (headers: Record<string, string>): CallOptions => ({
    headers: { authorization: `Bearer ${token}`, ...headers },
  });

  before(async () => {
    env = { PARLEY_GRPC_PORT: String(await findFreePort()) };
    await server.start(env);
    token = await createServiceToken(server, 'server,application:read,application:write');
    await call('PUT users/ann', {});
  });
  after(() => server.remove());

  for (const protocol of ['Connect', 'gRPC'])
    it(`take effect over ${protocol}`, async () => {
      const client = createClient(
        ServerService,
        protocol === 'gRPC'
          ? createGrpcTransport({ baseUrl: `http://127.0.0.1:${env.PARLEY_GRPC_PORT}` })
          : createConnectTransport({ baseUrl: server.url, httpVersion: '1.1' }),
      );
      const { etag, key } = await client.upsertConversation({ key: protocol }, withHeaders({}));
      const replays: boolean[] = [];
      const keyed = newKey();
      const onHeader = (headers: Headers) => void replays.push(headers.has('idempotent-replayed'));
      const message = { conversation: key, text: 'same' };
      for (let i = 0; i < 2; i++) {
        await client.sendMessage(message, { ...withHeaders(keyed), onHeader });
        await client.sendMessage({ ...message, idempotencyKey: 'own' }, withHeaders(newKey()));
        await client.batchSendMessages({ messages: [message, message] }, withHeaders(keyed));
        await client.upsertConversation(
          { key, name: 'new' },
          { ...withHeaders({ ...keyed, 'if-match': etag }), onHeader },
        );
      }
      assert.deepEqual(replays, [false, false, true, true]);
      await assert.rejects(
        client.upsertConversation({ key, name: 'stale' }, withHeaders({ 'if-match': etag })),
        /has changed/,
      );
      const { head, name } = await client.getConversation(
        { conversation: key },
        withHeaders(keyed),
      );
      assert.deepEqual([Number(head), name], [6, 'new']);
    });

  it('fail every method that has a stale If-Match', async () => {
    await call('PUT conversations/all', {});
    const values = { id: 'ann', user: 'ann', key: 'all', conversation: 'all', untilMs: 2 ** 44 };
    for (const method of ServerService.methods) {
      const body = Object.fromEntries(
        Object.entries(values).filter(([name]) => name in method.input.field),
      );
      const { json } = await call(`POST /${ServerService.typeName}/${method.name}`, body, {
        'if-match': '"9"',
      });
      const isSupported = ['request', 'response'].includes(getHeaderRule(method).condition);
      assert.match(
        `${json.reason} ${json.message}`,
        isSupported ? /^VERSION_CONFLICT/ : /^BAD_FIELD If-Match/,
        `${method.name}: ${json.reason} ${json.message}`,
      );
    }
  });

  for (const [kind, id] of [
    ['users', 'id'],
    ['conversations', 'key'],
  ] as const) {
    it(`let concurrent workers update the custom data of ${kind} without losing an update`, async () => {
      await call(`PUT ${kind}/counter`, { custom: { count: 0 } });
      const increment = async (): Promise<void> => {
        const { json, etag } = await call(`GET ${kind}/counter`);
        const { status } = await call(
          `PUT ${kind}/counter`,
          { custom: { count: json.custom.count + 1 } },
          { 'if-match': etag },
        );
        if (status === 412) return increment();
        assert.equal(status, 200);
      };
      await Promise.all(Array.from({ length: 8 }, increment));
      assert.equal((await call(`GET ${kind}/counter`)).json.custom.count, 8);
    });

    it(`accept lists and * for ${kind}, and check each item of a batch`, async () => {
      const put = async (ifMatch: string) =>
        (await call(`PUT ${kind}/a`, {}, { 'if-match': ifMatch })).status;
      assert.equal(await put('*'), 412);
      const { etag } = await call(`PUT ${kind}/a`, {});
      assert.deepEqual([await put('*'), await put(`"x", ${etag}`), await put('')], [200, 200, 412]);
      const items = [
        { [id]: 'a', name: 'A', ifMatch: etag },
        { [id]: 'b', ifMatch: etag },
        { [id]: 'c' },
      ];
      const { json } = await call(`POST ./${kind}:batchUpsert`, { [kind]: items });
      assert.deepEqual(
        json.results.map(({ error }) => error?.reason),
        [undefined, 'VERSION_CONFLICT', undefined],
      );
      assert.equal((await call(`GET ${kind}/b`)).status, 404);
    });
  }

  it('do not delete a new user who has the ID of a deleted one', async () => {
    const condition = { 'if-match': (await call('PUT users/gone', {})).etag };
    const headers = { ...condition, ...newKey() };
    assert.equal((await call('DELETE users/gone', undefined, headers)).status, 200);
    await call('PUT users/gone', {});
    assert.ok((await call('DELETE users/gone', undefined, headers)).isReplay);
    assert.equal((await call('DELETE users/gone', undefined, condition)).status, 412);
    assert.equal((await call('GET users/gone')).status, 200);
  });

  for (const [verb, body] of [
    ['PUT', { disabled: true }],
    ['DELETE', undefined],
  ] as const)
    it(`sign a user out on the retry of a conditional ${verb} that failed after disabling the user`, async () => {
      const condition = { 'if-match': (await call(`PUT users/${verb}`, {})).etag };
      const write = () => call(`${verb} users/${verb}`, body, condition);
      const { accessToken } = (await call(`POST users/${verb}/tokens`, {})).json;
      const database = openDatabase();
      const alter = (change: string) =>
        database.query({ name: '', text: `alter table sessions ${change}` }, []);
      try {
        await alter('add constraint failing check (revoked_at is null) not valid');
        assert.ok((await write()).status >= 500);
      } finally {
        await alter('drop constraint failing');
        await database.stop();
      }
      assert.equal((await write()).status, 412);
      const auth = { authorization: `Bearer ${accessToken}` };
      await waitFor(
        async () =>
          [401, 403].includes((await call('GET /v1/conversations', undefined, auth)).status),
        'the access token to be rejected',
      );
    });

  it('run concurrent retries once, free the key of a failed call, and reject other content', async () => {
    const key = newKey();
    const put = (custom: object) =>
      call('PUT conversations/once', { custom, members: [{ user: 'late' }] }, key);
    assert.equal((await put({})).json.reason, 'USER_UNKNOWN');
    for (const user of ['late', 'other'])
      assert.equal((await call(`PUT users/${user}`, {}, key)).status, 200);
    const all = await Promise.all([put({ a: 1, b: 2 }), put({ b: 2, a: 1 }), put({ a: 1, b: 2 })]);
    assert.equal(all.filter(({ status, isReplay }) => status === 200 && !isReplay).length, 1);
    assert.ok((await put({ b: 2, a: 1 })).isReplay);
    assert.equal((await put({ a: 2 })).json.reason, 'IDEMPOTENCY_CONFLICT');
  });

  it('take effect in the client API over Connect', async () => {
    const auth = {
      authorization: `Bearer ${(await new RestUser(server.url, 'bea').signUp()).token}`,
    };
    const rpc = (method: string, body: object, headers: object) =>
      call(`POST /parley.client.v1.${method}`, body, { ...auth, ...headers });
    const { conversationId, etag } = (
      await call('POST /v1/conversations', { name: 'g' }, { ...auth, ...newKey() })
    ).json;
    const key = newKey();
    const message = { to: conversationId, body: { message: { text: { body: 'hi' } } } };
    await rpc('MessagesService/Send', message, key);
    const again = await rpc('MessagesService/Send', message, key);
    assert.deepEqual([again.isReplay, Number(again.json.sequence)], [true, 2]);
    const rename = (name: string) =>
      rpc(
        'ConversationsService/Update',
        { conversationId, conversation: { name }, updateMask: ['name'] },
        { 'if-match': `"${etag}"` },
      );
    assert.equal((await rename('one')).json.name, 'one');
    assert.equal((await rename('two')).json.reason, 'VERSION_CONFLICT');
    assert.equal(
      (await rpc('MessagesService/Send', message, { 'if-match': etag })).json.reason,
      'BAD_FIELD',
    );
  });

  it('let a retry take over an abandoned key, and forget keys after an hour', async () => {
    const database = openDatabase();
    const cipher = new FieldCipher();
    cipher.setSecret(new Uint8Array(32));
    const store = new PgKeyedRequests(database, cipher);
    const claim = () => store.claim({ caller: 'c', method: 'm', key: 'k', fingerprint: 'f' });
    const age = (interval: string) =>
      database.query(
        {
          name: '',
          text: 'update keyed_requests set claimed_at = claimed_at - $1::interval returning 1',
        },
        [interval],
      );
    try {
      const abandoned = await claim();
      await age('2 minutes');
      const retry = await claim();
      assert.ok(abandoned.state === 'claimed' && retry.state === 'claimed');
      await abandoned.release();
      assert.equal((await claim()).state, 'running');
      await retry.finish(new Uint8Array());
      await age('50 minutes');
      await store.prune();
      assert.equal((await claim()).state, 'done');
      await age('11 minutes');
      await store.prune();
      assert.deepEqual(await age('0'), []);
    } finally {
      await database.stop();
    }
  });

  it('do not let a late retry undo a newer write, even after a crash', async () => {
    const key = newKey();
    const first = await call('PUT users/ann', { name: 'old' }, key);
    await call('PUT users/ann', { name: 'new' });
    await server.kill();
    await server.start(env);
    assert.deepEqual(await call('PUT users/ann', { name: 'old' }, key), {
      ...first,
      isReplay: true,
    });
    assert.equal((await call('GET users/ann')).json.name, 'new');
  });
});
