import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { describe, it } from 'mocha';
import { BUILT_IN, getApplicationOfId } from '../../../../core/rules/application.ts';
import { newId, type DeviceId, type UserId } from '../../../../core/ids.ts';
import type { PgAccounts } from './pg-accounts.ts';
import type { Devices } from '../sessions/devices.ts';
import { Guests } from './guests.ts';
import type { AccountRow, RevokeMatch } from '../ports.ts';
import type { Sessions } from '../sessions/sessions.ts';

const ORIGIN = { address: '' };

/** In-memory accounts. An access token is just its scope string. */
class Fixture {
  readonly rows: Map<UserId, AccountRow> = new Map();
  readonly revoked: RevokeMatch[] = [];
  opened = 0;
  beforeOpen: () => void = () => undefined;
  readonly guests: Guests = new Guests({
    policy: { admitGuest: () => undefined },
    store: {
      insertAccount: async (row: AccountRow) => {
        if (this.rows.has(row.userId)) return 'taken';
        this.rows.set(row.userId, row);
        return 'made';
      },
      findAccounts: async (ids: readonly UserId[]) =>
        ids.flatMap((userId) => this.rows.get(userId) ?? []),
    } as unknown as PgAccounts,
    sessions: {
      open: async (userId: UserId) => {
        this.beforeOpen();
        return { userId, sessionId: `session ${++this.opened}`, accessToken: 'chat' };
      },
      count: async () => ({ total: this.opened, revoked: this.revoked.length }),
      toGuestTokens: (tokens: object) => ({ ...tokens, accessToken: 'guest' }),
      revoke: async (match: RevokeMatch) => void this.revoked.push(match),
    } as unknown as Sessions,
    devices: { signIn: async () => newId('dev', 1) as DeviceId } as unknown as Devices,
    clock: { nowMs: () => 1_800_000_000_000, monotonicMs: () => 0 },
  });

  changeAll(change: Partial<AccountRow>): void {
    for (const [userId, row] of this.rows) this.rows.set(userId, { ...row, ...change });
  }
}

describe('guests', () => {
  it('the same request yields the same guest, whose id does not reveal the request', async () => {
    const { guests, rows } = new Fixture();
    const requestId = randomUUID();
    const { user, tokens } = await guests.create({ displayName: 'Gus', requestId }, ORIGIN);
    const again = await guests.create({ displayName: 'Another', requestId }, ORIGIN);
    assert.deepEqual([user.displayName, user.kind, tokens.accessToken], ['Gus', 'guest', 'guest']);
    assert.deepEqual([again.user.userId, again.user.displayName], [user.userId, 'Gus']);
    assert.notEqual(user.userId, (await guests.create({ displayName: 'Gus' }, ORIGIN)).user.userId);
    assert.equal(rows.size, 2);
    await assert.rejects(guests.create({ displayName: 'Gus', requestId: '1' }, ORIGIN), {
      reason: 'BAD_ID',
    });
  });

  it('belong to the workspace even if the request ID hashes to the marker of an application', async () => {
    const requestId = '00000000-0000-4000-8000-000005d26d7d';
    const { user } = await new Fixture().guests.create({ displayName: 'Gus', requestId }, ORIGIN);
    assert.equal(getApplicationOfId(user.userId), BUILT_IN);
  });

  it('only guest sessions end with a group', async () => {
    const { guests, rows, revoked } = new Fixture();
    const { user } = await guests.create({ displayName: 'Gus' }, ORIGIN);
    const [guest] = rows.values();
    const person = newId('usr', 1) as UserId;
    if (guest !== undefined) rows.set(person, { ...guest, userId: person, kind: 'person' });
    await guests.end([person, user.userId as UserId]);
    assert.deepEqual(revoked, [{ userId: user.userId }]);
  });

  for (const [state, change] of [
    ['disabled', { isSuspended: true }],
    ['erased', { kind: 'deleted' }],
  ] as const)
    it(`a guest who was ${state} cannot sign in by repeating the request`, async () => {
      const fixture = new Fixture();
      const request = { displayName: 'Gus', requestId: randomUUID() };
      await fixture.guests.create(request, ORIGIN);
      fixture.changeAll(change);
      await assert.rejects(fixture.guests.create(request, ORIGIN), { reason: 'ACCOUNT_SUSPENDED' });
      assert.equal(fixture.opened, 1);
    });

  it('a request id does not undo a sign-out, even after the sessions were pruned', async () => {
    const fixture = new Fixture();
    const request = { displayName: 'Gus', requestId: randomUUID() };
    const { user } = await fixture.guests.create(request, ORIGIN);
    await fixture.guests.end([user.userId as UserId]);
    await assert.rejects(fixture.guests.create(request, ORIGIN), { reason: 'SESSION_REVOKED' });
    fixture.revoked.length = 0;
    fixture.opened = 0;
    fixture.changeAll({ createTimeMs: 0 });
    await assert.rejects(fixture.guests.create(request, ORIGIN), { reason: 'SESSION_REVOKED' });
  });

  it('a guest who is disabled during the request keeps no session', async () => {
    const fixture = new Fixture();
    fixture.beforeOpen = () => fixture.changeAll({ isSuspended: true });
    const created = fixture.guests.create({ displayName: 'Gus' }, ORIGIN);
    await assert.rejects(created, { reason: 'ACCOUNT_SUSPENDED' });
    const [userId] = fixture.rows.keys();
    assert.deepEqual(fixture.revoked, [{ userId, sessionId: 'session 1' }]);
  });
});
