import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'mocha';
import type { Timers } from '../../../core/clock.ts';
import { REAL_TIMERS } from '../../../platform/system/real-time.ts';
import type { ConnectionLimits } from '../../../api/validation/limits.ts';
import { runGateway, type RunningGateway } from '../../testing/running-gateway.ts';
import { createReader } from '../../testing/stream-socket.ts';
import type { TestUser } from '../../testing/fake-identity.ts';
import { decodeServerFrame } from '../wire.ts';
import type { ResponseReader, SessionClaim } from './session-requests.ts';
import { Sessions, type SessionPeer } from './sessions.ts';

const HELLO = { id: 1, hello: { token: '', push: '', features: [] } };
/** Matches the time that a WebSocket peer is given to respond to a close frame. */
const CLOSE_MS = 2000;

describe('unread data for clients without a WebSocket', () => {
  let running: RunningGateway;
  let sessions: Sessions;
  let ann: TestUser;
  /** The `CLOSE_MS` timers, which the test fires manually. */
  const closing: (() => void)[] = [];
  afterEach(() => running.gateway.stop());

  function start(limits: Partial<ConnectionLimits> = {}): void {
    running = runGateway(limits);
    closing.length = 0;
    const timers: Timers = {
      ...REAL_TIMERS,
      after: (ms, fire) => {
        if (ms !== CLOSE_MS) return REAL_TIMERS.after(ms, fire);
        closing.push(fire);
        return { cancel: () => undefined };
      },
    };
    sessions = new Sessions({ gateway: running.gateway, verifier: running.identity, timers });
    ann = running.identity.person('ann');
  }
  const peer = (): SessionPeer => ({ format: 'json', address: '', token: ann.token });

  it('closes the stream of an ended session when its client stops reading', async () => {
    start();
    let cuts = 0;
    const reader: ResponseReader = {
      ...createReader(),
      abort: () => {
        cuts++;
      },
    };
    const frames = (await sessions.stream(HELLO, peer(), reader))[Symbol.asyncIterator]();
    await frames.next();
    running.gateway.revoke(ann.user, ann.session);
    assert.equal(cuts, 0, 'the last frame says why');
    for (const over of closing) over();
    assert.equal(cuts, 1);
  });

  it("counts pending replies like a WebSocket's unread bytes", async () => {
    start({ socketBufferSoftBytes: 20_000 });
    const claim = await open();
    const bob = running.identity.person('bob');
    const body = { message: { text: { body: 'x'.repeat(5000) } } };
    const sends = Array.from({ length: 6 }, (_, i) => ({
      id: i + 1,
      send: { to: `direct:${bob.userId}`, body },
    }));
    await sessions.submit(claim, sends, createReader());
    const list = { method: 'Messages.List', request: { conversationId: `direct:${bob.userId}` } };
    const unread: (() => void)[] = [];
    const page = (id: number): Promise<readonly Buffer[]> =>
      sessions.submit(claim, [{ id, call: list }], { onFinished: (done) => unread.push(done) });
    const [first] = await page(11);
    assert.ok((first?.length ?? 0) > 30_000);
    let isAnswered = false;
    const second = page(12).then(() => (isAnswered = true));
    // Other requests are still served in the meantime.
    const [pong] = await sessions.submit(claim, [{ id: 13, ping: {} }], createReader());
    assert.ok(pong);
    for (let turns = 0; turns < 50; turns++) await new Promise(setImmediate);
    assert.equal(isAnswered, false);
    unread[0]?.();
    await second;
  });

  async function open(): Promise<SessionClaim> {
    const { ready } = decodeServerFrame('json', await sessions.open(HELLO, peer(), createReader()));
    return { connectionId: ready?.connectionId ?? '', format: 'json', token: ann.token };
  }
});
