/** Real SQLite files in the phone's folder. */
import { join } from 'node:path';
import { bindToProcess, getDevice, listen } from '../device.ts';

type Value = string | number | null;

// Jest does not know this built-in module.
const { DatabaseSync } = process.getBuiltinModule('node:sqlite');
const { folder, fileSystem } = getDevice();
const whileAlive = bindToProcess();

function run<T>(sql: string, call: () => T): Promise<T> {
  return whileAlive(() => {
    if (fileSystem.disk.freeBytes === 0 && /^\s*(insert|replace|update)\b/i.test(sql))
      throw new Error('Error code 13: database or disk is full');
    return call();
  });
}

export function openDatabaseAsync(name: string) {
  return whileAlive(() => {
    const databasePath = join(folder, name);
    const database = new DatabaseSync(databasePath);
    listen('kill', () => database.isOpen && database.close());
    const query =
      (method: 'all' | 'get' | 'run') =>
      (sql: string, ...values: (Value | Value[])[]) =>
        run(sql, () => database.prepare(sql)[method](...values.flat()) ?? null);
    return {
      databasePath,
      execAsync: (sql: string) => run(sql, () => database.exec(sql)),
      getAllAsync: query('all'),
      getFirstAsync: query('get'),
      runAsync: query('run'),
      closeAsync: () => whileAlive(() => database.close()),
    };
  });
}
