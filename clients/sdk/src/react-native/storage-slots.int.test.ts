import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { describe, it } from 'mocha';
import type { NativeModules } from './native-modules.ts';
import { StorageSlots } from './storage-slots.ts';

describe('StorageSlots', () => {
  it("keeps the 0.4.0 app's files for their owner, and erases a slot before it is reused", async () => {
    const files: Record<string, DatabaseSync> = {};
    const SQLite: NativeModules['SQLite'] = {
      async openDatabaseAsync(name) {
        const database = (files[name] ??= new DatabaseSync(':memory:'));
        return {
          execAsync: async (sql) => database.exec(sql),
          getAllAsync: async (sql, values) => database.prepare(sql).all(...values),
          closeAsync: async () => undefined,
        };
      },
    };
    const launch = (): StorageSlots =>
      new StorageSlots(
        { modules: { SQLite } as NativeModules },
        { messages: 'messages.db', items: 'app.db' },
      );
    /** Returns the users whose uploads `owner` finds, and then queues an upload. */
    async function visit(owner: string): Promise<string[]> {
      await launch().select(owner);
      const { items } = (await launch().readCurrent()).storage;
      const found: string[] = [];
      for (const user of ['ana', 'bob', 'cleo']) if (await items.get(user)) found.push(user);
      await items.put(owner, []);
      return found;
    }

    await launch().settings.writeSetting('owner', 'ana');
    await launch().settings.put('ana', []);
    assert.deepEqual([await visit('bob'), await visit('ana')], [[], ['ana']]);
    // The app is killed during Ana's sign-out.
    await launch().release();
    assert.deepEqual([await visit('bob'), await visit('cleo')], [['bob'], []]);
    assert.deepEqual(
      new Set(Object.keys(files)),
      new Set(['app.db', 'messages.db', 'app-1.db', 'messages-1.db']),
    );
  });
});
