import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { PROFILES_PER_READER_MAX, ProfileReaders } from './profile-readers.ts';

function createReader() {
  const stale: string[] = [];
  return { stale, onProfileStale: (userId: string) => void stale.push(userId) };
}

describe('the readers of a profile', () => {
  it('are notified once per read, and only while they are connected', () => {
    const readers = new ProfileReaders();
    const [reader, other, closed] = [createReader(), createReader(), createReader()];
    readers.add(reader, 'ana');
    readers.add(closed, 'ana');
    readers.add(other, 'bo');
    readers.remove(closed);
    readers.onChange('ana');
    readers.onChange('ana');
    assert.deepEqual([reader.stale, other.stale, closed.stale], [['ana'], [], []]);
    readers.add(reader, 'ana');
    readers.onChange('ana');
    assert.deepEqual(reader.stale, ['ana', 'ana']);
  });

  it('are notified of the profile that no longer fits', () => {
    const readers = new ProfileReaders();
    const reader = createReader();
    for (let i = 0; i < PROFILES_PER_READER_MAX; i++) readers.add(reader, String(i));
    assert.equal(reader.stale.length, 0);
    readers.add(reader, 'more');
    assert.deepEqual(reader.stale, ['0']);
  });
});
