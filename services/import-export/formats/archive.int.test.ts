import assert from 'node:assert/strict';
import {
  createWriteStream,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { after, describe, it } from 'mocha';
import { ZipFile } from 'yazl';
import { ParleyError } from '../../../core/errors.ts';
import { openArchive, type Archive } from './archive.ts';
import { readText } from '../../../platform/system/file-text.ts';

describe('an archive', () => {
  const folder = mkdtempSync(join(tmpdir(), 'parley-archive-'));
  after(() => rmSync(folder, { recursive: true, force: true }));

  async function zip(name: string, files: Readonly<Record<string, Buffer>>): Promise<string> {
    const made = new ZipFile();
    for (const [path, bytes] of Object.entries(files)) made.addBuffer(bytes, path);
    made.end();
    const path = join(folder, name);
    await pipeline(made.outputStream, createWriteStream(path));
    return path;
  }

  const noted: string[] = [];
  const opened = (path: string): Promise<Archive> =>
    openArchive(path, (what, where) => noted.push(`${where}: ${what}`));
  const refusedWith = (reason: string) => (error: unknown) =>
    error instanceof ParleyError && error.reason === reason;

  it('names the limit for a path with too many folders', async () => {
    const nested = async (depth: number): Promise<Archive> =>
      opened(await zip('deep.zip', { [`${'a/'.repeat(depth)}users.json`]: Buffer.from('[]') }));
    for (const depth of [30_000, 65])
      await assert.rejects(nested(depth), /more than 64 folders deep/);
    (await nested(64)).close();
  });

  it('can be a zip, a zip inside a folder, or a zip whose files are in a folder', async () => {
    const files = {
      'My export/users.json': Buffer.from('[]'),
      'My export/general/2020-01-01.json': Buffer.from('[1]'),
      '__MACOSX/My export/._users.json': Buffer.from('x'),
      'My export/.DS_Store': Buffer.from('x'),
    };
    const inside = join(folder, 'inside');
    mkdirSync(inside);
    for (const path of [await zip('a.zip', files), (await zip('inside/a.zip', files), inside)]) {
      const archive = await opened(path);
      assert.deepEqual(
        [...archive.files],
        [
          ['users.json', 2],
          ['general/2020-01-01.json', 3],
        ],
      );
      assert.equal(await readText(await archive.open('general/2020-01-01.json')), '[1]');
      await assert.rejects(archive.open('missing.json'), /is not in the archive/);
      archive.close();
    }
  });

  it('has UTF-8 names even if the zip does not flag them', async () => {
    const name = 'отдел-продаж/2020-01-01.json';
    const path = await zip('unflagged.zip', { [name]: Buffer.from('[]') });
    const bytes = readFileSync(path);
    // The general purpose flags of the central directory entry.
    const flagsAt = bytes.lastIndexOf(Buffer.from([0x50, 0x4b, 1, 2])) + 8;
    bytes.writeUInt16LE(bytes.readUInt16LE(flagsAt) & ~0x800, flagsAt);
    writeFileSync(path, bytes);
    const archive = await opened(path);
    archive.close();
    assert.deepEqual([...archive.files.keys()], [name]);
  });

  it('reports why a path cannot be read', async () => {
    await assert.rejects(
      opened(join(folder, 'lost.zip')),
      /lost.zip cannot be read: it does not exist/,
    );
    writeFileSync(join(folder, 'file'), '');
    await assert.rejects(opened(join(folder, 'file/a.zip')), /cannot be read: .* not a folder/);
  });

  it('can be a folder or a single file', async () => {
    const plain = join(folder, 'plain');
    mkdirSync(join(plain, 'general'), { recursive: true });
    writeFileSync(join(plain, 'general/2020-01-01.json'), '[]');
    writeFileSync(join(plain, 'channels.json'), '[]');
    const names = async (path: string): Promise<readonly string[]> =>
      [...(await opened(path)).files.keys()].sort();
    assert.deepEqual(await names(plain), ['channels.json', 'general/2020-01-01.json']);
    assert.deepEqual(await names(join(plain, 'channels.json')), ['channels.json']);
  });

  it('is rejected if it would fill the disk, is damaged or is missing', async () => {
    const bomb = await zip('bomb.zip', {
      'users.json': Buffer.from('[]'),
      'a.json': Buffer.alloc(9),
    });
    // Patch the size in the zip's central directory, which is the only size that is checked.
    const bytes = readFileSync(bomb);
    const entry = bytes.lastIndexOf(Buffer.from([0x50, 0x4b, 1, 2]));
    bytes.writeUInt32LE(0xf0000000, entry + 24);
    writeFileSync(bomb, bytes);
    await assert.rejects(opened(bomb), refusedWith('PAYLOAD_TOO_LARGE'));
    truncateSync(bomb, bytes.length - 30);
    await assert.rejects(opened(bomb), refusedWith('BAD_FIELD'));
    await assert.rejects(opened(join(folder, 'nothing.zip')), refusedWith('BAD_FIELD'));
  });
});
