// @group conformance
// @covers gateways/live/protocol gateways/live/sessions gateways/websocket
// @no-rerun
/** Connection and session lifecycle: hello, close codes, devices and tokens. */
import assert from 'node:assert/strict';
import { before, describe, it } from 'mocha';
import type { CloseInfo, TestClient } from '../../../gateways/testing/test-client.ts';
import { call } from '../../harness/users/accounts.ts';
import { addDevice, PASSWORD, createUsers, createUser, refresh, type Account } from './accounts.ts';
import {
  closeAfterEach,
  connect,
  goOnline,
  callRest,
  SOCKETS,
  createApiClient,
  textContent,
} from './transports.ts';
import { useDedicatedServer, useSharedServer } from './shared-server.ts';

/**
 * The client is warned halfway through the token's lifetime. The remaining half must be long enough to survive a stall
 * on the test machine.
 */
const ACCESS_TTL_MS = 10_000;

/**
 * Connections that never send anything. They are opened first and checked last, so that their five-second timeout does
 * not slow down the tests.
 */
const silent: { readonly ended: Promise<CloseInfo> }[] = [];

for (const format of SOCKETS) {
  describe(`conformance of a connection over ${format}`, () => {
    const server = useSharedServer();
    before(async () => {
      const { ended } = await connect(server().url, format);
      silent.push({ ended });
    });

    it('closes with 4500 on an invalid frame, an early frame, a second hello or a frame without a kind (case 21)', async () => {
      const { url } = server();
      const anna = await createUser(url);
      const early = await connect(url, format);
      early.sendFrame({ id: 1, send: { to: `direct:${anna.userId}`, body: textContent('early') } });
      const pinged = await connect(url, format);
      pinged.sendFrame({ id: 1, ping: {} });
      const broken = await connect(url, format);
      broken.sendRaw(format === 'json' ? '{"id":1,' : Buffer.from([5, 0xff, 0xff]));
      const empty = await connect(url, format);
      empty.sendFrame({ id: 1 });
      const twice = await connect(url, format);
      await twice.hello(anna.accessToken);
      twice.sendFrame({ id: 9, hello: { token: anna.accessToken } });
      const ended = await Promise.all(
        [early, pinged, broken, empty, twice].map((one) => one.ended),
      );
      assert.deepEqual(
        ended.map(({ code, reason }) => [code, reason]),
        ended.map(() => [4500, 'MALFORMED']),
      );
      const reader = await createApiClient(url, anna, 'rest');
      const { rows } = await reader.callOk('Messages.ListRows', {
        conversationId: `direct:${anna.userId}`,
      });
      assert.deepEqual(rows, []);
    });

    it('rejects an invalid token with TOKEN_INVALID and closes with 4501', async () => {
      const client = await connect(server().url, format);
      const answer = await client.request({ hello: { token: 'nobody' } });
      assert.equal(answer.error?.reason, 'TOKEN_INVALID');
      assert.equal((await client.ended).code, 4501);
    });

    it("keeps a device's newer connection and closes the older one with 4505 (case 23)", async () => {
      const { url } = server();
      const [anna, ben] = await createUsers(url, 2);
      assert.ok(anna !== undefined && ben !== undefined);
      const first = await connect(url, format);
      await first.hello(anna.accessToken);
      const second = await connect(url, format);
      await second.hello(anna.accessToken);
      assert.deepEqual(await first.ended, { code: 4505, reason: 'REPLACED' });
      const { commit } = await second.sendText(`direct:${ben.userId}`, 'still here');
      assert.equal(commit?.sequence, 1);
      second.close();
    });

    it("sends the body to the user's other device and a stub to the sender, both without gaps (case 24, R041, R232)", async () => {
      const { url } = server();
      const [anna, ben] = await createUsers(url, 2);
      assert.ok(anna !== undefined && ben !== undefined);
      const laptop = await addDevice(url, anna, 'laptop');
      assert.equal(laptop.userId, anna.userId);
      assert.notEqual(laptop.deviceId, anna.deviceId);
      const [a, l, b] = await Promise.all(
        [anna, laptop, ben].map(async (one) => {
          const client = await connect(url, format);
          await client.hello(one.accessToken);
          return client;
        }),
      );
      assert.ok(a !== undefined && l !== undefined && b !== undefined);
      let id = '';
      for (const n of [1, 2, 3]) {
        const sent = await a.sendText(`direct:${ben.userId}`, `from the phone ${n}`);
        id = sent.commit?.conversationId ?? '';
      }
      await b.sendText(`direct:${anna.userId}`, 'from ben');
      const devices = [a, l, b];
      await Promise.all(devices.map((one) => one.waitForRow(id, 4)));
      const phone = (n: number): string => `from the phone ${n}`;
      const whole = [phone(1), phone(2), phone(3), 'from ben'];
      for (const one of devices)
        assert.deepEqual(
          one.rows(id).map(({ sequence }) => sequence),
          [1, 2, 3, 4],
        );
      const bodies = (one: TestClient): unknown[] => one.rows(id).map((row) => row.body);
      assert.deepEqual(bodies(l), whole);
      assert.deepEqual(bodies(a), [undefined, undefined, undefined, 'from ben']);
      assert.deepEqual(bodies(b), [...whole.slice(0, 3), undefined]);
      for (const one of devices) one.close();
    });

    it("closes a revoked session's connection with 4502 and invalidates its tokens (case 32)", async () => {
      const { url } = server();
      const anna = await createUser(url);
      const laptop = await addDevice(url, anna, 'laptop');
      const kept = await goOnline(url, anna);
      const lost = await connect(url, format);
      await lost.hello(laptop.accessToken);
      await kept.callOk('Auth.RevokeSession', { sessionId: laptop.sessionId });
      assert.deepEqual(await lost.ended, { code: 4502, reason: 'SESSION_REVOKED' });
      const answer = await callRest(url, {
        method: 'Users.Get',
        fields: { userId: 'me' },
        token: laptop.accessToken,
      });
      assert.deepEqual([answer.status, answer.body['reason']], [401, 'SESSION_REVOKED']);
      const again = await connect(url, format);
      const refused = await again.request({ hello: { token: laptop.accessToken } });
      assert.equal(refused.error?.reason, 'SESSION_REVOKED');
      assert.equal((await again.ended).code, 4502);
      const body = { refreshToken: laptop.refreshToken };
      assert.equal((await call(url, 'POST', '/v1/auth/refresh', { body })).status, 401);
      assert.equal((await kept.callOk('Users.Get', { userId: 'me' })).userId, anna.userId);
      kept.socket.close();
    });

    it("closes the affected sessions' connections when a device is removed or the password changes (case 32)", async () => {
      const { url } = server();
      const anna = await createUser(url);
      const [laptop, tablet] = [await addDevice(url, anna, 'l'), await addDevice(url, anna, 't')];
      const kept = await goOnline(url, anna, format);
      const [first, second] = [await connect(url, format), await connect(url, format)];
      await first.hello(laptop.accessToken);
      await second.hello(tablet.accessToken);
      await kept.socket.call('Devices.Remove', { deviceId: laptop.deviceId });
      assert.deepEqual(await first.ended, { code: 4503, reason: 'DEVICE_UNKNOWN' });
      const change = { oldPassword: PASSWORD, newPassword: 'something else' };
      const { error } = await kept.socket.call('Auth.ChangePassword', change);
      assert.equal(error, undefined);
      assert.deepEqual(await second.ended, { code: 4502, reason: 'SESSION_REVOKED' });
      for (const { accessToken: token } of [laptop, tablet]) {
        const request = { method: 'Users.Get' as const, fields: { userId: 'me' }, token };
        assert.equal((await callRest(url, request)).status, 401);
      }
      assert.ok(
        (await kept.socket.request({ ping: {} })).pong !== undefined,
        'who changed it stays',
      );
      kept.socket.close();
    });
  });
}

describe('conformance of token expiry', () => {
  const server = useDedicatedServer({
    PARLEY_ACCESS_TOKEN_TTL_MS: String(ACCESS_TTL_MS),
  });
  closeAfterEach();

  it('closes with 4005 when the token expires, and resumes with everything missed after a refresh (case 22, R034)', async () => {
    const { url } = server();
    const [anna, ben] = await createUsers(url, 2);
    assert.ok(anna !== undefined && ben !== undefined);
    const clients = await Promise.all(SOCKETS.map((format) => connect(url, format)));
    const [phone, tablet] = [anna, await addDevice(url, anna, 'tablet')];
    const accounts = [phone, tablet];
    for (const [i, client] of clients.entries()) await client.hello(accounts[i]?.accessToken ?? '');
    const writer = await createApiClient(url, ben, 'rest');
    const { conversationId, sequence } = await writer.sendText(`direct:${anna.userId}`, 'first');
    await Promise.all(clients.map((client) => client.waitForRow(conversationId, sequence)));
    const ended = await Promise.all(clients.map((client) => client.ended));
    for (const [i, client] of clients.entries()) {
      assert.deepEqual(ended[i], { code: 4005, reason: 'TOKEN_EXPIRED' });
      assert.ok(
        client.frames.some(({ auth }) => auth !== undefined),
        'it was warned',
      );
    }
    const request = { method: 'Users.Get' as const, fields: { userId: 'me' } };
    const expired = await callRest(url, { ...request, token: phone.accessToken });
    assert.deepEqual([expired.status, expired.body['reason']], [401, 'TOKEN_EXPIRED']);
    for (const format of SOCKETS) {
      const late = await connect(url, format);
      const refused = await late.request({ hello: { token: phone.accessToken } });
      assert.equal(refused.error?.reason, 'TOKEN_EXPIRED');
      assert.deepEqual(await late.ended, { code: 4005, reason: 'TOKEN_EXPIRED' });
    }

    const fresh = await refresh(url, ben);
    writer.token = fresh.accessToken;
    await writer.sendText(conversationId, 'missed');
    for (const [i, client] of clients.entries()) {
      const account = accounts[i] as Account;
      const { accessToken } = await refresh(url, account);
      const next = await connect(url, SOCKETS[i] ?? 'json');
      const epoch = client.frames.find(({ ready }) => ready !== undefined)?.ready?.epoch ?? 0;
      const cursors = [{ conversationId, epoch, sequence }];
      const resume = { syncToken: getSyncToken(client), cursors };
      const ready = await next.hello(accessToken, { resume });
      assert.equal(ready.ready?.resumed, true);
      assert.deepEqual(next.rows(conversationId), [{ sequence: 2, body: 'missed' }]);
    }
  });

  it('keeps the connection open if the token is renewed in time (case 22)', async () => {
    const { url } = server();
    const anna = await createUser(url);
    // This device gets its token later and never renews it, so its token expires after the first one.
    const tablet = await addDevice(url, anna, 'tablet');
    const [client, witness] = [await connect(url, 'json'), await connect(url, 'json')];
    await client.hello(anna.accessToken);
    await witness.hello(tablet.accessToken);
    const { auth } = await client.waitFor((frame) => frame.auth !== undefined);
    assert.ok(auth?.expiresInMs !== undefined, 'the warning names the remaining time');
    const fresh = await refresh(url, anna);
    const answer = await client.request({ auth: { token: fresh.accessToken } });
    assert.equal(answer.error, undefined);
    assert.deepEqual(await witness.ended, { code: 4005, reason: 'TOKEN_EXPIRED' });
    assert.ok((await client.request({ ping: {} })).pong !== undefined);
  });

  it('accepts a refresh token whose response was lost until its successor is used, then revokes the family (case 58)', async () => {
    const { url } = server();
    const anna = await createUser(url);
    const first = await refresh(url, anna);
    const again = await refresh(url, anna);
    assert.equal(again.refreshToken, first.refreshToken, 'the same successor for lost answers');
    const client = await connect(url, 'json');
    await client.hello(first.accessToken);
    await refresh(url, { ...anna, refreshToken: first.refreshToken });
    const body = { refreshToken: anna.refreshToken };
    const reused = await call(url, 'POST', '/v1/auth/refresh', { body });
    assert.deepEqual([reused.status, reused.body['reason']], [401, 'REFRESH_REUSED']);
    assert.equal((await client.ended).code, 4502);
    const next = { refreshToken: first.refreshToken };
    const dead = await call(url, 'POST', '/v1/auth/refresh', { body: next });
    assert.equal(dead.status, 401);
    const me = await call(url, 'GET', '/v1/users/me', { token: first.accessToken });
    assert.equal(me.status, 401);
  });
});

describe('conformance of silent connections', () => {
  useSharedServer();

  it('closes a connection that sends no hello with 4007, on both ports (case 20)', async () => {
    assert.equal(silent.length, SOCKETS.length);
    for (const { ended } of silent)
      assert.deepEqual(await ended, { code: 4007, reason: 'HELLO_TIMEOUT' });
  });
});

function getSyncToken(client: TestClient): string {
  const given = client.frames.findLast(
    ({ token, caughtUp }) => token !== undefined || caughtUp !== undefined,
  );
  const { syncToken = '' } = given?.token ?? given?.caughtUp ?? {};
  assert.notEqual(syncToken, '');
  return syncToken;
}
