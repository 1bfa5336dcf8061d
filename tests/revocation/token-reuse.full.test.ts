// @gate
// @group identity
// @no-rerun
/** Tests copied refresh tokens and lost responses on several nodes that share only PostgreSQL. */
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { beforeEach, describe, it } from 'mocha';
import { DAY } from '../../core/units.ts';
import { toCaller, type IdentitySlice, type Node } from '../system/accounts/identity-fixture.ts';
import { CLIENT_ORIGIN, PASSWORD, useFreshIdentity } from '../system/accounts/identity-setup.ts';
import { assertRejected } from '../system/accounts/rejection.ts';

const MINUTE = 60_000;

describe('refresh token reuse', () => {
  const fixture = useFreshIdentity();
  let nodes: Node[];
  let [turn, elapsedMs] = [0, 0];

  const startNode = (settings?: Partial<IdentitySlice>): Promise<Node> =>
    fixture.bench.createNodeOnPool(fixture.stores, settings);
  const signUp = async (): Promise<string> => (await fixture.signUp('ann')).tokens.refreshToken;

  beforeEach(async () => {
    nodes = [await startNode(), await startNode(), await startNode()];
    [turn, elapsedMs] = [0, 0];
  });

  /** Each call reaches the next node. */
  async function refresh(token: string, afterMs: number): Promise<string> {
    const node = nodes[turn++ % nodes.length] ?? assert.fail();
    node.clock.wallOffsetMs = elapsedMs += afterMs;
    return (await node.identity.refresh(token)).tokens.refreshToken;
  }

  /** Presents each token twice, and returns the last token. */
  async function repeat(token: string, rounds: number, delayMs = 4 * MINUTE): Promise<string> {
    if (rounds === 0) return token;
    const next = await refresh(token, 5 * MINUTE);
    assert.equal(await refresh(token, delayMs), next);
    return repeat(next, rounds - 1, delayMs);
  }

  it('ends a copied session in the third round on alternating nodes', async () => {
    const copy = await repeat(await signUp(), 2);
    const owners = await refresh(copy, 5 * MINUTE);
    await assertRejected(refresh(copy, 4 * MINUTE), 'REFRESH_REUSED');
    await assertRejected(refresh(owners, MINUTE), 'SESSION_REVOKED');
    assert.deepEqual(
      nodes.flatMap(({ acts }) => acts.map(({ act }) => act)),
      ['session.copied'],
    );
  });

  it('is counted across restarts', async () => {
    let token = await signUp();
    for (let round = 0; round < 2; round++) {
      token = await repeat(token, 1);
      nodes = [await startNode()];
    }
    await assertRejected(repeat(token, 1), 'REFRESH_REUSED');
  });

  it('keeps a device that repeatedly loses the responses for two tokens in a row', async () => {
    let token = await signUp();
    for (let i = 0; i < 12; i++) {
      const losses = i % 3 < 2 ? 5 : 0;
      for (let lost = 0; lost < losses; lost++) await refresh(token, MINUTE);
      token = await refresh(token, 10 * MINUTE);
    }
  });

  it('counts concurrent retries on different nodes once', async () => {
    let token = await signUp();
    for (let round = 0; round < 2; round++) {
      const next = await refresh(token, MINUTE);
      const retries = await Promise.all([1, 2, 3, 4, 5, 6].map(() => refresh(token, MINUTE)));
      assert.deepEqual(new Set(retries), new Set([next]));
      token = next;
    }
    await assertRejected(repeat(token, 1), 'REFRESH_REUSED');
  });

  it('is not reset by a delayed request for an earlier token', async () => {
    const { tokens } = await fixture.signUp('ann');
    const token = await repeat(tokens.refreshToken, 2);
    assert.equal(await fixture.stores.sessions.countReuse(tokens.sessionId, 1), 0);
    await assertRejected(repeat(token, 1), 'REFRESH_REUSED');
  });

  it('ignores repeats within ten seconds, as from several tabs', async () => {
    const token = await repeat(await signUp(), 10, 10_000);
    await assertRejected(repeat(token, 3, 10_001), 'REFRESH_REUSED');
  });

  it('starts over after a password change', async () => {
    const { tokens } = await fixture.signUp('ann');
    await repeat(tokens.refreshToken, 2);
    const change = { oldPassword: PASSWORD, newPassword: 'another horse staple' };
    const renewed = await fixture.node.identity.changePassword(toCaller(tokens), change);
    await repeat(renewed.tokens.refreshToken, 2);
  });

  it('adds no write to an ordinary refresh', async () => {
    const token = await repeat(await signUp(), 1);
    const query = mock.method(fixture.stores.database, 'query').mock;
    await refresh(token, MINUTE).finally(() => query.restore());
    const writes = query.calls.map((call) => call.arguments[0]).filter(({ isRead }) => !isRead);
    assert.deepEqual(
      writes.map(({ name }) => name),
      ['sessions_rotate'],
    );
  });

  describe('with daily rotation', () => {
    const DAILY = { refreshRotationMs: DAY };

    beforeEach(async () => {
      nodes = [await startNode(DAILY), await startNode(DAILY), await startNode(DAILY)];
    });

    it('returns the same token without a write until the day has passed', async () => {
      const token = await signUp();
      const query = mock.method(fixture.stores.database, 'query').mock;
      assert.equal(await refresh(token, DAY - 1).finally(() => query.restore()), token);
      assert.ok(query.calls.every((call) => call.arguments[0].isRead));
      const next = await refresh(token, 1);
      assert.notEqual(next, token);
      assert.equal(await refresh(next, MINUTE), next);
    });

    it('ends a copied session within three rounds of the due rotation', async () => {
      const token = await signUp();
      elapsedMs += DAY;
      const copy = await repeat(token, 2);
      const owners = await refresh(copy, 5 * MINUTE);
      await assertRejected(refresh(copy, 4 * MINUTE), 'REFRESH_REUSED');
      await assertRejected(refresh(owners, MINUTE), 'SESSION_REVOKED');
    });

    it('rotates once more after a lost response, and then daily again', async () => {
      const token = await signUp();
      elapsedMs += DAY;
      const retried = await repeat(token, 1);
      const next = await refresh(retried, MINUTE);
      assert.notEqual(next, retried);
      assert.equal(await refresh(next, MINUTE), next);
    });

    it('rejects a token from before a password change', async () => {
      const { tokens } = await fixture.signUp('ann');
      const change = { oldPassword: PASSWORD, newPassword: 'another horse staple' };
      await fixture.node.identity.changePassword(toCaller(tokens), change);
      await assertRejected(refresh(tokens.refreshToken, MINUTE), 'REFRESH_REUSED');
    });

    it('rejects a revoked session, and a session at its limit', async () => {
      const [revoked, limited] = [(await fixture.signUp('ann')).tokens, await signUp()];
      await fixture.node.identity.revokeSession(toCaller(revoked), 'current');
      await assertRejected(refresh(revoked.refreshToken, MINUTE), 'SESSION_REVOKED');
      await fixture.bench.query(fixture.target, 'update sessions set expires_at = created_at');
      await assertRejected(refresh(limited, MINUTE), 'TOKEN_EXPIRED');
    });

    it('extends a session that dates from a shorter lifetime', async () => {
      const { identity } = await startNode({ refreshTtlMs: 60 * MINUTE });
      const { tokens } = await identity.signUp(
        { username: 'ann', password: PASSWORD },
        CLIENT_ORIGIN,
      );
      await refresh(await refresh(tokens.refreshToken, 50 * MINUTE), 50 * MINUTE);
    });

    it('retires an old signing key after two refreshes', async () => {
      const node = await fixture.bench.createNode(await fixture.bench.createDatabase(), DAILY);
      nodes = [node];
      const { tokens } = await node.identity.signUp(
        { username: 'ann', password: PASSWORD },
        CLIENT_ORIGIN,
      );
      await node.identity.rotateSigningKey();
      await refresh(await refresh(tokens.refreshToken, MINUTE), MINUTE);
      await assertRejected(refresh(tokens.refreshToken, 0), 'REFRESH_REUSED');
    });
  });
});
