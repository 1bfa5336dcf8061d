import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { HttpFixture, type Reply } from '../testing/http-fixture.ts';
import type { TestUser } from '../testing/fake-identity.ts';

interface PollResponse {
  readonly frames: readonly Readonly<Record<string, unknown>>[];
  readonly last: number;
}

describe('long-polling', () => {
  const fixture = new HttpFixture();
  afterEach(() => fixture.end());

  /** Opens a session using only the request's token, and returns the session ID. */
  async function open({ token }: TestUser): Promise<string> {
    const { status, json } = await fixture.request('POST /v1/session:open', { token });
    assert.equal(status, 200, JSON.stringify(json));
    return (json['ready'] as { connectionId: string }).connectionId;
  }
  const poll = (user: TestUser, request: object): Promise<Reply> =>
    fixture.request('POST /v1/session:poll', { token: user.token, body: request });
  const submit = (user: TestUser, connectionId: string, frames: unknown): Promise<Reply> =>
    fixture.request('POST /v1/session:submit', {
      token: user.token,
      body: { connectionId, frames },
    });
  const toPollResponse = ({ json }: Reply): PollResponse => json as unknown as PollResponse;

  it('resends a lost response until the next poll acknowledges it (case 27)', async () => {
    const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    const connectionId = await open(bob);
    await fixture.sendDirect(ann, bob, 'hi');
    // The row reaches the reader one event loop iteration after the sender receives the response.
    await waitFor(async () =>
      (await poll(bob, { connectionId, waitMs: 1000 })).text.includes('"hi"'),
    );
    const first = toPollResponse(await poll(bob, { connectionId, waitMs: 1000 }));
    assert.ok(first.last > 0);
    assert.equal(first.last, first.frames.length);
    const again = toPollResponse(await poll(bob, { connectionId, waitMs: 1000 }));
    assert.deepEqual(again.frames.slice(0, first.last), first.frames);
    const { last } = again;
    const next = poll(bob, { connectionId, after: last, waitMs: 5000 });
    await fixture.sendDirect(ann, bob, 'there');
    const { frames } = toPollResponse(await next);
    assert.match(JSON.stringify(frames), /"there"/);
    assert.doesNotMatch(JSON.stringify(frames), /"hi"/);
    const refused = await poll(bob, { connectionId, after: last - 1 });
    assert.deepEqual([refused.status, refused.json['reason']], [400, 'BAD_FIELD']);
    assert.equal((await poll(bob, { connectionId, after: 999 })).json['reason'], 'BAD_FIELD');
  });

  it('ends an older poll when a newer one arrives', async () => {
    const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    // After this, the gateway is connected to its store and does not send any unrelated frames.
    await fixture.sendDirect(ann, bob, 'before');
    const connectionId = await open(bob);
    const { last: after } = toPollResponse(await poll(bob, { connectionId, waitMs: 100 }));
    const older = poll(bob, { connectionId, after, waitMs: 25_000 });
    await new Promise((resolve) => setTimeout(resolve, 20));
    const newer = poll(bob, { connectionId, after, waitMs: 25_000 });
    assert.deepEqual(toPollResponse(await older), { frames: [], last: after });
    await fixture.sendDirect(ann, bob, 'hi');
    assert.match((await newer).text, /"hi"/);
  });

  it('accepts many frames in one request and responds to each', async () => {
    const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    const connectionId = await open(ann);
    const body = { message: { text: { body: 'x' } } };
    const to = `direct:${bob.userId}`;
    const sends = Array.from({ length: 20 }, (_, i) => ({ id: i + 1, send: { to, body } }));
    const bad = { id: 77, send: { to, body, colour: 'red' } };
    const { frames } = toPollResponse(
      await submit(ann, connectionId, [...sends, bad, { typing: {} }]),
    );
    const commits = frames.filter((frame) => frame['commit'] !== undefined);
    assert.deepEqual(
      commits.map((frame) => frame['id']),
      sends.map(({ id }) => id),
    );
    const rejection = frames.find((frame) => frame['id'] === 77)?.['error'];
    assert.equal((rejection as { reason: string }).reason, 'UNKNOWN_FIELD');
    assert.equal(frames.length, 21);
    assert.equal((await submit(ann, connectionId, 'x')).json['reason'], 'BAD_FIELD');
  });

  it('closes a signed-out session with 4502 and rejects its token with 401 (case 32)', async () => {
    const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    // After this, the gateway is connected to its store and does not send any unrelated frames.
    await fixture.sendDirect(ann, bob, 'before');
    const { broker, identity } = fixture.running;
    const connectionId = await open(ann);
    const { last: after } = toPollResponse(await poll(ann, { connectionId, waitMs: 100 }));
    const waiting = poll(ann, { connectionId, after, waitMs: 25_000 });
    await broker.revoke(ann.user, ann.session);
    const { frames } = toPollResponse(await waiting);
    assert.deepEqual(frames.at(-1), { close: { code: 4502, reason: 'SESSION_REVOKED' } });
    identity.refused.set(ann.token, new ParleyError('SESSION_REVOKED', 'signed out'));
    for (const refused of [
      await poll(ann, { connectionId, after }),
      await submit(ann, connectionId, []),
      await fixture.request('POST /v1/session:open', { token: ann.token }),
    ])
      assert.deepEqual([refused.status, refused.json['reason']], [401, 'SESSION_REVOKED']);
  });

  it("does not let another device distinguish someone else's session from a nonexistent one", async () => {
    const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    const connectionId = await open(ann);
    const laptop = fixture.running.identity.addDevice(ann.user);
    for (const stranger of [bob, laptop]) {
      const real = await poll(stranger, { connectionId });
      const none = await poll(stranger, { connectionId: connectionId.replace(/.$/, '0') });
      assert.deepEqual([real.status, real.json['reason']], [404, 'CONNECTION_UNKNOWN']);
      assert.equal(real.json['message'], none.json['message']);
      assert.equal((await submit(stranger, connectionId, [])).status, 404);
    }
    assert.equal((await fixture.request('POST /v1/session:open')).json['reason'], 'TOKEN_INVALID');
    assert.equal((await fixture.request('GET /v1/session:poll')).status, 405);
  });

  it('leaves no session behind if the client disconnects before it opens', async () => {
    const [ann] = (await fixture.createUsers(1)) as [TestUser];
    const { gateway } = fixture.running;
    const first = await open(ann);
    const gone = new AbortController();
    const opening = fixture.request('POST /v1/session:open', {
      token: ann.token,
      signal: gone.signal,
    });
    gone.abort();
    await opening;
    assert.equal(gateway.connectionCount, 1);
    // The first session still works. If the aborted request had opened a new session, it would have replaced this one.
    assert.equal((await submit(ann, first, [{ id: 1, ping: {} }])).status, 200);
  });

  it('expires a session some time after the last request, but not while the client polls', async () => {
    await fixture.open({ pingIntervalMs: 60_000, pingTimeoutMs: 90_000 });
    const { identity, gateway } = fixture.running;
    const [ann, bob] = [identity.person('ann'), identity.person('bob')];
    const silent = await open(ann);
    const connectionId = await open(bob);
    let after = 0;
    // The ping and the timeout each take one tick of the timer wheel, even if the ticks are late.
    await waitFor(
      async () => {
        fixture.aheadMs += 30_000;
        ({ last: after } = toPollResponse(await poll(bob, { connectionId, after, waitMs: 100 })));
        return fixture.aheadMs >= 360_000 && gateway.connectionCount <= 1;
      },
      'the silent connection to end',
      { intervalMs: 0 },
    );
    assert.equal(gateway.connectionCount, 1);
    const { frames, last } = toPollResponse(await poll(ann, { connectionId: silent }));
    assert.deepEqual(frames.at(-1), { close: { code: 4003, reason: 'PING_TIMEOUT' } });
    const gone = await poll(ann, { connectionId: silent, after: last });
    assert.equal(gone.json['reason'], 'CONNECTION_UNKNOWN');
  });

  it('keeps a session alive when its requests use a newer token', async () => {
    await fixture.open({ pingIntervalMs: 600_000 });
    const { identity, gateway } = fixture.running;
    const short = identity.person('ann', 60_000);
    const connectionId = await open(short);
    // This token is newer and is never renewed, so by the time its connection closes, the first token has expired too.
    await open(identity.person('bob', 60_000));
    const fresh = { ...identity.issueToken(short), user: short.user };
    const { last: after } = toPollResponse(await poll(fresh, { connectionId, waitMs: 10 }));
    fixture.aheadMs += 61_000;
    await waitFor(() => gateway.connectionCount < 2, 'the other connection to end');
    assert.equal((await poll(fresh, { connectionId, after })).status, 200);
    const { frames } = toPollResponse(await submit(fresh, connectionId, [{ id: 1, ping: {} }]));
    assert.deepEqual(frames, [{ id: 1, pong: {} }]);
  });
});
