// @gate
// @group identity
/** Tests who is notified about waiting work, and how often. */
import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { DAY, MINUTE } from '../../../core/units.ts';
import type { StorageSpace } from '../../../services/media/storage-space.ts';
import { AdminNotices } from '../../../services/team/admin-notices/admin-notices.ts';
import { useFreshIdentity } from '../accounts/identity-setup.ts';

describe('notices to admins', () => {
  const fixture = useFreshIdentity();
  const names = new Map<string, string>();
  const keys: string[] = [];
  let spaces: StorageSpace[];
  let failing: string;

  const sql = (text: string): Promise<unknown> =>
    fixture.stores.database.query({ name: '', text }, []);
  /** Just old enough for a notice. */
  const now = (): string => `to_timestamp(${fixture.node.clock.nowMs() / 1000 - 10})`;
  const addSignup = (): Promise<unknown> =>
    sql(`insert into signup_requests values (gen_random_uuid(), uuid_send(gen_random_uuid()), null, '', false,
      ${now()}, ${now()} + interval '30 days')`);

  /** Each turn has its own instance, as after a restart or on another node. */
  async function runAfter(ms: number): Promise<string[]> {
    const { clock, stores } = fixture.node;
    const sent: string[] = [];
    const notices = new AdminNotices({
      clock,
      database: stores.database,
      measureStorage: async () => spaces,
      send: async ({ userId, topic, count, key }) => {
        if (names.get(userId) === 'ann') keys.push(key);
        if (names.get(userId) === failing) throw new Error('unavailable');
        sent.push(`${names.get(userId)}: ${count} ${topic}`);
      },
    });
    clock.skip(ms);
    await notices.sendBacklogs().catch((error: Error) => sent.push(error.message));
    await notices.sendStorage();
    return sent.sort();
  }

  beforeEach(async () => {
    [spaces, failing, keys.length] = [[], '', 0];
    for (const name of ['ann', 'ben']) {
      names.set((await fixture.signUp(name)).tokens.userId, name);
      if (name === 'ann') await sql("update users set role = 'admin'");
    }
  });

  it('cover a batch, then new items hourly, and unchanged items weekly', async () => {
    assert.deepEqual(await runAfter(0), []);
    await Promise.all([addSignup(), addSignup()]);
    assert.deepEqual(await runAfter(1000), ['ann: 2 signups']);
    await addSignup();
    assert.deepEqual(await runAfter(60 * MINUTE - 1), []);
    assert.deepEqual(await runAfter(1), ['ann: 3 signups']);
    assert.deepEqual(await runAfter(7 * DAY - 1), []);
    assert.deepEqual(await runAfter(1), ['ann: 3 signups']);
    assert.equal(new Set(keys).size, 3);
    await sql('update signup_requests set is_rejected = true');
    assert.deepEqual(await runAfter(7 * DAY), []);
  });

  it('cover open reports, and skip a disabled admin', async () => {
    await sql("update users set role = 'admin', suspended_at = now() where role <> 'admin'");
    await sql(
      `insert into reports values (gen_random_uuid(), gen_random_uuid(), '', '', ${now()})`,
    );
    assert.deepEqual(await runAfter(0), ['ann: 1 reports']);
    await sql('update reports set closed_at = now()');
    assert.deepEqual(await runAfter(7 * DAY), []);
  });

  it('cover an SSO lock once it has lasted three days, and new locks daily', async () => {
    const lock = (subject: string): Promise<unknown> =>
      sql(`insert into provider_accounts (subject_hash, user_id, is_locked, locked_at)
        select '${subject}', user_id, true, ${now()} + interval '10 s' from users
        where role = '' and user_id not in (select user_id from provider_accounts)`);
    await lock('ben');
    await fixture.signUp('cyd');
    assert.deepEqual(await runAfter(MINUTE), []);
    await lock('cyd');
    assert.deepEqual(await runAfter(3 * DAY - MINUTE - 1), []);
    assert.deepEqual(await runAfter(1), ['ann: 1 locks']);
    assert.deepEqual(await runAfter(DAY - 1), []);
    assert.deepEqual(await runAfter(1), ['ann: 2 locks']);
    assert.deepEqual(await runAfter(30 * DAY), []);
    await sql('delete from admin_notices');
    await sql(`update users set suspended_at = now() where role = ''`);
    assert.deepEqual(await runAfter(0), []);
  });

  it('repeat daily once storage rejects uploads', async () => {
    const space = { limit: 'server', name: '', bytesMax: 1000 } as const;
    spaces = [{ ...space, leftBytes: 100 }];
    assert.deepEqual(await runAfter(0), []);
    spaces = [{ ...space, leftBytes: 99 }];
    assert.deepEqual(await runAfter(0), ['ann: 1 server']);
    assert.deepEqual(await runAfter(DAY - 1), []);
    assert.deepEqual(await runAfter(1), ['ann: 1 server']);
  });

  it('pass an admin whose send fails, and retry that send with the same key', async () => {
    await sql("update users set role = 'admin'");
    await addSignup();
    failing = 'ann';
    assert.deepEqual(await runAfter(0), ['ben: 1 signups', 'unavailable']);
    failing = '';
    assert.deepEqual(await runAfter(1000), ['ann: 1 signups']);
    assert.deepEqual(keys, [keys[0], keys[0]]);
  });
});
