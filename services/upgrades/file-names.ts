/** Encrypts the original names of uploaded files. */
import type { Database, DatabaseSession } from '../../platform/database/database.ts';
import { readText } from '../../platform/database/rows.ts';
import type { NameEncryption } from '../media/name-encryption.ts';
import { BATCH, encryptRows, type EncryptionOutcome } from './encrypt-rows.ts';

export function encryptFileNames(
  database: Database,
  names: NameEncryption,
  signal: AbortSignal,
): Promise<EncryptionOutcome> {
  const job = { batches: [encryptBatch], tables: ['media'], rewriteName: 'encrypted file names' };
  return encryptRows(database, names, job, signal);
}

/** Waits for a locked row, because no other update encrypts its name. */
async function encryptBatch(session: DatabaseSession, names: NameEncryption): Promise<number> {
  const rows = await session.run(
    `select media_id, name from media where name <> '' limit ${BATCH} for no key update`,
  );
  for (const row of rows) {
    const uuid = readText(row, 'media_id');
    await session.run('update media set name = $2, encrypted_name = $3 where media_id = $1', [
      uuid,
      ...names.encode(uuid, readText(row, 'name')),
    ]);
  }
  return rows.length;
}
