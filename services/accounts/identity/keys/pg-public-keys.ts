/** Stores public keys and key packages in PostgreSQL. */
import type { UserId, DeviceId } from '../../../../core/ids.ts';
import type { AccountKeys, ClaimedPackage, PutKeysRequest } from './key-types.ts';
import type {
  Database,
  DatabaseSession,
  Statement,
} from '../../../../platform/database/database.ts';
import { runShortTransaction } from '../../../../platform/database/migrate.ts';
import {
  readBytes,
  readNumber,
  readTime,
  readUserId,
  toUuid,
} from '../../../../platform/database/rows.ts';

interface KeysWrite extends PutKeysRequest {
  readonly userId: UserId;
  /** The uploading device, which is considered able to read encrypted conversations from now on. */
  readonly deviceId: DeviceId;
  readonly timeMs: number;
  /** The maximum number of packages to keep. Older ones are dropped. */
  readonly packagesMax: number;
  /** A package that was claimed after this time is not restored if it is uploaded again. */
  readonly claimsKeptSinceMs: number;
}

interface KeysQuery {
  readonly userIds: readonly UserId[];
  /** The user whose packages are counted. */
  readonly callerId: UserId;
  readonly timeMs: number;
  /** Devices that have not been seen since this time are ignored. */
  readonly activeSinceMs: number;
}

/** Locks the row until the transaction ends, which serializes key uploads from two devices. */
const PUT_KEY = `insert into account_keys as known (user_id, account_key, last_package, since_at)
  values ($1, $2, $3, $4)
  on conflict (user_id) do update set
    account_key = case when $5 then excluded.account_key else known.account_key end,
    last_package = case
      when $5 or (known.account_key = excluded.account_key and excluded.last_package <> '')
      then excluded.last_package else known.last_package end,
    since_at = case
      when $5 and known.account_key <> excluded.account_key
      then excluded.since_at else known.since_at end
  returning account_key = $2 as is_same`;
/** Waits for the claims in progress, and blocks new ones. */
const LOCK_KEY = 'select 1 from account_keys where user_id = $1 and account_key = $2 for update';
/** The device that has the keys deletes this entry before it first uses them. */
const MOVE_UNUSED = `update vault_entries set sealed = $3, version = version + 1
  where user_id = $1 and name = 'unused' and sealed = $2
    and not exists (select 1 from key_packages where user_id = $1 and package is null)
  returning 1`;
/** Keep the rows for claimed packages, so that a retried call cannot make them available again. */
const DROP_PACKAGES = 'delete from key_packages where user_id = $1 and package is not null';
const DROP_DEVICES = 'delete from keyed_devices where user_id = $1';
const PUT_PACKAGES = `insert into key_packages (user_id, package_hash, package, changed_at)
  select $1, sha256(package), package, $3 from unnest($2::bytea[]) package on conflict do nothing`;
const PRUNE_PACKAGES = `delete from key_packages where user_id = $1 and (
    (package is null and changed_at < $2)
    or (package is not null and package_hash in (select package_hash from key_packages
      where user_id = $1 and package is not null order by changed_at desc, package_hash offset $3)))`;
/** If the device is being removed concurrently, this waits for the removal and then skips the insert. */
const PUT_DEVICE = `insert into keyed_devices (device_id, user_id)
  select device_id, user_id from devices where device_id = $1 and user_id = $2 for key share
  on conflict do nothing`;
const LEFT =
  'select count(*) as packages from key_packages where user_id = $1 and package is not null';

/** The text form of `d.device_id`, as `encodeId` writes it. Version 0.5.0 stored `capable/` entries without `device_id`. */
const DEVICE_ID_TEXT = `'dev_' || (select string_agg(substr('0123456789abcdefghjkmnpqrstvwxyz',
    substring(B'00' || ('x' || replace(d.device_id::text, '-', ''))::bit(128) from i * 5 + 1 for 5)::bit(5)::int + 1,
    1), '' order by i) from generate_series(0, 25) i)`;

/**
 * A device that signs out and in again keeps its ID and its row in `keyed_devices`, so its `device/` entry must also have
 * the account's signature. An entry without one has at most 64 bytes.
 */
const IS_LOCKED = `coalesce((select not exists (select 1 from keyed_devices m join vault_entries v
      on v.user_id = m.user_id and v.name = ('device/' || ${DEVICE_ID_TEXT}) collate "C"
      where m.device_id = d.device_id and length(v.sealed) > 64)
    from (select s.device_id from sessions s join devices e on e.device_id = s.device_id
      where s.user_id = k.user_id and s.revoked_at is null
        and s.refresh_expires_at > $3 and s.expires_at > $3
      order by greatest(s.last_seen_at, e.last_seen_at) desc limit 1) d), false)`;

/**
 * Ended sessions are ignored when checking devices. A device without keys is no obstacle if it has a `capable/` entry
 * and can still get the keys. Other clients cannot encrypt, or would send plaintext without a warning.
 * A bot is never considered ready for encryption, so its direct
 * conversations stay unencrypted, which keeps its buttons, hidden commands and other tokens working.
 */
const FIND: Statement = {
  name: 'account_keys_find',
  text: `select k.user_id, k.account_key, k.since_at, is_person and is_lost as is_stranded,
      is_person and ${IS_LOCKED} as is_locked,
      is_person and not exists (select 1 from sessions s join devices d on d.device_id = s.device_id
        where s.user_id = k.user_id and s.revoked_at is null
          and s.refresh_expires_at > $3 and s.expires_at > $3
          and greatest(s.last_seen_at, d.last_seen_at) > $4
          and not exists (select 1 from keyed_devices m where m.device_id = d.device_id)
          and (is_lost or not exists (select 1 from vault_entries v where v.user_id = k.user_id
            and v.name = ('capable/' || ${DEVICE_ID_TEXT}) collate "C" and v.sealed <> ''))) as is_ready,
      case when k.user_id = $2 then (select count(*) from key_packages p
        where p.user_id = k.user_id and p.package is not null) else 0 end as packages
    from account_keys k cross join lateral (select
      not exists (select 1 from users u where u.user_id = k.user_id and u.kind = 'bot') as is_person,
      not exists (select 1 from sessions s join keyed_devices m on m.device_id = s.device_id
        where s.user_id = k.user_id and s.revoked_at is null
          and s.refresh_expires_at > $3 and s.expires_at > $3)
      and not exists (select 1 from vault_entries v
        where v.user_id = k.user_id and v.name = 'recovery' and v.sealed <> '') as is_lost) facts
    where k.user_id = any($1::uuid[])`,
  isRead: true,
  allowsStandby: true,
  mergeTypes: ['uuid[]', 'uuid', 'timestamptz', 'timestamptz'],
};
/** Concurrent claims skip each other's packages instead of blocking. They wait for a change of the account key. */
const CLAIM: Statement = {
  name: 'key_packages_claim',
  text: `with asked as (select k.user_id, k.last_package from account_keys k
      where k.user_id = any($1::uuid[]) and (k.last_package <> '' or exists (
        select 1 from key_packages p where p.user_id = k.user_id and p.package is not null))
      for share of k),
    oldest as (select a.user_id, p.package_hash, p.package from asked a
      cross join lateral (select package_hash, package from key_packages
        where user_id = a.user_id and package is not null
        order by changed_at, package_hash limit 1 for update skip locked) p
      where (select count(*) from asked) = cardinality($1::uuid[])),
    taken as (update key_packages p set package = null, changed_at = $2 from oldest o
      where p.user_id = o.user_id and p.package_hash = o.package_hash)
    select a.user_id, case when (select count(*) from asked) = cardinality($1::uuid[])
        then coalesce(o.package, a.last_package) else '' end as package
    from asked a left join oldest o on o.user_id = a.user_id`,
};

export class PgPublicKeys {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Returns the number of remaining packages. If the account has a different key, returns `other-key` and does not change anything. */
  putKeys(put: KeysWrite): Promise<number | 'other-key'> {
    return runShortTransaction(this.#database, (session) => putInSession(session, put));
  }

  async findKeys(request: KeysQuery): Promise<readonly AccountKeys[]> {
    const rows = await this.#database.query(FIND, [
      request.userIds.map((userId) => toUuid('usr', userId)),
      toUuid('usr', request.callerId),
      new Date(request.timeMs),
      new Date(request.activeSinceMs),
    ]);
    return rows.map((row) => ({
      userId: readUserId(row),
      accountKey: new Uint8Array(readBytes(row, 'account_key')),
      ready: row['is_ready'] === true,
      ...(row['is_stranded'] === true && { stranded: true as const }),
      ...(row['is_locked'] === true && { locked: true as const }),
      sinceTimeMs: readTime(row, 'since_at'),
      packages: readNumber(row, 'packages'),
    }));
  }

  /**
   * Claims one package from each user. If any user has run out of packages, nothing is claimed. That user is then
   * omitted from the result, and the other users' packages are empty. A package is also empty if another caller has
   * just claimed the last one.
   */
  async claimPackages(
    userIds: readonly UserId[],
    timeMs: number,
  ): Promise<readonly ClaimedPackage[]> {
    const users = userIds.map((userId) => toUuid('usr', userId));
    const rows = await this.#database.query(CLAIM, [users, new Date(timeMs)]);
    return rows.map((row) => ({
      userId: readUserId(row),
      package: new Uint8Array(readBytes(row, 'package')),
    }));
  }
}

async function putInSession(
  session: DatabaseSession,
  put: KeysWrite,
): Promise<number | 'other-key'> {
  const user = toUuid('usr', put.userId);
  const time = new Date(put.timeMs);
  const isConditional = (put.replaceUnusedKey?.length ?? 0) > 0;
  if (isConditional && !(await moveUnusedEntry(session, put))) return 'other-key';
  const replace = put.replace || isConditional;
  const [key] = await session.run(PUT_KEY, [user, put.accountKey, put.lastPackage, time, replace]);
  if (key?.['is_same'] !== true) return 'other-key';
  if (replace) {
    await session.run(DROP_PACKAGES, [user]);
    await session.run(DROP_DEVICES, [user]);
  }
  if (put.packages.length > 0) await session.run(PUT_PACKAGES, [user, put.packages, time]);
  await session.run(PRUNE_PACKAGES, [user, new Date(put.claimsKeptSinceMs), put.packagesMax]);
  await session.run(PUT_DEVICE, [toUuid('dev', put.deviceId), user]);
  const [left] = await session.run(LEFT, [user]);
  return left === undefined ? 0 : readNumber(left, 'packages');
}

/** Returns false if the key has been used or replaced. The second statement sees the claims that the first waited for. */
async function moveUnusedEntry(session: DatabaseSession, put: KeysWrite): Promise<boolean> {
  const former = [toUuid('usr', put.userId), put.replaceUnusedKey ?? new Uint8Array()];
  if ((await session.run(LOCK_KEY, former)).length === 0) return false;
  return (await session.run(MOVE_UNUSED, [...former, put.accountKey])).length > 0;
}
