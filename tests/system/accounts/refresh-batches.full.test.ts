// @gate
// @group identity
// @no-rerun
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { describe, it } from 'mocha';
import { toUuid } from '../../../platform/database/rows.ts';
import type { Tokens } from '../../../services/accounts/identity/contract.ts';
import { toCaller } from './identity-fixture.ts';
import { useFreshIdentity } from './identity-setup.ts';

describe('concurrent token refreshes', () => {
  const fixture = useFreshIdentity();
  const signUp = async (name: string): Promise<Tokens> => (await fixture.signUp(name)).tokens;

  async function refresh({ refreshToken, sessionId, userId }: Tokens): Promise<Tokens> {
    const { tokens, user } = await fixture.node.identity.refresh(refreshToken);
    assert.deepEqual([tokens.sessionId, user.userId], [sessionId, userId]);
    assert.notEqual(tokens.refreshToken, refreshToken);
    return tokens;
  }

  it('take at most 150 statements for 1,000 refreshes by 25 clients', async () => {
    const clients: Tokens[] = [];
    while (clients.length < 25) clients.push(await signUp(`user${clients.length}`));
    const query = mock.method(fixture.stores.database, 'query').mock;
    await Promise.all(
      clients.map(async (tokens, client) => {
        for (let held = tokens, i = 0; i < 40; i++) {
          // Real requests arrive in separate event loop iterations.
          for (let turn = 0; turn <= client; turn++) await new Promise(setImmediate);
          held = await refresh(held);
        }
      }),
    ).finally(() => query.restore());
    process.stdout.write(`NOTE 1,000 refreshes took ${query.callCount()} statements\n`);
    assert.ok(query.callCount() >= 40 && query.callCount() <= 150);
  });

  it('treat repeated, reused and revoked tokens in one batch as they would separately', async () => {
    const [ann, bob, eve] = [await signUp('ann'), await signUp('bob'), await signUp('eve')];
    const latest = await refresh(await refresh(bob));
    await fixture.node.identity.revokeSession(toCaller(eve), 'current');
    const [first, second] = await Promise.all([
      refresh(ann),
      refresh(ann),
      assert.rejects(refresh(bob), { reason: 'REFRESH_REUSED' }),
      assert.rejects(refresh(eve), { reason: 'SESSION_REVOKED' }),
    ]);
    assert.equal(first.refreshToken, second.refreshToken);
    await assert.rejects(refresh(latest), { reason: 'SESSION_REVOKED' });
  });

  it('do not wait for another session that is locked', async () => {
    const [ann, bob] = [await signUp('ann'), await signUp('bob')];
    await fixture.stores.database.session(async (slow) => {
      await slow.run('begin');
      await slow.run('select 1 from sessions where session_id = $1 for update', [
        toUuid('ses', ann.sessionId),
      ]);
      await Promise.all([refresh(ann), refresh(bob).then(() => slow.run('commit'))]);
    });
  });
});
