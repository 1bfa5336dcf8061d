import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import type { Caller, User } from '../identity/contract.ts';
import { IdentityGateway } from '../../../server/accounts/identity-port.ts';
import type { IdentityService } from '../identity/identity.ts';

const NAMES = ['ann', 'bob', 'cid'];

/** A fake accounts service that records the queries it receives. Each user's ID is the same as their name. */
class Fixture {
  nowMs = 1;
  readonly requests: string[] = [];
  readonly names = new Map(NAMES.map((name) => [name, name]));
  /** Runs after the accounts are read and before the response is returned. */
  beforeAnswer: () => Promise<unknown> = () => Promise.resolve();
  readonly #identity = {
    getUsers: async (caller: Caller, ids: readonly string[]): Promise<readonly User[]> => {
      if (ids.length > 200) throw new ParleyError('BAD_FIELD', 'at most 200 ids at once');
      this.requests.push(ids.join());
      const users = ids.filter((id) => this.names.has(id)).map((id) => this.#user(id, caller));
      await this.beforeAnswer();
      return users;
    },
    filterVisibleUsers: async (_: string, ids: readonly string[]): Promise<readonly string[]> =>
      ids,
    updateMe: async (caller: Caller, { displayName }: { displayName: string }): Promise<User> => {
      this.names.set(caller.userId, displayName);
      return this.#user(caller.userId, caller);
    },
  };
  readonly gateway: IdentityGateway = new IdentityGateway(
    this.#identity as unknown as IdentityService,
    { nowMs: () => this.nowMs, monotonicMs: () => this.nowMs },
  );

  #user(id: string, caller: Caller): User {
    const isOwn = id === caller.userId;
    const privacy = isOwn ? { privacy: { reads: 'none' } } : {};
    return { userId: id, username: id, displayName: this.names.get(id), ...privacy } as User;
  }

  async call(
    as: string,
    method: 'Users.Search' | 'Users.UpdateMe',
    request: object,
  ): Promise<object> {
    const caller = { userId: as } as never;
    return this.gateway.call(method, request, { caller, address: '' });
  }

  async seenBy(as: string, ids = NAMES): Promise<string> {
    const answer = await this.call(as, 'Users.Search', { ids, query: '' });
    const { users } = answer as { users: readonly User[] };
    return users.map((user) => `${user.displayName}${user.privacy ? '!' : ''}`).join();
  }

  rename(as: string, displayName: string): Promise<object> {
    const request = { user: { displayName }, updateMask: ['displayName'], ifMatch: '' };
    return this.call(as, 'Users.UpdateMe', request);
  }
}

describe('users displayed by many clients', () => {
  let fixture: Fixture;
  beforeEach(() => {
    fixture = new Fixture();
  });

  it('are read from the accounts database once for all clients, except for a user’s own private view', async () => {
    for (let i = 0; i < 3; i++) {
      assert.equal(await fixture.seenBy('ann'), 'ann!,bob,cid');
      assert.equal(await fixture.seenBy('bob'), 'ann,bob!,cid');
    }
    assert.deepEqual(fixture.requests, ['ann,bob,cid', 'ann,bob']);
    fixture.nowMs += 30_000;
    await fixture.seenBy('ann');
    assert.equal(fixture.requests.length, 3);
  });

  it('show a new name immediately, even to a caller that asked during the change', async () => {
    await fixture.seenBy('ann');
    await fixture.rename('bob', 'Bobby');
    assert.equal(await fixture.seenBy('ann'), 'ann!,Bobby,cid');
    fixture.nowMs += 30_000;
    fixture.beforeAnswer = () => fixture.rename('bob', 'Rob');
    await fixture.seenBy('ann');
    fixture.beforeAnswer = () => Promise.resolve();
    assert.equal(await fixture.seenBy('ann'), 'ann!,Rob,cid');
  });

  it('are looked up again if they do not exist, and are still rejected if there are too many', async () => {
    assert.equal(await fixture.seenBy('ann', ['dan']), '');
    fixture.names.set('dan', 'Dan');
    assert.equal(await fixture.seenBy('ann', ['dan']), 'Dan');
    const many = Array.from({ length: 201 }, () => 'dan');
    await assert.rejects(fixture.seenBy('ann', many), { reason: 'BAD_FIELD' });
  });
});
