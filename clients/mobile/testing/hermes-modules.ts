/** Simulates the native modules. The standalone VM has no SQLite, so this recognizes the SDK's statements. */
import type { NativeModules } from '../../sdk/src/react-native.ts';
import type { SqliteConnection } from '../../sdk/src/storage/sqlite.ts';

type StoredRecord = [table: string, sortKey: string, key: string, value: string | null];

export function createModules(): NativeModules {
  const secrets = new Map<string, string>();
  const databases: Record<string, SqliteConnection> = {};
  const listen = () => ({ remove: () => undefined });
  return {
    AppState: { currentState: 'active', addEventListener: listen },
    Platform: { OS: 'android' },
    Crypto: { getRandomValues: (bytes) => bytes.map(() => Math.random() * 256) },
    Network: { addNetworkStateListener: listen },
    SecureStore: {
      AFTER_FIRST_UNLOCK_THIS_DEVICE_ONLY: 0,
      getItemAsync: async (key) => secrets.get(key) ?? null,
      setItemAsync: async (key, value) => void secrets.set(key, value),
      deleteItemAsync: async (key) => void secrets.delete(key),
    },
    SQLite: { openDatabaseAsync: async (name) => (databases[name] ??= createDatabase()) },
  };
}

function createDatabase(): SqliteConnection {
  const records = new Map<string, StoredRecord>();
  return {
    execAsync: async () => undefined,
    closeAsync: async () => undefined,
    async getAllAsync(sql, [first, from = '', through = '', limit = -1]) {
      if (sql.startsWith('insert or replace into records'))
        for (const record of JSON.parse(String(first)) as StoredRecord[])
          records.set(`${record[0]} ${record[1]}`, record);
      if (!sql.startsWith('select key, value from records')) return [];
      const rows = [...records.values()]
        .filter(([table, at, , value]) => table === first && at >= from && at <= through && value)
        .sort((a, b) => (a[1] < b[1] ? -1 : 1))
        .map(([, , key, value]) => ({ key, value }));
      if (sql.includes(' desc ')) rows.reverse();
      return limit === -1 ? rows : rows.slice(0, Number(limit));
    },
  };
}
