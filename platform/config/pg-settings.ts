/** Stores the cluster-wide settings that take effect without a restart in PostgreSQL. They are interpreted in server/live/. */
import type { Database, Row, Statement } from '../database/database.ts';
import { readText, readTime } from '../database/rows.ts';

export interface StoredSetting {
  /** The environment variable name. */
  readonly name: string;
  /** Undefined if the setting was reset. */
  readonly value: string | undefined;
  /** Increases with every change. */
  readonly timeMs: number;
}

const READ: Statement = {
  name: 'live_settings_read',
  text: 'select name, value, set_at from live_settings order by name',
  isRead: true,
};
const WRITE: Statement = {
  name: 'live_settings_write',
  text: `insert into live_settings (name, value, set_at)
    select name, value, greatest($3::timestamptz,
        (select max(set_at) + interval '1 millisecond' from live_settings))
      from unnest($1::text[], $2::text[]) as changes (name, value)
    on conflict (name) do update set value = excluded.value, set_at = excluded.set_at`,
};
export const LAST_SETTING_CHANGE = 'select max(set_at) from live_settings';

export class PgSettings {
  readonly #database: Pick<Database, 'query'>;

  constructor(database: Pick<Database, 'query'>) {
    this.#database = database;
  }

  async read(): Promise<readonly StoredSetting[]> {
    return (await this.#database.query(READ, [])).map(toStoredSetting);
  }

  /** Writes all changes atomically. */
  async write(changes: ReadonlyMap<string, string | undefined>, timeMs: number): Promise<void> {
    const values = [...changes.values()].map((value) => value ?? null);
    await this.#database.query(WRITE, [[...changes.keys()], values, new Date(timeMs)]);
  }
}

function toStoredSetting(row: Row): StoredSetting {
  const { value } = row;
  return {
    name: readText(row, 'name'),
    value: typeof value === 'string' ? value : undefined,
    timeMs: readTime(row, 'set_at'),
  };
}
