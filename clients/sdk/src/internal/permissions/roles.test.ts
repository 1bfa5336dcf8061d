import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { canManage, getRoleChoices, hasRight } from './roles.ts';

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

describe('channel rights', () => {
  const channel = { role: 'member', channel: true, settings: {}, membersCanPin: true } as const;

  it('let a server admin manage a channel that they joined, but not a private group', () => {
    const admin = { role: 'admin' } as const;
    assert.equal(canManage(channel, admin), true);
    assert.equal(canManage(channel, {}), false);
    assert.equal(canManage({ ...channel, channel: false }, admin), false);
    assert.equal(canManage({ channel: true, settings: {} }, admin), false);
  });

  it('exclude guests and members who cannot post', () => {
    assert.equal(hasRight(channel, {}, 'membersCanPin'), true);
    assert.equal(hasRight(channel, {}, 'membersCanSetTopic'), false);
    assert.equal(hasRight({ ...channel, role: 'guest' }, {}, 'membersCanPin'), false);
    assert.equal(
      hasRight({ ...channel, settings: { send: 'admins' } }, {}, 'membersCanPin'),
      false,
    );
  });
});
