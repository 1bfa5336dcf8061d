// @gate
// @group identity
// @no-rerun
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { readChangeHorizon } from '../../../platform/database/change-horizon.ts';
import { toCaller } from './identity-fixture.ts';
import { useFreshIdentity } from './identity-setup.ts';

describe('account changes since a transaction horizon', () => {
  const fixture = useFreshIdentity();

  async function countChanges(horizon?: number): Promise<number[]> {
    const { identity } = fixture.node;
    const { contacts, profiles } = await identity.listEventsSince(0, horizon);
    return [(await identity.listRevokedSince(0, horizon)).length, contacts.length, profiles.length];
  }

  /** An unrelated transaction, such as an automatic ANALYZE, can hold the horizon back. */
  async function waitForNoChanges(): Promise<number> {
    let horizon = 0;
    await waitFor(async () => {
      horizon = await readChangeHorizon(fixture.stores.database);
      return (await countChanges(horizon)).every((count) => count === 0);
    }, 'the horizon to pass all changes');
    return horizon;
  }

  it('include later revocations, contacts and profiles, but not earlier ones', async () => {
    const { identity } = fixture.node;
    const ann = toCaller((await fixture.signUp('ann')).tokens);
    const { user: bob } = await fixture.signUp('bob');
    const horizon = await waitForNoChanges();
    await identity.setContact(ann, bob.userId, 'friend');
    await identity.updateMe(ann, { displayName: 'Ann' });
    await identity.revokeSession(ann, 'current');
    assert.deepEqual(await countChanges(horizon), [1, 1, 1]);
    assert.deepEqual(await countChanges(horizon + 2 ** 32), [1, 1, 1], 'after a wraparound');
    await waitForNoChanges();
    assert.deepEqual(await countChanges(), [1, 1, 2]);
  });

  it('report a disabled account once, and keep the time by which a restore dates its profile', async () => {
    const { userId, updateTimeMs } = (await fixture.signUp('ann')).user;
    await fixture.stores.administration.setDisabled(userId, updateTimeMs + 60_000);
    for (const sinceMs of [0, updateTimeMs + 1])
      assert.deepEqual((await fixture.node.identity.listEventsSince(sinceMs)).profiles, [
        { userId, updateTimeMs: updateTimeMs + 60_000 },
      ]);
    await fixture.stores.administration.setDisabled(userId, undefined);
    const statement = { name: 'test_profile_time', text: 'select updated_at from users' };
    const [row] = await fixture.stores.database.query(statement, []);
    assert.equal(Number(row?.['updated_at']), updateTimeMs);
  });

  it('report an account that was enabled again', async () => {
    const { userId } = (await fixture.signUp('ann')).user;
    const backdate = {
      name: 'test_backdate',
      text: 'update users set updated_at = to_timestamp(1)',
    };
    await fixture.stores.database.query(backdate, []);
    const listChanged = async () =>
      (await fixture.node.identity.listEventsSince(3_000)).profiles.map((each) => each.userId);
    await fixture.stores.administration.setDisabled(userId, 2_000);
    assert.deepEqual(await listChanged(), []);
    await fixture.stores.administration.setDisabled(userId, undefined);
    assert.deepEqual(await listChanged(), [userId]);
  });

  it('include a revocation that commits after a later transaction', async () => {
    const { identity } = fixture.node;
    await fixture.signUp('ann');
    const horizon = await fixture.stores.database.session(async (slow) => {
      await slow.run('begin');
      await slow.run('update sessions set revoked_at = created_at');
      await fixture.signUp('bob');
      const duringWrite = await readChangeHorizon(fixture.stores.database);
      assert.deepEqual(await identity.listRevokedSince(0), []);
      await slow.run('commit');
      return duringWrite;
    });
    assert.equal((await identity.listRevokedSince(0, horizon)).length, 1);
  });
});
