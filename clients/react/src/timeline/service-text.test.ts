import assert from 'node:assert/strict';
import type { ServiceRow } from '@parley/sdk';
import { before, describe, it } from 'mocha';
import { getNamedUsers } from '@parley/sdk/internal';
import { formatServiceRow } from './service-text.ts';
import { ENGLISH } from '../../../i18n/testing.ts';
import { setLanguage } from '../i18n/strings.ts';

const getName = (id: string): string => id.toUpperCase();
const row = (more: Partial<ServiceRow>): ServiceRow => ({
  is: 'service',
  key: 'k',
  sequence: 1,
  timeMs: 1,
  ...more,
});

describe('service rows', () => {
  before(() => setLanguage('en', undefined, ENGLISH));

  it('show who created a group and its name', () => {
    const made = row({ created: { name: 'Crew', by: 'a', users: ['a', 'b'] } });
    assert.equal(formatServiceRow(made, getName), 'A created the group “Crew”');
    assert.match(
      formatServiceRow(made, () => 'you'),
      /^You created/,
    );
  });

  it('call a channel a channel', () => {
    const text = (more: Partial<ServiceRow>): string => formatServiceRow(row(more), getName, true);
    assert.equal(
      text({ created: { name: 'sales', by: 'a', users: ['a'] } }),
      'A created the channel “sales”',
    );
    assert.equal(
      text({ update: { fields: ['name'], name: 'deals' } }),
      'The channel was renamed to “deals”',
    );
    for (const field of ['description', 'pictureMediaId', 'closed', 'settings'])
      assert.match(text({ update: { fields: [field] } }), /channel/i);
  });

  it('describe additions, removals, departures and role changes', () => {
    const text = (member: ServiceRow['member']): string =>
      formatServiceRow(row(member === undefined ? {} : { member }), getName);
    assert.equal(text({ change: 'added', userIds: ['b', 'c'], by: 'a' }), 'A added B and C');
    assert.equal(text({ userIds: ['b'], by: 'a' }), 'A added B');
    assert.equal(text({ change: 'removed', userIds: ['b'], by: 'a' }), 'A removed B');
    assert.equal(text({ change: 'left', userIds: ['b'] }), 'B left');
    assert.equal(text({ change: 'joined', userIds: ['b'] }), 'B joined');
    assert.equal(text({ change: 'role', userIds: ['b'], role: 'admin' }), 'B is now an admin');
    assert.equal(text({ change: 'role', userIds: ['b'], role: 'member' }), 'B is now a member');
  });

  it('address the current user in the second person', () => {
    const you = (): string => 'you';
    const role = row({ member: { change: 'role', userIds: ['a'], role: 'admin' } });
    assert.equal(formatServiceRow(role, you), 'You are now an admin');
    const removed = row({ member: { change: 'removed', userIds: ['a'] } });
    assert.equal(formatServiceRow(removed, you), 'You were removed');
  });

  it('name the members that a commit added, alongside its other notices', () => {
    const text = (secured: NonNullable<ServiceRow['secured']>): string =>
      formatServiceRow(row({ secured }), getName);
    assert.equal(text({ added: ['c'] }), 'C can read new messages');
    assert.equal(
      text({ began: true, added: ['b', 'c'] }),
      'Messages from here on are end-to-end encrypted. B and C can read new messages',
    );
    assert.match(
      text({ changed: ['b'], added: ['c'] }),
      /safety number changed\. C can read new messages$/,
    );
    assert.deepEqual(getNamedUsers(row({ secured: { changed: ['b'], added: ['c'] } })), ['b', 'c']);
  });

  it('truncate a long list of users', () => {
    const member = { change: 'added' as const, userIds: ['b', 'c', 'd', 'e', 'f', 'g'], by: 'a' };
    assert.equal(formatServiceRow(row({ member }), getName), 'A added B, C, D, E and 2 more');
    assert.equal(getNamedUsers(row({ member })).length, 5);
  });

  it('show the new name for a rename, and what changed for other updates', () => {
    const renamed = row({ update: { fields: ['name'], name: 'Crew 48' } });
    assert.match(formatServiceRow(renamed, getName), /Crew 48/);
    const changed = (...fields: string[]): string =>
      formatServiceRow(row({ update: { fields } }), getName);
    assert.equal(changed('closed'), 'This chat was closed');
    assert.equal(changed('description'), 'The group description was updated');
    assert.equal(changed('pictureMediaId'), 'The group photo was updated');
    assert.match(changed('settings'), /settings were updated/);
    assert.match(changed('description', 'settings'), /settings were updated/);
  });

  it('show where encryption starts and whose safety number changed', () => {
    const secured = (notice: ServiceRow['secured'], nameOf = getName): string =>
      formatServiceRow(row(notice === undefined ? {} : { secured: notice }), nameOf);
    assert.match(secured({ began: true }), /^Messages from here on are end-to-end encrypted$/);
    assert.equal(secured({ changed: ['a'] }), 'A’s safety number changed');
    assert.equal(secured({ changed: ['a', 'b'] }), 'A and B’s safety numbers changed');
    assert.equal(
      secured({ changed: ['a'] }, () => 'you'),
      'Your safety number changed',
    );
    assert.deepEqual(getNamedUsers(row({ secured: { changed: ['a'] } })), ['a']);
  });
});
