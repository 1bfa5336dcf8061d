/** Stores devices in PostgreSQL. */
import { ACCOUNT_PAGE_SIZE } from '../../../../core/rules/field-limits.ts';
import type { DeviceId, UserId } from '../../../../core/ids.ts';
import type { DeviceRow } from '../ports.ts';
import type { FieldCipher } from '../../../../platform/database/field-cipher.ts';
import type { Database, Row, Statement, Value } from '../../../../platform/database/database.ts';
import { toDeviceColumns, readDeviceNames } from '../users/name-columns.ts';
import {
  CLEAR_PUSH,
  encryptPushColumns,
  buildTokenCondition,
  PUSH_SESSION,
  hashPushToken,
  readPushToken,
} from './push-columns.ts';
import {
  readDeviceId,
  readNumber,
  readEnum,
  readOptionalTime,
  readSessionId,
  readTime,
  readUserId,
  toUuid,
  orderFromPosition,
  toPositionValues,
} from '../../../../platform/database/rows.ts';
import type { NameEncryption } from '../users/name-encryption.ts';
import type { TimePosition } from '../../../../core/paging/time-pages.ts';

const COLUMNS = `device_id, user_id, name, platform, sealed, created_at, updated_at, last_seen_at,
  version, push_provider, push_token, push_sealed, push_preview, ${PUSH_SESSION} as session_id,
  (select max(least(s.expires_at, s.refresh_expires_at)) from sessions s
    where d.push_provider <> '' and s.user_id = d.user_id and s.device_id = d.device_id
      and s.session_id = coalesce(${PUSH_SESSION}, s.session_id)
      and s.revoked_at is null) as push_expires_at`;

const INSERT: Statement = {
  name: 'devices_insert',
  text: `insert into devices (device_id, user_id, name, platform, sealed, created_at, updated_at, version)
    values ($1, $2, $3, $4, $5, $6, $7, $8)`,
};
const FIND: Statement = {
  name: 'devices_find',
  text: `select ${COLUMNS} from devices d where device_id = $1 and user_id = $2`,
  isRead: true,
};
const LIST: Statement = {
  name: 'devices_list',
  text: `select ${COLUMNS} from devices d where user_id = $1
    ${orderFromPosition('last_seen_at', 'device_id', 2)} limit ${ACCOUNT_PAGE_SIZE}`,
  isRead: true,
};
const UPDATE: Statement = {
  name: 'devices_update',
  text: `with changed as (update devices d set name = $4, platform = $5, sealed = $6, updated_at = $7,
        push_provider = $8, push_preview = $9, push_session_id = $10, push_token = $11, push_sealed = $12,
        push_hash = $13, push_session_version = version + 1, version = version + 1
      where device_id = $1 and user_id = $2 and version = $3 returning ${COLUMNS}),
    others as (update devices set ${CLEAR_PUSH}
      where $8 <> '' and ${buildTokenCondition(14)} and device_id <> $1 and exists (select 1 from changed))
    select * from changed`,
};
const REMOVE: Statement = {
  name: 'devices_remove',
  text: 'delete from devices where device_id = $1 and user_id = $2 returning device_id',
};

export class PgDevices {
  readonly #database: Database;
  readonly #encryption: NameEncryption;

  constructor(database: Database, sealing: NameEncryption) {
    this.#database = database;
    this.#encryption = sealing;
  }

  async insertDevice(row: DeviceRow): Promise<void> {
    await this.#database.query(INSERT, [
      toUuid('dev', row.deviceId),
      toUuid('usr', row.userId),
      ...this.#toColumns(row),
      new Date(row.createTimeMs),
      new Date(row.updateTimeMs),
      row.version,
    ]);
  }

  async findDevice(userId: UserId, deviceId: DeviceId): Promise<DeviceRow | undefined> {
    const ids = [toUuid('dev', deviceId), toUuid('usr', userId)];
    const [row] = await this.#database.query(FIND, ids);
    return row === undefined ? undefined : this.#toDevice(row);
  }

  async listDevices(userId: UserId, after?: TimePosition): Promise<readonly DeviceRow[]> {
    const rows = await this.#database.query(LIST, [
      toUuid('usr', userId),
      ...toPositionValues('dev', after),
    ]);
    return rows.map((row) => this.#toDevice(row));
  }

  /**
   * Returns undefined if the device was changed or removed concurrently. If any other device is registered with the
   * same push destination, that registration is removed, since it must belong to a previous owner.
   */
  async updateDevice(row: DeviceRow, version: number): Promise<DeviceRow | undefined> {
    const { sealer } = this.#encryption;
    const id = toUuid('dev', row.deviceId);
    const { provider = '', preview = '', token = '', sessionId } = row.push ?? {};
    const [written] = await this.#database.query(UPDATE, [
      id,
      toUuid('usr', row.userId),
      version,
      ...this.#toColumns(row),
      new Date(row.updateTimeMs),
      provider,
      preview,
      sessionId === undefined ? null : toUuid('ses', sessionId),
      ...(token === '' ? ['', null, null] : encryptPushColumns(sealer, id, token)),
      ...hashPushToken(sealer, token),
    ]);
    return written === undefined ? undefined : this.#toDevice(written);
  }

  async removeDevice(userId: UserId, deviceId: DeviceId): Promise<boolean> {
    const ids = [toUuid('dev', deviceId), toUuid('usr', userId)];
    const rows = await this.#database.query(REMOVE, ids);
    return rows.length === 1;
  }

  #toColumns(row: DeviceRow): readonly Value[] {
    return toDeviceColumns(this.#encryption.sealer, toUuid('dev', row.deviceId), row);
  }

  #toDevice(row: Row): DeviceRow {
    return {
      deviceId: readDeviceId(row),
      userId: readUserId(row),
      ...readDeviceNames(this.#encryption.sealer, row),
      createTimeMs: readTime(row, 'created_at'),
      updateTimeMs: readTime(row, 'updated_at'),
      lastSeenTimeMs: readOptionalTime(row, 'last_seen_at'),
      push: readPushRegistration(this.#encryption.sealer, row),
      version: readNumber(row, 'version'),
    };
  }
}

function readPushRegistration(sealer: FieldCipher, row: Row): DeviceRow['push'] {
  // Null if there is no registration, or if its session was revoked or pruned.
  const expireTimeMs = readOptionalTime(row, 'push_expires_at');
  if (expireTimeMs === undefined) return undefined;
  return {
    expireTimeMs,
    provider: readEnum(row, 'push_provider', ['apns', 'fcm', 'webpush', 'unified']),
    token: readPushToken(sealer, row),
    preview: readEnum(row, 'push_preview', ['full', 'sender', 'none']),
    sessionId: row['session_id'] === null ? undefined : readSessionId(row),
  };
}
