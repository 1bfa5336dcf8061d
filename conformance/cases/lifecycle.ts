/** Tests for the connection lifecycle: opening, delivery, closing, and resuming on another node or transport. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { AuthService, UsersService } from '../../proto/gen/parley/client/v1/users_pb.ts';
import { MessagesService } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { SyncService } from '../../proto/gen/parley/client/v1/sync_pb.ts';
import type { CloseInfo, Json } from '../transports/transport.ts';
import type { Case } from '../case.ts';
import type { Connection } from '../connection.ts';
import { PrerequisiteError, UnsupportedTransportError } from '../skip-errors.ts';
import { textBody, type TestClient } from '../test-client.ts';
import type { CaseFixture } from '../case-fixture.ts';
import { readBodies, one, range, two } from './reading.ts';

const { listRows, list } = MessagesService.method;
const { revokeSession, refresh } = AuthService.method;
const { syncConversation } = SyncService.method;
const { get: getUser } = UsersService.method;

/** The server's five-second timeout plus a margin for a busy machine. */
const HELLO_MS_MAX = 15_000;
/** Waiting for longer-lived tokens to expire would slow down the run. */
const TOKEN_MS_MAX = 10_000;
const SOON_MS = 2000;

/** A long-poll response. */
interface PollResponse {
  readonly frames?: readonly Json[];
  readonly last: number;
}

/** If the transport reports a close code, it must match the reason. */
function assertClosedWith({ code, reason }: CloseInfo, wanted: string, wantedCode: number): void {
  assert.equal(reason, wanted);
  if (code !== 0) assert.equal(code, wantedCode);
}

function requireOpenWithoutHello(fixture: CaseFixture): void {
  if (!fixture.transport.hasFreeStart)
    throw new UnsupportedTransportError('this transport opens a connection with its hello');
}

/** Builds the request that a device sends to resume from where a previous connection ended. */
function buildResume(before: Connection, conversationId: string, sequence: number): Json {
  const cursors = [{ conversationId, epoch: before.epoch, sequence }];
  return { resume: { syncToken: before.syncToken, cursors } };
}

export const LIFECYCLE: readonly Case[] = [
  {
    number: 20,
    title: 'no hello within 5 s -> 4007',
    async run(fixture) {
      requireOpenWithoutHello(fixture);
      const ann = await one(fixture.getUsers(1));
      assertClosedWith(await ann.open(undefined).waitForClose(HELLO_MS_MAX), 'HELLO_TIMEOUT', 4007);
    },
  },
  {
    number: 21,
    title: 'invalid frame, or frame before hello -> 4500',
    async run(fixture) {
      requireOpenWithoutHello(fixture);
      const ann = await one(fixture.getUsers(1));
      const { conversationId: to } = await ann.createGroup([]);
      const early = ann.open({ send: { to, clientMessageId: randomUUID(), body: textBody('x') } });
      assertClosedWith(await early.waitForClose(), 'MALFORMED', 4500);
      const empty = ann.open({});
      assertClosedWith(await empty.waitForClose(), 'MALFORMED', 4500);
      assert.deepEqual(await readBodies(ann, to), []);
    },
  },
  {
    number: 22,
    title: 'expired token -> 4005; refreshed -> resumes',
    async run(fixture) {
      fixture.requireLive();
      const [ann, bob] = await two(fixture.createUsers(2));
      const { expiresInMs, refreshToken } = ann.account;
      if (expiresInMs > TOKEN_MS_MAX)
        throw new PrerequisiteError(
          `access tokens that expire within ${TOKEN_MS_MAX / 1000} s; the server's expire in ${expiresInMs / 1000} s`,
        );
      const live = await ann.online();
      const { conversationId } = await bob.createGroup([ann]);
      await live.waitForRow(conversationId, 1);
      assertClosedWith(await live.waitForClose(expiresInMs + 5000), 'TOKEN_EXPIRED', 4005);
      const late = ann.open({ hello: { token: ann.token } });
      assertClosedWith(await late.waitForClose(), 'TOKEN_EXPIRED', 4005);
      const writer = await fixture.addDevice(bob);
      await writer.sendText(conversationId, 'missed');
      const rest =
        fixture.server.transports.find(({ call }) => call !== undefined) ?? fixture.transport;
      const { tokens } = await fixture
        .createClient(rest, ann.account)
        .call(refresh, { refreshToken });
      ann.token = tokens?.accessToken ?? '';
      const next = await ann.online(buildResume(live, conversationId, 1));
      assert.deepEqual(next.getRows(conversationId), [{ sequence: 2, body: 'missed' }]);
    },
  },
  {
    number: 23,
    title: 'device connects twice -> first connection closed with 4505',
    async run(fixture) {
      fixture.requireLive();
      const ann = await one(fixture.getUsers(1));
      const first = await ann.online();
      // Sync first, like a real client. If two connections to different nodes are opened at the same time, their order
      // is undefined.
      await first.request({ call: { method: 'Sync.ListConversations', request: {} } });
      const second = await ann.online();
      assertClosedWith(await first.waitForClose(), 'REPLACED', 4505);
      assert.ok((await second.request({ ping: {} })).pong !== undefined);
    },
  },
  {
    number: 24,
    title:
      "message sent -> sender's other device gets the body, the sending device a stub, both without gaps",
    async run(fixture) {
      fixture.requireLive();
      const [ann, bob] = await two(fixture.getUsers(2));
      const laptop = await fixture.addDevice(ann);
      const { conversationId } = await ann.createGroup([bob]);
      const [phone, other] = [await ann.online(), await laptop.online()];
      for (const n of range(2, 4)) await phone.sendText(conversationId, `text ${n}`);
      await Promise.all([phone, other].map((live) => live.waitForRow(conversationId, 4)));
      const texts = range(2, 4).map((sequence) => ({ sequence, body: `text ${sequence}` }));
      assert.deepEqual(other.getRows(conversationId), texts);
      assert.deepEqual(
        phone.getRows(conversationId),
        texts.map(({ sequence }) => ({ sequence, body: undefined })),
      );
    },
  },
  {
    number: 25,
    title: 'node dies -> resume on another node, nothing lost or duplicated',
    untried: 'the node failure: the case closes the connection and resumes on the other node',
    async run(fixture) {
      fixture.requireLive();
      const there = fixture.getRemoteTransport();
      await checkResume(fixture, (ann) => fixture.createClient(there, ann.account));
    },
  },
  {
    number: 26,
    title: 'switch between WebSocket, long-poll and Stream under traffic -> same result',
    async run(fixture) {
      fixture.requireLive();
      const all = fixture.server.transports.filter(({ open }) => open !== undefined);
      const next = all[(all.indexOf(fixture.transport) + 1) % all.length] ?? fixture.transport;
      await checkResume(fixture, (ann) => fixture.createClient(next, ann.account));
    },
  },
  {
    number: 27,
    title: 'poll response lost, retried with the same `after` -> same frames',
    async run(fixture) {
      if (fixture.transport.name !== 'long-poll')
        throw new UnsupportedTransportError('this transport pushes frames without polling');
      const ann = await one(fixture.getUsers(1));
      const post = async (path: string, body: Json): Promise<Json> =>
        (await fixture.http({ line: `POST /v1/session:${path}`, token: ann.token, body })).body;
      const opened = await post('open', { id: 1, hello: {} });
      const { connectionId } = opened['ready'] as Json;
      const poll = async (after: number): Promise<PollResponse> =>
        (await post('poll', { connectionId, after, waitMs: 1000 })) as unknown as PollResponse;
      const [first, again] = [await poll(0), await poll(0)];
      assert.ok(first.last > 0);
      // More frames may have arrived in the meantime.
      assert.deepEqual(again.frames?.slice(0, first.last), first.frames);
      const rest = again.frames?.slice(first.last) ?? [];
      const { frames = [] } = await poll(first.last);
      assert.deepEqual(frames.slice(0, rest.length), rest);
    },
  },
  {
    number: 28,
    title: 'resume after 31 days -> resumed:false, gap, full list',
    untried:
      'the 31-day wait: the case uses an unreadable token, which the server treats the same way',
    async run(fixture) {
      fixture.requireLive();
      const ann = await one(fixture.getUsers(1));
      const live = await ann.online({ resume: { syncToken: 'AAAA', cursors: [] } });
      const ready = live.frames.find((frame) => frame.ready !== undefined)?.ready;
      assert.equal(ready?.resumed, false);
      assert.equal(live.frames.find(({ gap }) => gap !== undefined)?.gap?.scope, 'all');
    },
  },
  {
    number: 29,
    title: '1,000 messages missed -> gap; SyncConversation fills it',
    async run(fixture) {
      fixture.requireLive();
      const [ann, bob] = await two(fixture.getUsers(2));
      const before = await bob.online();
      const { conversationId, epoch } = await ann.createGroup([bob]);
      await before.waitForRow(conversationId, 1);
      const hello = buildResume(before, conversationId, 1);
      before.abort();
      const writer = await ann.online();
      for (let sent = 0; sent < 1000; sent += 25)
        await Promise.all(range(1, 25).map((n) => writer.sendText(conversationId, `${sent + n}`)));
      const live = await bob.online(hello);
      const { gap } = await live.waitFor((frame) => frame.gap !== undefined, 'a gap');
      assert.deepEqual([gap?.conversationId, gap?.head], [conversationId, 1001]);
      const cursor = { epoch, sequence: 1 };
      const sync = await bob.call(syncConversation, { conversationId, cursor, limit: 200 });
      const found = new Set(sync.messages.map(({ sequence }) => sequence));
      for (let upTo = sync.hole?.before ?? 0; upTo > 2;) {
        const page = await bob.call(list, { conversationId, before: upTo, limit: 200 });
        for (const { sequence } of page.messages) found.add(sequence);
        upTo = page.messages[0]?.sequence ?? 0;
      }
      found.delete(1);
      assert.deepEqual(
        [...found].toSorted((a, b) => a - b),
        range(2, 1001),
      );
      assert.deepEqual(sync.cursor, { epoch, sequence: 1001 });
    },
  },
  {
    number: 32,
    title: 'session revoked -> 4502 within 2 s, then 401',
    async run(fixture) {
      const [ann] = await two(fixture.getUsers(2));
      const lost = await fixture.addDevice(ann);
      const live = fixture.transport.open === undefined ? undefined : await lost.online();
      await ann.call(revokeSession, { sessionId: lost.account.sessionId });
      const soon = sleep(SOON_MS);
      if (live !== undefined)
        assertClosedWith(await live.waitForClose(SOON_MS), 'SESSION_REVOKED', 4502);
      // Other nodes may learn of the revocation later than the node that held the connection.
      await soon;
      const { status, body } = await fixture.http({ line: 'GET /v1/users/me', token: lost.token });
      assert.deepEqual([status, body['reason']], [401, 'SESSION_REVOKED']);
      if (fixture.transport.call !== undefined)
        assert.equal(await lost.expectRejection(getUser, { userId: 'me' }), 'SESSION_REVOKED');
    },
  },
];

/** A device loses its connection while another user is sending messages, and then resumes on a different node or transport. */
async function checkResume(
  fixture: CaseFixture,
  as: (ann: TestClient) => TestClient,
): Promise<void> {
  const [ann, bob] = await two(fixture.getUsers(2));
  const { conversationId } = await ann.createGroup([bob]);
  const writer = await bob.online();
  const live = await ann.online();
  await writer.sendText(conversationId, 'text 2');
  await live.waitForRow(conversationId, 2);
  const writeMore = async (): Promise<void> => {
    for (const n of range(3, 30)) await writer.sendText(conversationId, `text ${n}`);
  };
  const seen = live.getRows(conversationId);
  const hello = buildResume(live, conversationId, seen.length + 1);
  live.abort();
  const later = as(ann);
  const [next] = await Promise.all([later.online(hello), writeMore()]);
  await next.waitForRow(conversationId, 30);
  const all = [...seen, ...next.getRows(conversationId)];
  assert.deepEqual(
    all,
    range(2, 30).map((sequence) => ({ sequence, body: `text ${sequence}` })),
  );
  const { rows } = await later.call(listRows, { conversationId, limit: 200 });
  assert.equal(rows.length, 30);
}
