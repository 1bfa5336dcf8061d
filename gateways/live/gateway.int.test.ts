import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { afterEach, describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { decodeId, encodeId } from '../../core/ids.ts';
import { QUERY } from '../../core/wire/query.ts';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { getCodec } from '../../proto/codec.ts';
import { ViewsAnswerSchema } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import { ClientFrameSchema } from '../../proto/gen/parley/client/v1/session_pb.ts';
import { encodeSyncToken } from '../../api/sync/sync-token.ts';
import { newConversationRaw } from '../testing/new-conversation.ts';
import { runGateway, type RunningGateway } from '../testing/running-gateway.ts';
import type { TestUser } from '../testing/fake-identity.ts';
import type { Socket, SocketEvents } from './socket.ts';
import { addLengthPrefix, type Batch, type Format } from './wire.ts';

const frames = getCodec(ClientFrameSchema);
/** A page of conversations, one of which is not valid protobuf. */
const UNREADABLE = getCodec(ViewsAnswerSchema).encode({
  conversations: [Uint8Array.of(255, 255)],
  answered: 1,
});

/** An in-memory socket whose capacity the test controls. */
class MemorySocket implements Socket {
  readonly format: Format;
  readonly address = 'test';
  readonly batches: Buffer[] = [];
  bufferedBytes = 0;
  code = 0;
  isStalled = false;
  events!: SocketEvents;

  constructor(format: Format) {
    this.format = format;
  }
  send(batch: Batch): void {
    const payload = batch.payload();
    this.batches.push(payload);
    if (this.isStalled) this.bufferedBytes += payload.length;
  }
  close(code: number): void {
    this.code = code;
  }
  sendFrame(frame: object): void {
    const data =
      this.format === 'json'
        ? Buffer.from(JSON.stringify(frame))
        : addLengthPrefix(frames.encode(frames.fromJson(frame)));
    this.events.message(data, this.format === 'json');
  }
}

let running: RunningGateway;

function nextTick(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

async function connect(user: TestUser, format: Format = 'json'): Promise<MemorySocket> {
  const socket = new MemorySocket(format);
  socket.events = running.gateway.accept(socket, undefined);
  socket.sendFrame({ id: 1, hello: { token: user.token } });
  await waitFor(() => socket.batches.length > 0);
  return socket;
}

/** Builds a call for a page of messages that exceeds the socket buffer limit in these tests. */
async function buildHistoryCall(user: TestUser): Promise<object> {
  const writer = await connect(user);
  const to = `direct:${running.identity.person('peer').userId}`;
  for (let i = 0; i < 3; i++) writer.sendFrame(createSendFrame(to, 'x'.repeat(8000), 5 + i));
  await waitFor(() => writer.batches.join('').includes('"id":7,"commit"'));
  writer.events.onClose();
  return { call: { method: 'Messages.List', request: { conversationId: to } } };
}

function createSendFrame(to: string, body: string, id = 5): object {
  return { id, send: { to, clientMessageId: randomUUID(), body: { message: { text: { body } } } } };
}

/** Returns whether the store pushes messages to this user. If it does not, it reports the message as queued. */
async function isRouted(user: TestUser): Promise<boolean> {
  const writer = await connect(running.identity.person('writer'));
  writer.sendFrame(createSendFrame(`direct:${user.userId}`, 'are you there?'));
  await waitFor(() => writer.code === 4003 || writer.batches.join('').includes('"commit"'));
  // The writer answers no pings, so a short ping timeout can close it on a busy machine.
  if (writer.code === 4003) return isRouted(user);
  writer.events.onClose();
  return !writer.batches.join('').includes('"queued":1');
}

describe('gateway', () => {
  afterEach(() => running.gateway.stop());

  it('asks the oldest idle clients to reconnect, each once, and stays ready', async () => {
    running = runGateway();
    const { gateway, identity } = running;
    const anonymous = new MemorySocket('json');
    gateway.accept(anonymous, undefined);
    const sockets = [anonymous];
    for (const name of ['ann', 'bob', 'cyd', 'dan']) {
      const socket = await connect(identity.person(name));
      await waitFor(() => socket.batches.join('').includes('caughtUp'));
      sockets.push(socket);
    }
    // Ann's call stays in flight.
    gateway.stores.query = () => undefined;
    sockets[1]?.sendFrame({ id: 2, call: { method: 'Sync.ListConversations', request: {} } });
    const countDrains = (): number[] =>
      sockets.map(({ batches }) => batches.join('').split('"drain"').length - 1);
    gateway.mover.move(2, 2);
    await waitFor(() => countDrains()[3]);
    assert.deepEqual(countDrains(), [0, 0, 1, 1, 0]);
    assert.deepEqual([anonymous.code, gateway.isReady], [0, true]);
    assert.equal(gateway.mover.metrics()[0]?.value, 2);
  });

  it('rejects an unreadable response and keeps the requesting connection open', async () => {
    running = runGateway();
    const ann = await connect(running.identity.person('ann'));
    ann.sendFrame(createSendFrame(`direct:${running.identity.person('bob').userId}`, 'hi'));
    await waitFor(() => ann.batches.join('').includes('"id":5,"commit"'));
    const { stores } = running.gateway;
    const query = stores.query.bind(stores);
    stores.query = (question, request, done) =>
      query(question, request, (outcome) => {
        const isViews = question.number === QUERY['Link.Views'];
        done(
          isViews && !(outcome instanceof ParleyError)
            ? { ...outcome, bytes: UNREADABLE }
            : outcome,
        );
      });
    ann.sendFrame({ id: 6, call: { method: 'Sync.ListConversations', request: {} } });
    await waitFor(() => ann.batches.join('').includes('"id":6'));
    assert.match(ann.batches.join(''), /"id":6,"error":\{[^}]*"reason":"INVARIANT"/);
    stores.query = query;
    ann.sendFrame({ id: 7, call: { method: 'Sync.ListConversations', request: {} } });
    await waitFor(() => ann.batches.join('').includes('"id":7,"result"'));
    assert.equal(ann.code, 0);
  });

  it('does not list an app in the background as a live device, so that it gets pushes', async () => {
    running = runGateway();
    const { token, userId } = running.identity.person('ann');
    const user = decodeId('usr', userId) ?? assert.fail();
    const countLive = (): number => running.gateway.getLiveDevices([user]).length;
    const phone = new MemorySocket('json');
    phone.events = running.gateway.accept(phone, undefined);
    phone.sendFrame({ id: 1, hello: { token, features: ['background'] } });
    await waitFor(() => phone.batches.length > 0);
    assert.equal(countLive(), 0);
    assert.match(phone.batches.join(''), /"takesBackground":true/);
    phone.sendFrame({ focus: {} });
    assert.equal(countLive(), 1);
    phone.sendFrame({ focus: { background: true } });
    phone.sendFrame({ ping: {} });
    assert.equal(countLive(), 0);
  });

  it('encodes a row once per format and passes the same bytes to every socket', async () => {
    running = runGateway();
    const users = Array.from({ length: 20 }, (_, i) => running.identity.person(`u${i}`));
    const group = await running.broker.addGroup(users.map(({ user }) => user));
    const sockets = await Promise.all(
      users.map((user, i) => connect(user, i % 2 === 0 ? 'json' : 'proto')),
    );
    const before = sockets.map((socket) => socket.batches.length);
    for (let i = 0; i < 5; i++)
      sockets[0]?.sendFrame(createSendFrame(encodeId('cnv', group), `m${i}`, 5 + i));
    await waitFor(() => sockets.every((socket, i) => socket.batches.length > (before[i] ?? 0)));
    await nextTick();
    const last = sockets.map((socket) => socket.batches.at(-1));
    for (const [i, bytes] of last.entries())
      if (i > 1) assert.equal(bytes, last[i % 2 === 0 ? 2 : 1]);
    const rows = JSON.parse(String(last[2])) as object[];
    assert.equal(rows.length, 5, 'five rows in one WebSocket message');
  });

  it('sends each page of a long resume before the next page is available', async () => {
    running = runGateway();
    const ann = running.identity.person('ann');
    await Promise.all(Array.from({ length: 70 }, () => running.broker.addGroup([ann.user])));
    const position = { accountSequence: 0, pairs: [] };
    const syncToken = encodeSyncToken(
      { epoch: running.gateway.surroundings.epoch(), timeMs: Date.now(), position },
      ann.user,
    );
    const socket = new MemorySocket('json');
    socket.events = running.gateway.accept(socket, undefined);
    socket.sendFrame({ id: 1, hello: { token: ann.token, resume: { syncToken } } });
    await waitFor(() => String(socket.batches.at(-1)).includes('caughtUp'));
    const pages = socket.batches.filter((batch) => batch.includes('"conversations"'));
    assert.deepEqual(
      pages.map((page) => page.toString().split('"conversationId"').length - 1),
      [50, 20],
    );
  });

  it('waits for a slow reader during a long resume instead of closing the connection', async () => {
    running = runGateway({ socketBufferSoftBytes: 4000, socketBufferHardBytes: 20_000 });
    const ann = running.identity.person('ann');
    await Promise.all(Array.from({ length: 170 }, () => running.broker.addGroup([ann.user])));
    const position = { accountSequence: 0, pairs: [] };
    const token = { epoch: running.gateway.surroundings.epoch(), timeMs: Date.now(), position };
    const resume = { syncToken: encodeSyncToken(token, ann.user) };
    const socket = new MemorySocket('json');
    socket.isStalled = true;
    socket.events = running.gateway.accept(socket, undefined);
    socket.sendFrame({ id: 1, hello: { token: ann.token, resume } });
    let rounds = 0;
    for (; rounds < 50 && !String(socket.batches.at(-1)).includes('caughtUp'); rounds++) {
      for (let turns = 0; turns < 20; turns++) await nextTick();
      assert.equal(socket.code, 0, 'closing with 4002 would make the client restart forever');
      socket.bufferedBytes = 0;
      socket.events.onDrain();
    }
    assert.ok(rounds > 3 && rounds < 50, String(rounds));
    const outcomes: unknown[] = [];
    const { runner } = running.gateway;
    const run = runner.run.bind(runner);
    runner.run = (routine, done, context) => {
      const told = (outcome: unknown): void => {
        outcomes.push(outcome);
        done(outcome);
      };
      run(routine, told, context);
    };
    const stalled = new MemorySocket('json');
    stalled.isStalled = true;
    stalled.events = running.gateway.accept(stalled, undefined);
    stalled.sendFrame({
      id: 1,
      hello: { token: running.identity.addDevice(ann.user).token, resume },
    });
    for (let turns = 0; turns < 40; turns++) await nextTick();
    assert.equal(running.gateway.runner.runningCount, 0, 'the routine takes a place from others');
    assert.equal(running.gateway.connectionCount, 2);
    stalled.events.onClose();
    const [outcome] = outcomes;
    assert.ok(outcome instanceof ParleyError, 'it reads on for nobody');
    assert.deepEqual([outcome.reason, runner.runningCount], ['CANCELED', 0]);
  });

  it('adds a route on a user’s first connection and removes it after the last (R056)', async () => {
    running = runGateway();
    const ann = running.identity.person('ann');
    const other = running.identity.addDevice(ann.user);
    const [a, b] = [await connect(ann), await connect(other)];
    assert.ok(await isRouted(ann));
    a.events.onClose();
    await nextTick();
    await nextTick();
    assert.ok(await isRouted(ann));
    b.events.onClose();
    assert.ok(!(await isRouted(ann)));
    assert.equal(running.gateway.connectionCount, 0);
  });

  it('detects a half-open socket by ping and releases its resources', async () => {
    running = runGateway({ pingIntervalMs: 50, pingTimeoutMs: 50 });
    const ann = running.identity.person('ann');
    const socket = await connect(ann);
    await waitFor(() => socket.code !== 0);
    assert.equal(socket.code, 4003);
    assert.equal(running.gateway.connectionCount, 0);
    assert.ok(!(await isRouted(ann)));
  });

  it('disconnects a slow reader at 4 MiB without blocking other clients (case 30)', async () => {
    running = runGateway();
    const users = ['ann', 'bob', 'cid'].map((name) => running.identity.person(name)) as [
      TestUser,
      TestUser,
      TestUser,
    ];
    const group = await running.broker.addGroup(users.map(({ user }) => user));
    const [a, slow, c] = (await Promise.all(users.map((user) => connect(user)))) as [
      MemorySocket,
      MemorySocket,
      MemorySocket,
    ];
    slow.isStalled = true;
    const text = 'x'.repeat(7500);
    for (let i = 0; i < 200; i++) {
      a.sendFrame(createSendFrame(encodeId('cnv', group), text, 10 + i));
      await nextTick();
    }
    await waitFor(() => c.batches.join('').split('"sequence":').length > 200);
    assert.ok(slow.bufferedBytes < 1024 * 1024 + 200_000, String(slow.bufferedBytes));
    slow.bufferedBytes = 0;
    slow.events.onDrain();
    await nextTick();
    await nextTick();
    assert.match(String(slow.batches.at(-1)), /"gap":\{"scope":"conversation"/);
    slow.bufferedBytes = 5 * 1024 * 1024;
    slow.events.onDrain();
    assert.equal(slow.code, 4002);
  });

  it('loses no rows for a user’s other devices when it disconnects a slow device', async () => {
    running = runGateway();
    const ann = running.identity.person('ann');
    const phone = await connect(ann);
    const others = [
      await connect(running.identity.addDevice(ann.user)),
      await connect(running.identity.addDevice(ann.user)),
    ];
    const bob = await connect(running.identity.person('bob'));
    phone.bufferedBytes = 5 * 1024 * 1024;
    // One row fills a batch, so the slow device is detected during that row's fan-out.
    const spans = Array.from({ length: 100 }, (_, i) => ({ type: 'bold', offset: i, length: 1 }));
    const body = { message: { text: { body: 'x'.repeat(8000), entities: spans } } };
    for (let i = 0; i < 30; i++)
      bob.sendFrame({
        id: 5 + i,
        send: { to: `direct:${ann.userId}`, clientMessageId: randomUUID(), body },
      });
    await waitFor(() => phone.code === 4002);
    await waitFor(() => bob.batches.join('').split('"commit"').length === 31);
    await nextTick();
    for (const other of others)
      assert.equal(other.batches.join('').split('{"rows":').length - 1, 30);
  });

  it('closes only the affected connection, with 4000, on an internal error in its request', async () => {
    running = runGateway();
    const { gateway, identity } = running;
    const [ann, bob] = [
      await connect(identity.person('ann')),
      await connect(identity.person('bob')),
    ];
    const run = gateway.runner.run.bind(gateway.runner);
    gateway.runner.run = () => {
      throw new TypeError('a fault');
    };
    ann.sendFrame({ id: 7, call: { method: 'Sync.ListConversations', request: {} } });
    gateway.runner.run = run;
    assert.equal(ann.code, 4000);
    assert.equal(gateway.connectionCount, 1);
    bob.sendFrame({ id: 9, ping: {} });
    await waitFor(() => bob.batches.join('').includes('pong'));
  });

  it('applies the HTTP rate limit to sign-ins over a connection (case 57)', async () => {
    running = runGateway({ requestRate: 10 });
    const socket = await connect(running.identity.person('ann'));
    const request = { username: 'ann', password: 'a guess at it' };
    for (let id = 10; id < 22; id++)
      socket.sendFrame({ id, call: { method: 'Auth.LogIn', request } });
    await waitFor(() => socket.batches.join('').includes('"id":21'));
    const told = socket.batches.join('');
    assert.equal(told.split('RATE_LIMITED').length - 1, 2);
    assert.match(told, /"retryAfterMs":[1-9]/);
    socket.sendFrame({ id: 30, call: { method: 'Sync.ListConversations', request: {} } });
    await waitFor(() => socket.batches.join('').includes('"id":30,"result"'));
  });

  it('limits a user to 32 in-flight calls across all connections and queues the rest without delaying other users', async () => {
    running = runGateway();
    const { runner } = running.gateway;
    const waits: { readonly who: string; readonly go: () => void }[] = [];
    const begun = (who: string): number => waits.filter((one) => one.who === who).length;
    const users = running.gateway.users;
    users.unknown = (requested, done) =>
      void waits.push({ who: String(requested[0]?.[0]), go: () => done([]) });
    let ended = 0;
    const run = (who: number): void => {
      function* routine(): Generator<never[], number, never> {
        yield [{ ask: 'unknown-users', users: [Uint8Array.of(who)] }] as never;
        return 1;
      }
      const context = { address: '', caller: `usr_${who}` };
      runner.run(routine() as never, () => ended++, context);
    };
    for (let i = 0; i < 100; i++) run(1);
    run(2);
    assert.deepEqual([begun('1'), begun('2'), runner.runningCount], [32, 1, 33]);
    for (let wait = waits.shift(); wait !== undefined; wait = waits.shift()) {
      wait.go();
      assert.ok(runner.runningCount <= 33);
    }
    assert.deepEqual([ended, runner.runningCount], [101, 0]);
  });

  it('does not let devices that stop reading block the user’s other devices', async () => {
    running = runGateway({ socketBufferSoftBytes: 4000 });
    const ann = running.identity.person('ann');
    const list = await buildHistoryCall(ann);
    // Each device queues as many pages as it is allowed to. The total exceeds the per-user limit on in-flight calls.
    for (let device = 0; device < 5; device++) {
      const stalled = await connect(running.identity.addDevice(ann.user));
      stalled.isStalled = true;
      for (let id = 10; id < 40; id++) stalled.sendFrame({ id, ...list });
    }
    await waitFor(() => running.gateway.runner.runningCount === 0);
    const other = await connect(running.identity.addDevice(ann.user));
    const told = other.batches.length;
    for (let id = 10; id < 50; id++) other.sendFrame({ id, ...list });
    await waitFor(() => running.gateway.runner.runningCount === 0);
    other.events.onDrain();
    await waitFor(() => other.batches.slice(told).join('').includes('"id":49,"result"'));
  });

  it('disconnects a device that stops reading with pages pending, even if it pings, but not a slow device', async () => {
    // Freeze the clock between steps, because otherwise real time would also count toward the deadline.
    let monotonicMs = performance.now();
    const clock = { nowMs: () => Date.now(), monotonicMs: () => monotonicMs };
    const soft = 32 * 1024;
    running = runGateway({ socketBufferSoftBytes: soft, pingTimeoutMs: 600_000 }, clock);
    const { gateway, identity } = running;
    const ann = identity.person('ann');
    const list = await buildHistoryCall(ann);
    const begun: unknown[] = [];
    const run = gateway.runner.run.bind(gateway.runner);
    gateway.runner.run = (routine, done, context) => {
      begun.push(routine);
      run(routine, done, context);
    };
    const [slow, stalled] = [await connect(ann), await connect(identity.addDevice(ann.user))];
    for (const socket of [slow, stalled]) {
      socket.isStalled = true;
      for (let id = 10; id < 40; id++) socket.sendFrame({ id, ...list });
    }
    await waitFor(() => begun.length > 16 && gateway.runner.runningCount === 0);
    // The gateway reports its delay on each tick of the timer wheel.
    let turns = 0;
    gateway.quality.recordLoopDelay = () => {
      turns++;
    };
    const passing = async (ms: number): Promise<void> => {
      monotonicMs += ms;
      turns = 0;
      await waitFor(() => turns >= 2);
      stalled.sendFrame({ ping: {} });
    };
    await passing(29_000);
    slow.bufferedBytes = soft / 2;
    slow.events.onDrain();
    await passing(100);
    assert.equal(stalled.code, 0);
    const begunBefore = begun.length;
    await passing(1000 + (1000 * stalled.bufferedBytes) / (32 * 1024));
    assert.deepEqual([stalled.code, slow.code, gateway.connectionCount], [4002, 0, 1]);
    await waitFor(() => gateway.runner.runningCount === 0);
    assert.equal(begun.length, begunBefore, 'pages are read for nobody');
    slow.isStalled = false;
    slow.bufferedBytes = 0;
    slow.events.onDrain();
    await waitFor(() => slow.batches.join('').includes('"id":39,"result"'));
  });

  it('closes only the sender’s connection for a message with a malicious id (case 21)', async () => {
    running = runGateway();
    const socket = new MemorySocket('json');
    socket.events = running.gateway.accept(socket, undefined);
    socket.events.message(Buffer.from('{"id":{"toString":1,"valueOf":1},"hello":{}}'), true);
    assert.equal(socket.code, 4500);
  });

  it('survives 100,000 random frames without growing in memory', async () => {
    running = runGateway({ frameRate: 1e9, frameBurst: 1e9 });
    const users = Array.from({ length: 8 }, (_, i) => running.identity.person(`u${i}`));
    let seed = deriveSeed(1);
    const random = (n: number): number => {
      seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0;
      return Math.floor((seed / 2 ** 32) * n);
    };
    const valid = [
      createSendFrame(`direct:${users[0]?.userId ?? ''}`, 'hi'),
      { id: 6, call: { method: 'Sync.ListConversations', request: { pageSize: 3 } } },
      {
        receipt: {
          delivered: [{ conversationId: encodeId('cnv', newConversationRaw()), sequence: 3 }],
        },
      },
      { focus: { conversations: [encodeId('cnv', newConversationRaw())] } },
      { typing: { conversationId: encodeId('cnv', newConversationRaw()) } },
      { id: 8, ping: {} },
    ];
    const originals = valid.map((frame) => ({
      json: Buffer.from(JSON.stringify(frame)),
      proto: addLengthPrefix(
        frames.encode(
          frames.fromJson({
            ...frame,
            ...('call' in frame ? { call: { method: 'Messages.List' } } : {}),
          }),
        ),
      ),
    }));
    for (let i = 0, sockets: MemorySocket[] = []; i < 100_000; i++) {
      const format: Format = random(2) === 0 ? 'json' : 'proto';
      if (i % 2500 === 0) {
        for (const socket of sockets) socket.events.onClose();
        sockets = await Promise.all(
          users.map((user, p) => connect(user, p % 2 === 0 ? 'json' : 'proto')),
        );
      }
      const socket = sockets[random(8)];
      if (socket === undefined) continue;
      const original = (originals[random(originals.length)] ?? {
        json: Buffer.alloc(0),
        proto: Buffer.alloc(0),
      })[format];
      const data = Buffer.from(original);
      for (let flips = random(4); flips > 0; flips--) data[random(data.length)] = random(256);
      socket.events.message(
        random(8) === 0 ? data.subarray(0, random(data.length)) : data,
        socket.format === 'json',
      );
      if (i % 500 === 0) await nextTick();
      if (i % 2500 === 2499) for (const one of sockets) one.events.onClose();
    }
    await nextTick();
    await waitFor(() => running.gateway.runner.runningCount === 0);
    assert.equal(running.gateway.connectionCount, 0);
    const calm = await connect(running.identity.person('calm'));
    calm.sendFrame({ id: 9, ping: {} });
    await waitFor(() => calm.batches.join('').includes('pong'));
    const getMetric = (wanted: string): number | undefined =>
      running.gateway.metrics().find(({ name }) => name === wanted)?.value;
    assert.equal(getMetric('parley_gateway_connections'), 1);
    await waitFor(() => getMetric('parley_gateway_pending_requests') === 0);
  });
});
