/** Encrypts the names of users and devices, and push tokens. Encrypting a name also folds it again for search. */
import type { Database, DatabaseSession, Row } from '../../platform/database/database.ts';
import type { FieldCipher } from '../../platform/database/field-cipher.ts';
import { readText } from '../../platform/database/rows.ts';
import { encryptPushColumns } from '../accounts/identity/sessions/push-columns.ts';
import {
  NAME_COLUMNS,
  readDeviceNames,
  readNames,
  toDeviceColumns,
  toEncryptedColumns,
} from '../accounts/identity/users/name-columns.ts';
import { BATCH, encryptRows, type EncryptionJob, type EncryptionOutcome } from './encrypt-rows.ts';

export interface AccountTables {
  readonly database: Database;
  readonly cipher: FieldCipher;
}

const NAMES: EncryptionJob = {
  batches: [encryptUsers, encryptDevices],
  tables: ['users', 'user_words', 'devices'],
  rewriteName: 'rewrite-sealed-names',
};

const PUSH_TOKENS: EncryptionJob = {
  batches: [encryptTokens],
  tables: ['devices'],
  rewriteName: 'rewrite-sealed-push-tokens',
};

export function encryptAccountNames(
  { database, cipher }: AccountTables,
  signal: AbortSignal,
): Promise<EncryptionOutcome> {
  return encryptRows(database, cipher, NAMES, signal);
}

export function encryptPushTokens(
  { database, cipher }: AccountTables,
  signal: AbortSignal,
): Promise<EncryptionOutcome> {
  return encryptRows(database, cipher, PUSH_TOKENS, signal);
}

/** If a row is being updated concurrently, either that update or a later batch encrypts it. */
async function encryptUsers(session: DatabaseSession, sealer: FieldCipher): Promise<number> {
  const rows = await session.run(
    `select user_id, username, display_name, profile_pic_url, status_text, sealed from users
      where sealed is null order by user_id limit ${BATCH} for update skip locked`,
  );
  for (const row of rows) await encryptUser(session, sealer, row);
  return rows.length;
}

async function encryptUser(session: DatabaseSession, sealer: FieldCipher, row: Row): Promise<void> {
  const userId = readText(row, 'user_id');
  await session.run(
    `update users set (${NAME_COLUMNS}) = ($2, $3, $4, $5, $6, $7, $8, $9::bigint[])
      where user_id = $1`,
    [userId, ...toEncryptedColumns(sealer, userId, readNames(sealer, row))],
  );
  await session.run('delete from user_words where user_id = $1', [userId]);
}

async function encryptDevices(session: DatabaseSession, sealer: FieldCipher): Promise<number> {
  const rows = await session.run(
    `select device_id, name, platform, sealed from devices
      where sealed is null order by device_id limit ${BATCH} for update skip locked`,
  );
  for (const row of rows) {
    const deviceId = readText(row, 'device_id');
    await session.run(
      'update devices set (name, platform, sealed) = ($2, $3, $4) where device_id = $1',
      [deviceId, ...toDeviceColumns(sealer, deviceId, readDeviceNames(sealer, row))],
    );
  }
  return rows.length;
}

async function encryptTokens(session: DatabaseSession, sealer: FieldCipher): Promise<number> {
  const rows = await session.run(
    `select device_id, push_token from devices where push_provider <> '' and push_token <> ''
      limit ${BATCH} for update skip locked`,
  );
  for (const row of rows) {
    const deviceId = readText(row, 'device_id');
    await session.run(
      'update devices set (push_token, push_sealed, push_hash) = ($2, $3, $4) where device_id = $1',
      [deviceId, ...encryptPushColumns(sealer, deviceId, readText(row, 'push_token'))],
    );
  }
  return rows.length;
}
