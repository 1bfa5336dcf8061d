import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getFirstName, getHandle, getInitials, getDisplayName, findNamesakes } from './names.ts';

describe('names', () => {
  it('distinguish two users with the same name', () => {
    const users = [
      { userId: 'usr_1', username: 'ana', displayName: 'Ana Ruiz' },
      { userId: 'usr_2', username: 'ana2', displayName: 'ana  ruiz ' },
      { userId: 'usr_3', username: 'bo', displayName: 'Bo' },
      { userId: 'usr_4', username: 'cy' },
      undefined,
      { userId: 'usr_5' },
      { userId: 'usr_6' },
      { userId: 'usr_1', username: 'ana', displayName: 'Ana Ruiz' },
    ];
    assert.deepEqual([...findNamesakes(users)], ['usr_1', 'usr_2']);
    assert.deepEqual([...findNamesakes(users.slice(2))], []);
    assert.deepEqual(users.slice(0, 2).map(getHandle), ['@ana', '@ana2']);
  });

  it('do not repeat the username when it is the only name', () => {
    const user = { userId: 'usr_1', username: 'cy', displayName: 'cy' };
    assert.deepEqual([getDisplayName(user), getHandle(user)], ['cy', '']);
    assert.deepEqual([getDisplayName(undefined), getHandle(undefined)], ['', '']);
  });

  it('use the initials of the first and last word on a flag', () => {
    const initials = [
      'Jonas Weber',
      'Bo',
      'Nils',
      'Zoë van Çelik-Łuka',
      '田中 花子',
      'bo.l',
      '(ops) Crew 48',
      '',
    ];
    assert.deepEqual(initials.map(getInitials), ['JW', 'BO', 'N', 'ZÇ', '田中', 'BL', 'O4', '']);
  });

  it('use one Arabic letter on a flag', () => {
    assert.deepEqual(['ليلى حداد', 'أَحْمَد', 'فريق (UX)'].map(getInitials), ['ل', 'أ', 'ف']);
  });

  it('are shortened to the first name, skipping titles, when space is tight', () => {
    assert.deepEqual(['Dr. Max von Hohen', 'Ana'].map(getFirstName), ['Max', 'Ana']);
  });
});
