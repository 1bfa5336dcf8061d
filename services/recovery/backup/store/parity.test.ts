import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../../core/errors.ts';
import { TEST_SEED } from '../../../../core/testing/test-seed.ts';
import { BackupKey } from './backup-key.ts';
import { BackupStore, DamagedPartError } from './backup-store.ts';
import type { Backup, BackupStorage } from '../contract.ts';
import { LineChunker } from './line-chunker.ts';
import { PartRepair, storeParity } from './parity.ts';

const KEY = new BackupKey(new Uint8Array(32), 'key');
const toPath = (part: string): string => `parts/${part[0]}/${part}`;

function createDestination() {
  const objects = new Map<string, Uint8Array>();
  const storage: BackupStorage = {
    label: 'memory',
    read: async (name) => objects.get(name),
    write: async (name, bytes) => void objects.set(name, bytes),
    remove: async (name) => void objects.delete(name),
    settle: async () => undefined,
    async *list(folder) {
      for (const [name, { length }] of objects)
        if (name.startsWith(`${folder}/`)) yield { name, bytes: length };
    },
  };
  const open = (): BackupStore => new BackupStore(storage, KEY);
  let count = 0;
  const createFile = (outputLength: number): Buffer =>
    createHash('shake128', { outputLength }).update(`${TEST_SEED} ${count++}`).digest();
  async function backUp(files: readonly Uint8Array[]): Promise<Backup & { parts: string[] }> {
    const backups = open();
    const lines = new LineChunker((part) => backups.store(part));
    const parts = await Promise.all(files.map((file) => backups.store(file)));
    await lines.add(JSON.stringify({ path: 'data', parts }));
    const list = await lines.end();
    const parity = await storeParity({
      ...{
        backups,
        previous: await backups.readNewest(),
        throttle: { wait: async () => undefined },
      },
      parts: new Map([...parts, ...list].map((part) => [part, undefined])),
    });
    const position = await (await backups.beginNumbering(1))(++count);
    const backup = await backups.finish(() => ({
      format: 1,
      ...{ ...position, timeMs: count, endTimeMs: count, version: '', nodeId: 1, epoch: 1 },
      ...{ key: KEY.name, files: 0, bytes: 0, mediaBytes: 0, users: 0, accounts: [], parity },
      ...{
        newBytes: backups.newBytes,
        logEnd: { segment: 0, offset: 0 },
        list: [...list, ...parity],
      },
    }));
    return { ...backup, parts };
  }
  async function restore(backup: Backup): Promise<Buffer[]> {
    const { backups } = new PartRepair(open());
    const files: Buffer[] = [];
    for await (const { path, parts } of backups.listFiles(backup))
      for (const part of path === 'data' ? parts : [])
        files.push(Buffer.from(await backups.read(part, path)));
    return files;
  }
  return { objects, storage, open, createFile, backUp, restore };
}

describe('backup parity', () => {
  it('replaces any one part, also after incremental backups and pruning', async () => {
    const { objects, open, createFile, backUp, restore } = createDestination();
    const draw = (limit: number): number => createFile(4).readUInt32LE() % limit;
    let files = [createFile(70_000)];
    for (let round = 0; round < 4; round++) {
      files = files.filter((_, i) => i === 0 || draw(4) > 0);
      for (let i = 0; i < 6; i++) files.push(createFile(1 + draw(20_000)));
      const backup = await backUp(files);
      for (const name of objects.keys())
        if (name.startsWith('backups/') && !name.includes(backup.id)) objects.delete(name);
      await open().prune(backup.timeMs);
      for (const [name, bytes] of [...objects].filter(([one]) => one.startsWith('parts/'))) {
        if (draw(2) === 0) objects.delete(name);
        else objects.set(name, bytes.subarray(1));
        assert.deepEqual(await restore(backup), files);
        objects.set(name, bytes);
      }
    }
  });

  it('adds an eighth, and is not rewritten for a small change', async () => {
    const { createFile, backUp } = createDestination();
    const files = Array.from({ length: 23 }, () => createFile(100_000));
    assert.equal(Math.round((await backUp(files)).newBytes / 100_000), 26);
    assert.ok((await backUp([...files, createFile(100)])).newBytes < 10_000);
  });

  it('does not retain a part that has left the backups', async () => {
    const { objects, open, createFile, backUp } = createDestination();
    const files = Array.from({ length: 8 }, () => createFile(20_000));
    const { id, parts } = await backUp(files);
    const { timeMs } = await backUp(files.slice(1));
    objects.delete(`backups/${id}.json`);
    await open().prune(timeMs);
    await assert.rejects(new PartRepair(open()).backups.read(parts[0] ?? '', ''), DamagedPartError);
  });

  it('repairs unnoticed damage before it regroups a part', async () => {
    const { objects, open, createFile, backUp } = createDestination();
    const file = createFile(100);
    const [part = ''] = (await backUp([file])).parts;
    objects.set(toPath(part), createFile(100));
    await backUp([file, createFile(100)]);
    assert.ok(file.equals(await open().read(part, '')));
  });

  it('reports two damaged parts of a group as damage, and an outage as an outage', async () => {
    const { objects, storage, createFile, backUp, restore } = createDestination();
    const backup = await backUp([createFile(100), createFile(100)]);
    const paths = backup.parts.map(toPath);
    for (const path of paths) objects.delete(path);
    await assert.rejects(restore(backup), DamagedPartError);
    storage.read = async (name) => {
      if (name === paths[1]) throw new ParleyError('BACKEND_UNAVAILABLE', 'timed out');
      return objects.get(name);
    };
    await assert.rejects(restore(backup), /timed out/);
  });
});
