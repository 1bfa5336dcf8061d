import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { FakeHost } from '../../test/fake-host.ts';
import type { ClientFrame, ServerFrame } from '../protocol/contract.ts';
import type { ResilientStore } from '../storage/resilient-store.ts';
import { Connection } from './connection.ts';
import type { TransportEvents, TransportName } from './transport.ts';

const ignore = (): void => undefined;

/** Connects to a server that responds only to the hello, unless the test responds for it. */
async function connect(name: TransportName = 'websocket') {
  const host = new FakeHost();
  const sent: ClientFrame[] = [];
  let events: TransportEvents | undefined;
  let lostMs: number | undefined;
  const push = (frame: ServerFrame): void => events?.frames([frame]);
  const send = ([frame = {}]: readonly ClientFrame[]): void => {
    sent.push(frame);
    const ready = { connectionId: 'con_1', featureLevel: 12 };
    if (frame.hello) host.after(0, () => push({ id: frame.id ?? 0, ready }));
  };
  const open = (_: string, given: TransportEvents) => {
    events = given;
    host.after(0, () => given.opened());
    return { send, close: ignore };
  };
  const connection = new Connection(
    {
      url: 'http://fake',
      host,
      transports: [{ name, open }],
      store: {} as ResilientStore,
      credential: async () => ({ token: 't', userId: 'usr_a' }),
    },
    {
      ...{ ready: ignore, onPush: ignore, signedOut: ignore, replaced: ignore },
      resume: () => undefined,
      lost: () => (lostMs ??= host.monotonicMs()),
    },
  );
  connection.start();
  await host.advance(0);
  return {
    ...{ host, connection, push },
    countPings: () => sent.filter(({ ping }) => ping).length,
    /** Returns the request's ID. */
    request: (request = ''): number => {
      connection.request([{ call: { method: 'Test', request } }], ignore);
      return sent.at(-1)?.id ?? 0;
    },
    /** Returns the virtual seconds until the client gives up, and lets it reconnect. */
    runUntilLost: async (): Promise<number> => {
      const startMs = host.monotonicMs();
      for (let i = 0; i < 30 && lostMs === undefined; i++) await host.advance(5_000);
      const seconds = Math.round(((lostMs ?? Infinity) - startMs) / 1000);
      await host.advance(5_000);
      lostMs = undefined;
      return seconds;
    },
  };
}

describe('a silent server', () => {
  for (const [name, seconds] of [
    ['websocket', 4],
    ['long-poll', 16],
    ['connect', 16],
  ] as const)
    it(`is pinged after an unanswered request, and left after ${seconds} s over ${name} (S16)`, async () => {
      const { host, request, countPings, runUntilLost } = await connect(name);
      request();
      await host.advance(999);
      assert.equal(countPings(), 0);
      await host.advance(1);
      assert.equal(countPings(), 1);
      request();
      assert.equal(1 + (await runUntilLost()), seconds);
    });

  it('is left after 35 s if every request was answered, or 3 s after focus (S16, web case 14)', async () => {
    const { host, request, push, runUntilLost } = await connect();
    push({ id: request(), result: {} });
    assert.equal(await runUntilLost(), 35);
    host.emitSignal('wake');
    assert.equal(await runUntilLost(), 3);
  });

  it('is not assumed while a slow server answers pings', async () => {
    const { host, request, push, runUntilLost } = await connect();
    request();
    for (let i = 0; i < 10; i++) {
      await host.advance(3_999);
      push({ pong: {} });
    }
    assert.equal(await runUntilLost(), 4);
  });

  it('gets time for a large message in either direction, and pings in the meantime', async () => {
    const { request, push, countPings, runUntilLost } = await connect();
    request();
    push({ progress: { bytes: 316_000 } });
    assert.equal(await runUntilLost(), 34);
    assert.equal(countPings(), 7);
    request('語'.repeat(72_000));
    assert.equal(await runUntilLost(), 24);
  });

  it('gets more time on a network with a long round trip', async () => {
    const { host, request, push, runUntilLost } = await connect();
    const ids = [request(), request(), request()];
    await host.advance(500);
    for (const id of ids) push({ id, result: {} });
    request();
    assert.equal(await runUntilLost(), 9);
  });

  it('gets more time only while a file is in transit', async () => {
    const { host, connection, request, runUntilLost } = await connect();
    void connection.trackTransfer(new Promise<void>((done) => host.after(10_000, done)));
    for (const seconds of [16, 4]) {
      request();
      assert.equal(await runUntilLost(), seconds);
    }
  });

  it('gets more time if reconnecting does not help', async () => {
    const { request, runUntilLost } = await connect();
    for (const seconds of [4, 4, 16]) {
      request();
      assert.equal(await runUntilLost(), seconds);
    }
  });

  it('is not assumed if the device was too busy to read the pong', async () => {
    const { host, request, push, runUntilLost } = await connect();
    request();
    await host.advance(1_000);
    const readClock = host.monotonicMs.bind(host);
    host.monotonicMs = () => readClock() + 10_000;
    await host.advance(3_000);
    push({ pong: {} });
    assert.equal(await runUntilLost(), 4);
  });
});
