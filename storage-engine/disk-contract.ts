/** Contract test cases for every Disk implementation, both real and simulated. */
import assert from 'node:assert/strict';
import { ParleyError } from '../core/errors.ts';
import { InvariantViolation } from '../core/invariant.ts';
import type { Disk } from './contract.ts';
import type { ContractCase } from './state-store-contract.ts';

const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, 'latin1'));

/** Prepares a file in pieces of at most this size. */
export const limitChunkSize =
  (most: number) =>
  (left: number): Promise<number> =>
    Promise.resolve(Math.min(left, most));

function readContents(disk: Disk, path: string): string {
  const file = disk.open(path);
  const content = new Uint8Array(file.size());
  assert.equal(file.read(0, content), content.length);
  file.close();
  return Buffer.from(content).toString('latin1');
}

function createFile(disk: Disk, path: string, content: string): void {
  const file = disk.open(path, { create: true });
  file.write(0, [bytes(content)]);
  file.sync();
  file.close();
}

const hasCode = (code: string) => (error: unknown) =>
  error instanceof ParleyError &&
  error.reason === 'BACKEND_UNAVAILABLE' &&
  error.details['code'] === code;

type CaseBody = (disk: Disk) => void | Promise<void>;

const CASES: Readonly<Record<string, CaseBody>> = {
  'a file contains the data written at any offset': (disk) => {
    disk.makeDirectory('d');
    const file = disk.open('d/f', { create: true });
    file.write(4, [bytes('ab'), bytes(''), bytes('cd')]);
    file.write(0, [bytes('1234')]);
    file.write(6, [bytes('C')]);
    assert.equal(file.size(), 8);
    file.sync();
    file.close();
    disk.syncDirectory('d');
    assert.equal(readContents(disk, 'd/f'), '1234abCd');
    assert.equal(disk.getSize('d/f'), 8);
  },

  'a file can be read asynchronously from any offset up to its end': async (disk) => {
    disk.makeDirectory('d');
    createFile(disk, 'd/f', 'abcdef');
    const read = async (offset: number, count: number): Promise<string> =>
      Buffer.from(await disk.load('d/f', offset, count)).toString('latin1');
    assert.deepEqual([await read(2, 3), await read(4, 9), await read(7, 1)], ['cde', 'ef', '']);
    await assert.rejects(disk.load('d/none', 0, 1), hasCode('ENOENT'));
  },

  'a gap reads as zeros, and a read past the end returns the available bytes': (disk) => {
    disk.makeDirectory('d');
    const file = disk.open('d/f', { create: true });
    file.write(3, [bytes('x')]);
    const content = new Uint8Array(8).fill(7);
    assert.equal(file.read(0, content), 4);
    assert.deepEqual([...content], [0, 0, 0, 120, 7, 7, 7, 7]);
    assert.equal(file.read(4, content), 0);
    file.close();
  },

  'truncate shrinks and extends a file': (disk) => {
    disk.makeDirectory('d');
    createFile(disk, 'd/f', 'abcdef');
    const file = disk.open('d/f');
    file.truncate(2);
    assert.equal(file.size(), 2);
    file.truncate(4);
    file.sync();
    file.close();
    assert.equal(readContents(disk, 'd/f'), 'ab\0\0');
  },

  'missing files and existing files produce different errors': (disk) => {
    disk.makeDirectory('d');
    assert.throws(() => disk.open('d/f'), hasCode('ENOENT'));
    createFile(disk, 'd/f', 'x');
    assert.throws(() => disk.open('d/f', { create: true }), hasCode('EEXIST'));
    assert.equal(disk.getSize('d/none'), undefined);
    assert.throws(() => disk.rename('d/none', 'd/other'), hasCode('ENOENT'));
    disk.remove('d/none');
  },

  'files are listed in order, and can be renamed over others and removed': (disk) => {
    disk.makeDirectory('d/e');
    assert.deepEqual(disk.list('nowhere'), []);
    for (const name of ['c', 'a', 'b']) createFile(disk, `d/e/${name}`, name);
    assert.deepEqual(disk.list('d/e'), ['a', 'b', 'c']);
    disk.rename('d/e/c', 'd/e/a');
    disk.remove('d/e/b');
    disk.syncDirectory('d/e');
    assert.deepEqual(disk.list('d/e'), ['a']);
    assert.equal(readContents(disk, 'd/e/a'), 'c');
  },

  'a handle stays valid after its file is renamed': (disk) => {
    disk.makeDirectory('d');
    const file = disk.open('d/old', { create: true });
    file.write(0, [bytes('1')]);
    disk.rename('d/old', 'd/new');
    file.write(1, [bytes('2')]);
    file.sync();
    file.close();
    assert.equal(readContents(disk, 'd/new'), '12');
  },

  'discard removes a file, and ignores a missing file': async (disk) => {
    disk.makeDirectory('d');
    for (const name of ['a', 'b', 'c']) createFile(disk, `d/${name}`, 'content');
    void disk.discard('d/a');
    void disk.discard('d/none');
    await disk.discard('d/b');
    assert.deepEqual(disk.list('d'), ['c']);
    createFile(disk, 'd/a', 'again');
    assert.equal(readContents(disk, 'd/a'), 'again');
  },

  'a preallocated file is all zeros and replaces an existing file': async (disk) => {
    disk.makeDirectory('d');
    createFile(disk, 'd/f', 'content');
    await disk.prepare('d/f', 3_000_000, limitChunkSize(1_300_000));
    assert.equal(disk.getSize('d/f'), 3_000_000);
    const file = disk.open('d/f');
    const content = new Uint8Array(3_000_000).fill(1);
    file.read(0, content);
    assert.ok(content.every((byte) => byte === 0));
    file.close();
    assert.deepEqual(disk.list('d'), ['f']);
  },

  'free space is positive and at most the total space': (disk) => {
    const { freeBytes, totalBytes } = disk.getSpace();
    assert.ok(freeBytes > 0 && freeBytes <= totalBytes);
  },

  'a closed file rejects further operations': (disk) => {
    disk.makeDirectory('d');
    createFile(disk, 'd/f', 'x');
    const file = disk.open('d/f');
    file.close();
    assert.throws(() => file.write(0, [bytes('y')]), InvariantViolation);
    assert.throws(() => file.sync(), InvariantViolation);
    assert.throws(() => file.close(), InvariantViolation);
  },
};

export function createDiskCases(
  withDisk: (body: (disk: Disk) => void | Promise<void>) => Promise<void>,
): ContractCase[] {
  return Object.entries(CASES).map(([title, body]) => ({ title, run: () => withDisk(body) }));
}
