// @covers services/team/user-groups
/** Tests the limits of user groups against PostgreSQL, also under concurrent requests. */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { hashUsername } from '../../../services/accounts/identity/users/name-columns.ts';
import { buildAccountRow } from '../../../services/accounts/identity/users/accounts.ts';
import { UserGroupTable } from '../../../services/team/user-groups/user-group-table.ts';
import { IdentityFixture, type Node } from './identity-fixture.ts';

const EMPTY = { name: '', ssoGroup: '', userIds: [], replace: false };

describe('the limits of user groups', () => {
  const fixture = new IdentityFixture();
  let node: Node;
  let table: UserGroupTable;

  before(() => fixture.start());
  after(() => fixture.stop());
  beforeEach(async () => {
    await fixture.closeNodes();
    node = await fixture.createNode(await fixture.createDatabase());
    const { database, cipher } = node.stores;
    table = new UserGroupTable({ database, cipher, clock: node.clock });
  });

  async function createUser(username: string): Promise<string> {
    const row = buildAccountRow({ username, displayName: '', passwordHash: '' }, Date.now());
    assert.equal(await node.stores.accounts.insertAccount(row, undefined), 'made');
    return row.userId;
  }

  const countSuccesses = async (...attempts: Promise<unknown>[]): Promise<number> =>
    (await Promise.allSettled(attempts)).filter(({ status }) => status === 'fulfilled').length;

  it('reject a handle that a rename in flight takes', async () => {
    const { database, cipher } = node.stores;
    await createUser('ana');
    await database.session(async (session) => {
      await session.run('begin');
      await session.run('update users set username_key = $1', [hashUsername(cipher, 'ops')]);
      let isSettled = false;
      const successes = countSuccesses(table.create({ ...EMPTY, handle: 'ops' })).finally(() => {
        isSettled = true;
      });
      const isWaiting = async (): Promise<boolean> =>
        (await session.run('select from pg_locks where not granted')).length > 0;
      await waitFor(async () => isSettled || isWaiting(), 'the handle check');
      await session.run('commit');
      assert.equal(await successes, 0);
    });
  });

  it('allow 500 members, also through SSO', async () => {
    const userIds: string[] = [];
    for (let i = 0; i < 500; i++) userIds.push(await createUser(`user${i}`));
    const extra = await createUser('extra');
    const userGroupId = await table.create({ ...EMPTY, handle: 'ops', ssoGroup: 'ops', userIds });
    const change = { userGroupId, addUserIds: [extra], removeUserIds: [], removeOthers: false };
    await assert.rejects(table.update({ ...change, name: 'New' }), { reason: 'QUOTA_EXCEEDED' });
    assert.deepEqual(await table.syncSsoGroups(extra, ['ops']), [
      { userGroupId, isAdded: true, isFull: true },
    ]);
    const [group] = await table.list();
    assert.deepEqual([group?.name, group?.userIds.length], ['', 500]);
    await table.update({ ...change, removeUserIds: userIds.slice(0, 1) });
  });

  it('allow 500 groups, which can still be replaced', async () => {
    for (let i = 0; i < 499; i++) await table.create({ ...EMPTY, handle: `group${i}` });
    const last = ['one', 'two'].map((handle) => table.create({ ...EMPTY, handle }));
    assert.equal(await countSuccesses(...last), 1);
    const userIds = [await createUser('ana')];
    const id = await table.create({ ...EMPTY, handle: 'group0', userIds, replace: true });
    const [first] = await table.list();
    assert.deepEqual([first?.userGroupId, first?.userIds], [id, userIds]);
  });
});
