// @covers services/accounts/identity platform/database/migrations/0036
/** Titles, time zones, and statuses with an emoji and an expiry. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { IdentityGateway } from '../../../server/accounts/identity-port.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import type { Caller, User, UserPatch } from '../../../services/accounts/identity/contract.ts';
import { importUsers } from '../../../services/accounts/identity/users/imported-users.ts';
import { toCaller } from './identity-fixture.ts';
import { useFreshIdentity } from './identity-setup.ts';
import { assertRejected } from './rejection.ts';

const DETAILS = { title: 'Navigator', timeZone: 'Asia/Tokyo' };
const LIFE_MS = 5_000;

function pickStatus({ statusEmoji, statusText, statusExpireTimeMs }: Partial<User>): unknown[] {
  return [statusEmoji, statusText, statusExpireTimeMs].filter(Boolean);
}

describe('profile details on PostgreSQL', () => {
  const fixture = useFreshIdentity();
  const query = (text: string) => fixture.bench.query(fixture.target, text);
  const update = (caller: Caller, patch: UserPatch): Promise<User> =>
    fixture.node.identity.updateMe(caller, patch, undefined);

  async function setUp(): Promise<{ ann: Caller; bob: Caller; expiryMs: number }> {
    const ann = toCaller((await fixture.signUp('ann')).tokens);
    const bob = toCaller((await fixture.signUp('bob')).tokens);
    const expiryMs = fixture.node.clock.nowMs() + LIFE_MS;
    const status = { statusText: 'Lunch', statusEmoji: '🍜', statusExpireTimeMs: expiryMs };
    await update(ann, { ...DETAILS, ...status });
    return { ann, bob, expiryMs };
  }

  it('are shown to others and encrypted at rest', async () => {
    const { ann, bob, expiryMs } = await setUp();
    const seen = await fixture.node.identity.getUser(bob, ann.userId);
    assert.deepEqual([seen.title, seen.timeZone], ['Navigator', 'Asia/Tokyo']);
    assert.deepEqual(pickStatus(seen), ['🍜', 'Lunch', expiryMs]);
    const rows = await query(
      "select u::text, encode(details_sealed, 'escape') as bytes from users u",
    );
    assert.doesNotMatch(JSON.stringify(rows), /Navigator|Tokyo|🍜/);
  });

  it('lose an expired status on every path, including the gateway’s cache and the ETag', async () => {
    const { ann, bob } = await setUp();
    const { identity, clock } = fixture.node;
    const gateway = new IdentityGateway(identity, clock);
    const readCached = async (): Promise<User | undefined> => {
      const request = { ids: [ann.userId], query: '', pageSize: 0 };
      const context = { caller: bob as never, address: '' };
      return ((await gateway.call('Users.Search', request, context)) as { users: User[] }).users[0];
    };
    const before = await readCached();
    assert.equal(before?.statusText, 'Lunch');
    await clock.advance(LIFE_MS);
    const own = await identity.getUser(ann, 'me');
    for (const user of [
      own,
      await readCached(),
      ...(await identity.searchUsers(bob, { query: 'ann' })),
    ])
      assert.deepEqual([user?.title, pickStatus(user ?? {})], ['Navigator', []]);
    assert.equal((await identity.getStatus(bob, ann.userId)).statusText, '');
    assert.notEqual(own.etag, before.etag);
    const again = await identity.updateMe(ann, { statusText: 'Lunch' }, own.etag);
    assert.deepEqual(pickStatus(again), ['Lunch']);
  });

  it('survive updates by clients that do not know them, except that a new text replaces the status', async () => {
    const { ann, expiryMs } = await setUp();
    await fixture.node.identity.setStatus(ann, { status: 'busy' });
    const kept = await update(ann, { displayName: 'Ann', statusText: 'Lunch', privacy: null });
    assert.deepEqual(pickStatus(kept), ['🍜', 'Lunch', expiryMs]);
    const replaced = await update(ann, { statusText: 'Back' });
    assert.deepEqual(pickStatus(replaced), ['Back']);
    assert.deepEqual([replaced.title, replaced.timeZone], ['Navigator', 'Asia/Tokyo']);
  });

  it('survive a status change that an earlier version stored, without its predecessor’s emoji and expiry', async () => {
    const { ann, bob } = await setUp();
    await query('create table saved as select user_id, details_sealed from users');
    await update(ann, { statusText: 'Back' });
    await query(`update users u set details_sealed = s.details_sealed from saved s
      where s.user_id = u.user_id; drop table saved`);
    const seen = await fixture.node.identity.getUser(bob, ann.userId);
    assert.deepEqual([seen.title, pickStatus(seen)], ['Navigator', ['Back']]);
  });

  it('hide the time zone on request, from blocked users and wherever presence is hidden', async () => {
    const { ann, bob } = await setUp();
    const { identity } = fixture.node;
    const readZone = async () => (await identity.getUser(bob, ann.userId)).timeZone;
    const own = await update(ann, { timeZoneHidden: true });
    assert.deepEqual([own.timeZone, own.timeZoneHidden], ['Asia/Tokyo', true]);
    assert.doesNotMatch(JSON.stringify(await identity.getUser(bob, ann.userId)), /timeZone/);
    await update(ann, { timeZoneHidden: false, privacy: { lastSeen: 'contacts' } });
    assert.equal(await readZone(), undefined);
    await identity.setContact(ann, bob.userId, 'friend');
    assert.equal(await readZone(), 'Asia/Tokyo');
    await update(ann, { privacy: { lastSeen: 'all' } });
    await identity.setContact(ann, bob.userId, 'blocked');
    assert.equal(await readZone(), undefined);
  });

  it('are validated', async () => {
    const { ann } = await setUp();
    for (const statusEmoji of [':shipit:', '👩🏽‍🚀', '🇯🇵', '1️⃣'])
      assert.equal((await update(ann, { statusEmoji })).statusEmoji, statusEmoji);
    assert.equal((await update(ann, { statusEmoji: '\u2764' })).statusEmoji, '\u2764\ufe0f');
    assert.equal((await update(ann, { title: 'Head\nchef' })).title, 'Head chef');
    await assertRejected(update(ann, { title: 'x'.repeat(101) }), 'BAD_TEXT');
    for (const patch of [
      ...['<b>', 'ok', '🍜🍜', ':A b:'].map((statusEmoji) => ({ statusEmoji })),
      ...[-1, fixture.node.clock.nowMs(), 2 ** 53].map((ms) => ({ statusExpireTimeMs: ms })),
      { timeZone: 'Mars/Base' },
    ])
      await assertRejected(update(ann, patch), 'BAD_FIELD');
  });

  it('are imported, without an unknown time zone', async () => {
    const { bob } = await setUp();
    const { stores, clock, identity } = fixture.node;
    const { accounts, administration, claims } = stores;
    const people = [DETAILS, { title: 'x'.repeat(200), timeZone: 'Pacific Time' }].map(
      (details, i) => {
        const names = { key: `k${i}`, username: `new${i}`, displayName: '' };
        return { ...names, bot: false, gone: false, ...details };
      },
    );
    await importUsers(
      { accounts, administration, claims, clock },
      { source: 'slack', people, existing: 'new' },
    );
    const [first, second] = await identity.searchUsers(bob, { query: 'new' });
    assert.deepEqual([first?.title, first?.timeZone], ['Navigator', 'Asia/Tokyo']);
    assert.deepEqual([second?.title?.length, second?.timeZone], [100, undefined]);
  });

  it('are hidden when an erasure starts', async () => {
    const { ann, bob } = await setUp();
    const where = `where user_id = '${toUuid('usr', ann.userId)}'`;
    await query(`update users set kind = 'deleted' ${where}`);
    const seen = await fixture.node.identity.getUser(bob, ann.userId);
    assert.deepEqual([seen.title, seen.timeZone, pickStatus(seen)], [undefined, undefined, []]);
  });
});
