// @gate
// @no-rerun
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Tokens } from '../../services/accounts/identity/contract.ts';
import type { Node } from '../system/accounts/identity-fixture.ts';
import { useFreshIdentity } from '../system/accounts/identity-setup.ts';
import { assertRejected } from '../system/accounts/rejection.ts';
import { describeWalkers } from './walker.ts';
import { createVerifier, KEY_ROTATION_WALKERS, TTL_MS } from './walkers/key-rotation.ts';

async function refresh({ identity }: Node, { refreshToken }: Tokens): Promise<Tokens> {
  return (await identity.refresh(refreshToken)).tokens;
}

describe('signing key rotation', () => {
  const fixture = useFreshIdentity();
  const createNode = (): Promise<Node> => fixture.bench.createNodeOnPool(fixture.stores);

  describeWalkers(KEY_ROTATION_WALKERS, () => fixture);

  it('keeps an access token for its lifetime, and an idle session through many rotations', async () => {
    const { node } = fixture;
    const { tokens } = await fixture.signUp('ann');
    for (let i = 0; i < 11; i++) await node.identity.rotateSigningKey();
    const verifier = await createVerifier(node);
    node.clock.advanceSync(TTL_MS - 1000);
    assert.equal((await verifier.verify(tokens.accessToken)).userId, tokens.userId);
    node.clock.advanceSync(TTL_MS);
    const renewed = await refresh(node, tokens);
    assert.equal((await verifier.verify(renewed.accessToken)).userId, tokens.userId);
    // The device repeats the request if the response is lost.
    assert.equal((await refresh(node, tokens)).refreshToken, renewed.refreshToken);
  });

  it('signs nobody out on a node that has not noticed the rotation', async () => {
    const [verifier, other] = [await createVerifier(await createNode()), await createNode()];
    await fixture.node.identity.rotateSigningKey();
    const { tokens } = await fixture.signUp('ann');
    verifier.setOutage(other.clock.nowMs());
    await assertRejected(verifier.verify(tokens.accessToken), 'BACKEND_UNAVAILABLE');
    verifier.setOutage(undefined);
    assert.equal((await verifier.verify(tokens.accessToken)).userId, tokens.userId);
    assert.equal((await refresh(other, tokens)).sessionId, tokens.sessionId);
  });

  it('leaves all nodes with the same keys after concurrent rotations', async () => {
    const nodes = [fixture.node, await createNode(), await createNode()];
    await Promise.all(nodes.map(({ identity }) => identity.rotateSigningKey()));
    let { tokens } = await fixture.signUp('ann');
    for (const node of nodes) {
      tokens = await refresh(node, tokens);
      const verifier = await createVerifier(await createNode());
      assert.equal((await verifier.verify(tokens.accessToken)).userId, tokens.userId);
    }
  });

  it('does not let a postdated token hold a connection open', async () => {
    const other = await createNode();
    fixture.node.clock.advanceSync(100 * TTL_MS);
    const { tokens } = await fixture.signUp('ann');
    const caller = await (await createVerifier(other)).verify(tokens.accessToken);
    assert.equal(caller.expiresAtMs, other.clock.nowMs() + TTL_MS);
  });

  // Concurrent refreshes share a different statement.
  for (const length of [1, 4])
    it(`rejects the old refresh key in ${length} sessions that have used the new one`, async () => {
      const { node } = fixture;
      const refreshAll = (all: readonly Tokens[]): Promise<Tokens[]> =>
        Promise.all(all.map((tokens) => refresh(node, tokens)));
      const first = await Promise.all(
        Array.from({ length }, async (_, i) => (await fixture.signUp(`user${i}`)).tokens),
      );
      // Rewinding the counters leaves the future tokens that a holder of the old key could compute.
      const second = await refreshAll(first);
      const third = await refreshAll(second);
      await fixture.bench.query(fixture.target, 'update sessions set refresh_count = 1');

      await node.identity.rotateSigningKey();
      await refreshAll(await refreshAll(first));
      await Promise.all(
        third.map((tokens) => assertRejected(refresh(node, tokens), 'TOKEN_INVALID')),
      );
      await Promise.all(
        second.map((tokens) => assertRejected(refresh(node, tokens), 'REFRESH_REUSED')),
      );
    });
});
