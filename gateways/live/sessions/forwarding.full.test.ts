// @gate
// @group gateways
import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { ParleyError } from '../../../core/errors.ts';
import { decodeId, encodeId } from '../../../core/ids.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { TransportFixture } from '../../testing/transport-fixture.ts';
import { startTransports, type AllTransports } from '../../testing/transports.ts';
import { liveConversationSuite } from '../../testing/live-contract.ts';
import { PollSocket } from '../../testing/poll-socket.ts';
import { createReader } from '../../testing/stream-socket.ts';
import { runGateway, type RunningGateway } from '../../testing/running-gateway.ts';
import type { TestUser } from '../../testing/fake-identity.ts';
import { startSecondGateway, type SecondGateway } from '../../testing/two-gateways.ts';
import { decodeServerFrame } from '../wire.ts';
import type { FrameBatch } from './frame-buffer.ts';
import type { SessionClaim } from './session-requests.ts';

describe('the live protocol over long polling, with all requests at another gateway', () => {
  // These tests use real sockets and timers, so they may be slow on a busy machine.
  const fixture = new TransportFixture(async (running) => {
    const transports = await startTransports(running);
    const second = await startSecondGateway(running, transports);
    const urls = [transports, second.transports].map(({ port }) => `http://127.0.0.1:${port}`);
    return {
      port: transports.port,
      dial: (inFormat) => new PollSocket(urls[0] ?? '', inFormat, urls[1]),
      stop: async () => {
        await second.stop();
        await transports.stop();
      },
    };
  }, 'proto');
  afterEach(() => fixture.close());
  liveConversationSuite(fixture);
});

describe('a session whose requests arrive at another gateway', () => {
  let running: RunningGateway;
  let transports: AllTransports;
  let second: SecondGateway;
  let ann: TestUser;
  beforeEach(async () => {
    running = runGateway();
    transports = await startTransports(running);
    second = await startSecondGateway(running, transports);
    ann = running.identity.person('ann');
  });
  afterEach(async () => {
    await second.stop();
    await running.gateway.stop();
    await transports.stop();
  });

  async function open(at: AllTransports, { token }: TestUser): Promise<SessionClaim> {
    const peer = { format: 'json', address: '', token } as const;
    const hello = { token: '', push: '', features: [] };
    const opened = await at.sessions.open({ id: 1, hello }, peer, createReader());
    const { ready } = decodeServerFrame('json', opened);
    return { connectionId: ready?.connectionId ?? '', format: 'json', token };
  }
  const poll = (
    claim: SessionClaim,
    o: { after?: number; waitMs?: number; signal?: AbortSignal } = {},
  ): Promise<FrameBatch> =>
    second.transports.sessions.poll(claim, {
      after: 0,
      waitMs: 25_000,
      signal: new AbortController().signal,
      ...o,
    });
  const getReason = async (refused: Promise<unknown>): Promise<string> =>
    refused.then(
      () => 'none',
      (error: unknown) => (error as ParleyError).reason,
    );
  /** Drains all frames produced by the store's initial responses. */
  async function settled(claim: SessionClaim): Promise<number> {
    for (let after = 0; ;) {
      const { frames, last } = await poll(claim, { after, waitMs: 100 });
      if (frames.length === 0) return after;
      after = last;
    }
  }

  it('is rejected immediately when its gateway is gone', async () => {
    const claim = await open(transports, ann);
    const connectionId = toRemoteId(claim.connectionId);
    assert.equal(await getReason(poll({ ...claim, connectionId })), 'CONNECTION_UNKNOWN');
  });

  it('limits the concurrent Links for many IDs that refer to nonexistent gateways', async () => {
    const claim = await open(transports, ann);
    const ids = Array.from({ length: 8300 }, (_, i) =>
      toRemoteId(claim.connectionId, 3 + (i >> 8), i & 255),
    );
    const reasons = await Promise.all(
      ids.map((connectionId) => getReason(poll({ ...claim, connectionId }))),
    );
    assert.deepEqual([...new Set(reasons)], ['CONNECTION_UNKNOWN']);
    assert.ok(second.links.length <= 8192, `${second.links.length}`);
  });

  it('survives a broken link between the gateways: polls return empty and are retried', async () => {
    const claim = await open(transports, ann);
    const after = await settled(claim);
    const waiting = poll(claim, { after });
    await waitFor(() => second.elsewhere.metrics()[0]?.value === 1);
    second.links[0]?.close();
    assert.deepEqual(await waiting, { frames: [], last: after });
    const [reply] = await second.transports.sessions.submit(
      claim,
      [{ id: 7, ping: {} }],
      createReader(),
    );
    assert.deepEqual(JSON.parse(reply?.toString() ?? ''), { id: 7, pong: {} });
  });

  it('rejects another device or an invalid token, as any gateway does', async () => {
    const claim = await open(transports, ann);
    const bob = running.identity.person('bob');
    assert.equal(await getReason(poll({ ...claim, token: bob.token })), 'CONNECTION_UNKNOWN');
    const before = second.links.length;
    assert.equal(await getReason(poll({ ...claim, token: 'none' })), 'TOKEN_INVALID');
    assert.equal(second.links.length, before);
    const media = await getReason(poll({ ...claim, format: 'proto' }));
    assert.equal(media, 'MEDIA_TYPE');
    assert.equal(await getReason(poll(claim, { after: -1 })), 'BAD_FIELD');
    assert.equal(await getReason(poll(claim, { after: 2 ** 60 })), 'BAD_FIELD');
  });

  it("ends the poll at the session's gateway too when the client disconnects", async () => {
    const claim = await open(transports, ann);
    const after = await settled(claim);
    const gone = new AbortController();
    const left = getReason(poll(claim, { after, signal: gone.signal }));
    const ended: string[] = [];
    const guest = second.links[0];
    assert.ok(guest);
    const send = guest.send.bind(guest);
    guest.send = (slab) => {
      ended.push('answered');
      send(slab);
    };
    gone.abort();
    assert.equal(await left, 'CANCELED');
    await waitFor(() => ended.length > 0);
  });

  it('returns empty polls when a gateway stops, so that clients move to another gateway', async () => {
    const claim = await open(transports, ann);
    const after = await settled(claim);
    const waiting = poll(claim, { after });
    await waitFor(() => second.elsewhere.metrics()[0]?.value === 1);
    second.elsewhere.stop();
    assert.deepEqual(await waiting, { frames: [], last: after });
    assert.deepEqual(await poll(claim, { after }), { frames: [], last: after });
    const here = { after, waitMs: 10, signal: new AbortController().signal };
    assert.deepEqual(await transports.sessions.poll(claim, here), { frames: [], last: after });
  });

  it('stops forwarding requests to a gateway that is falling behind', async () => {
    const claim = await open(transports, ann);
    await settled(claim);
    const link = second.nearEnds[0];
    assert.ok(link);
    link.isStalled = true;
    assert.equal(
      await getReason(second.transports.sessions.submit(claim, [], createReader())),
      'OVERLOADED',
    );
    link.isStalled = false;
  });
});

/** Returns the same ID, rewritten to point to a gateway that does not exist. */
function toRemoteId(connectionId: string, node = 3, gateway = 0): string {
  const raw = decodeId('con', connectionId);
  assert.ok(raw);
  raw[14] = node;
  raw[15] = gateway;
  return encodeId('con', raw);
}
