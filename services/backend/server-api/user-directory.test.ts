import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import type { ApplicationScope } from '../../accounts/identity/app-users/app-user-rules.ts';
import type { AppUsers } from '../../accounts/identity/app-users/app-users.ts';
import { newUserId } from '../../accounts/identity/new-ids.ts';
import type { AccountRow } from '../../accounts/identity/ports.ts';
import type { ResolvedUser } from './contract.ts';
import { UserDirectory } from './user-directory.ts';

describe('user references during a database outage', () => {
  it("resolve only the application's own users and its current staff", async () => {
    const remembered = new Map<string, ResolvedUser | undefined>();
    const directory = new UserDirectory({} as AppUsers, {
      remember: (key, user) => void remembered.set(key, user),
      forgetUser: () => undefined,
      resolve: async (keys) =>
        keys.map((key) => remembered.get(key) ?? new ParleyError('BACKEND_UNAVAILABLE', '')),
    });
    const [ann, agent] = [newUserId(1, 1), newUserId(1)];
    const shop = { id: 1, isConfined: true, staff: [agent] };
    directory.remember('ann', shop, { userId: ann, external: { id: 'ann' } } as AccountRow);
    directory.remember(`parley:${agent}`, shop, { userId: agent } as AccountRow);
    const resolve = async (application: ApplicationScope): Promise<string[]> =>
      (await directory.resolveForSend(['ann', `parley:${agent}`], application)).map((user) =>
        user instanceof ParleyError ? user.reason : user.userId,
      );
    assert.deepEqual(await resolve(shop), [ann, agent]);
    assert.deepEqual(await resolve({ ...shop, staff: [] }), [ann, 'USER_UNKNOWN']);
    assert.deepEqual(await resolve({ ...shop, id: 2 }), [
      'BACKEND_UNAVAILABLE',
      'BACKEND_UNAVAILABLE',
    ]);
  });
});
