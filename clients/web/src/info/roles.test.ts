import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getRoleChoices } from './roles.ts';

describe('role permissions', () => {
  it('let owners assign any role and remove users', () => {
    assert.deepEqual(getRoleChoices('owner', 'admin'), {
      roles: ['owner', 'member'],
      canRemove: true,
    });
  });

  it('let admins remove members and guests but not assign roles', () => {
    assert.deepEqual(getRoleChoices('admin', 'member'), { roles: [], canRemove: true });
    assert.equal(getRoleChoices('admin', 'owner'), undefined);
    assert.equal(getRoleChoices('admin', 'admin'), undefined);
  });

  it('give members, guests and former members no actions', () => {
    assert.equal(getRoleChoices('member', 'member'), undefined);
    assert.equal(getRoleChoices('guest', 'guest'), undefined);
    assert.equal(getRoleChoices(undefined, 'member'), undefined);
  });
});
