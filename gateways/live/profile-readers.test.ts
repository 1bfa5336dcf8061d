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

  it('lose the least recently read profile at the limit, without a hint to read it again', () => {
    const readers = new ProfileReaders();
    const reader = createReader();
    for (let i = 0; i < PROFILES_PER_READER_MAX; i++) readers.add(reader, String(i));
    readers.add(reader, '0');
    readers.add(reader, 'more');
    assert.equal(reader.stale.length, 0);
    for (const userId of ['0', '1', '2', 'more']) readers.onChange(userId);
    assert.deepEqual(reader.stale, ['0', '2', 'more']);
  });
});
