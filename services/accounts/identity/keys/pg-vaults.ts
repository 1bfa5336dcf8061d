/** Stores vaults in PostgreSQL. A deleted entry is kept as an empty entry, so that its version numbers are never reused. */
import type { DeviceId, UserId } from '../../../../core/ids.ts';
import type { VaultEntry } from './key-types.ts';
import type { Database, Statement, Value } from '../../../../platform/database/database.ts';
import { readBytes, readNumber, readText, toUuid } from '../../../../platform/database/rows.ts';

interface EntryWrite extends VaultEntry {
  readonly userId: UserId;
  /** If set, the entry is deleted when this device is removed. */
  readonly deviceId: DeviceId | undefined;
  /** The size limit for all of the user's entries combined. */
  readonly bytesMax: number;
  readonly nowMs: number;
}

interface EntriesQuery {
  readonly userId: UserId;
  /** If empty, all entries match. */
  readonly names: readonly string[];
  readonly prefix: string;
  /** The last name seen, or '' to start from the beginning. */
  readonly after: string;
  readonly limit: number;
  /** The maximum total size of the returned entries. At least one entry is always returned. */
  readonly bytesMax: number;
}

/** The overhead charged per entry, so that a vault cannot hold an unlimited number of empty entries. */
const ENTRY_BYTES = 256;
const BYTES = `octet_length(sealed) + ${ENTRY_BYTES}`;
/**
 * The entries of devices that are not signed in do not count. They are kept, because such a device needs them if it
 * signs in again. The exemption is as large as the limit, so that repeated sign-ins cannot grow a vault without bound.
 */
const HAS_ROOM = `(select sum(bytes) - least($4::bigint, coalesce(sum(bytes) filter (where is_exempt), 0)) <= $4::bigint
  from (select bytes, device_id is not null and not exists (select 1 from sessions s
      where s.user_id = $1 and s.device_id = sizes.device_id and s.revoked_at is null
        and s.refresh_expires_at > $6 and s.expires_at > $6) as is_exempt
    from (select ${BYTES} as bytes, device_id from vault_entries where user_id = $1 and name <> $2
      union all select octet_length($3::bytea) + ${ENTRY_BYTES}, $5::uuid) sizes) charged)`;

/** If the device is being removed concurrently, this waits for the removal and then skips the insert. */
const ADD: Statement = {
  name: 'vault_entries_add',
  text: `insert into vault_entries as known (user_id, name, version, sealed, device_id)
    select $1::uuid, $2::varchar, 1, $3::bytea, $5::uuid where ${HAS_ROOM} and $3 <> ''
      and ($5 is null or exists (select 1 from devices where device_id = $5 for key share))
    on conflict (user_id, name) do update set sealed = excluded.sealed, version = known.version + 1
      where known.sealed = ''
    returning version`,
};
const CHANGE: Statement = {
  name: 'vault_entries_change',
  text: `update vault_entries set sealed = $3, version = version + 1
    where user_id = $1 and name = $2 and version = $7 and sealed <> '' and ($3::bytea = '' or ${HAS_ROOM})
    returning version`,
};
const OBSTACLE: Statement = {
  name: 'vault_entries_obstacle',
  text: `select coalesce(e.version, 0) as version, coalesce(e.sealed, '') = $3 as is_written,
      ${HAS_ROOM} as has_room
    from (select 1) one left join vault_entries e
      on e.user_id = $1 and e.name = $2 and e.sealed <> ''`,
  isRead: true,
};
/** The range's upper bound is the prefix plus a character that sorts after every character allowed in a name. */
const LIST: Statement = {
  name: 'vault_entries_list',
  text: `select name, version, sealed, following from (
      select name, version, sealed, lead(name) over (order by name) as following,
        sum(octet_length(sealed)) over (order by name) as bytes
      from (select name, version, sealed from vault_entries
        where user_id = $1 and sealed <> '' and name > $2
          and (cardinality($3::varchar[]) = 0 or name = any($3))
          and name >= $4 and name < $4 || '~'
        order by name limit $5 + 1) found) sized
    where bytes <= $6 or bytes = octet_length(sealed) order by name limit $5`,
  isRead: true,
  allowsStandby: true,
  mergeTypes: ['uuid', 'text', 'varchar[]', 'text', 'int', 'bigint'],
};

export class PgVaults {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  /**
   * Writes the entry if its current version is `put.version` (0 if it does not exist) and the vault has room. Returns
   * the new version. An empty `sealed` deletes the entry.
   */
  async putEntry(put: EntryWrite): Promise<number | undefined> {
    const { version } = put;
    const [row] =
      version === 0
        ? await this.#database.query(ADD, toEntryValues(put))
        : await this.#database.query(CHANGE, [...toEntryValues(put), version]);
    return row === undefined ? undefined : readNumber(row, 'version');
  }

  /** Determines why `put` failed. */
  async diagnosePut(put: EntryWrite): Promise<{
    /** 0 if the entry does not exist. */
    readonly version: number;
    /** True if the entry already has the intended content. */
    readonly isWritten: boolean;
    readonly hasRoom: boolean;
  }> {
    const [row = {}] = await this.#database.query(OBSTACLE, toEntryValues(put));
    return {
      version: readNumber(row, 'version'),
      isWritten: row['is_written'] === true,
      hasRoom: row['has_room'] === true,
    };
  }

  /** Returns entries sorted by name. */
  async listEntries(
    request: EntriesQuery,
  ): Promise<{ readonly entries: readonly VaultEntry[]; readonly hasMore: boolean }> {
    const { userId, names, prefix, after, limit, bytesMax } = request;
    const values = [toUuid('usr', userId), after, names, prefix, limit, bytesMax];
    const rows = await this.#database.query(LIST, values);
    const entries = rows.map(
      (row): VaultEntry => ({
        name: readText(row, 'name'),
        version: readNumber(row, 'version'),
        sealed: new Uint8Array(readBytes(row, 'sealed')),
      }),
    );
    return { entries, hasMore: typeof rows.at(-1)?.['following'] === 'string' };
  }
}

function toEntryValues(put: EntryWrite): readonly Value[] {
  const { userId, name, sealed, bytesMax, deviceId, nowMs } = put;
  const device = deviceId === undefined ? null : toUuid('dev', deviceId);
  return [toUuid('usr', userId), name, sealed, bytesMax, device, new Date(nowMs)];
}
