import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { createMemberResolver, getMentionName } from './mention-resolver.ts';

describe('the name that a chosen mention inserts', () => {
  it('is the display name of an application’s user, unless that would mention someone else or nobody', () => {
    const users = [
      { userId: 'usr_1', username: 'user.1', displayName: 'Ana Ruiz' },
      { userId: 'usr_2', username: 'user.2', displayName: 'Kim' },
      { userId: 'usr_3', username: 'user.3', displayName: 'Kim' },
      { userId: 'usr_4', username: 'user.4', displayName: 'channel' },
      { userId: 'usr_5', username: 'bo', displayName: 'Bo Lind' },
    ];
    const find = createMemberResolver(users);
    assert.deepEqual(
      users.map((user) => getMentionName(user, find)),
      ['Ana Ruiz', 'user.2', 'user.3', 'user.4', 'bo'],
    );
  });
});
