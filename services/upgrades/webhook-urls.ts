/**
 * Encrypts webhook URLs at rest, because they often contain a secret. Versions up to 0.6.0 stored them as plaintext in
 * `url`.
 */
import type { Database, DatabaseSession, Row } from '../../platform/database/database.ts';
import type { FieldCipher } from '../../platform/database/field-cipher.ts';
import { readBytes, readText } from '../../platform/database/rows.ts';
import { BATCH, encryptRows, type EncryptionOutcome } from './encrypt-rows.ts';
import { SCHEMA } from '../backend/webhooks/webhook-schema.ts';

type CreateCipher = (wrappedKey: Uint8Array) => FieldCipher;

/** Each webhook has its own key, so the context needs no ID. */
const PLACE = 'url';
export const PLAINTEXT_URLS: string = `${SCHEMA}.webhooks where encrypted_url is null`;

/** Returns the values of `url` and `encrypted_url`. */
export function toEncryptedUrlColumns(cipher: FieldCipher, url: string): [string, Buffer] {
  return ['', cipher.seal(PLACE, url)];
}

export function readUrl(cipher: FieldCipher, row: Row): string {
  if (row['encrypted_url'] === null) return readText(row, 'url');
  return String(cipher.open(PLACE, readBytes(row, 'encrypted_url')));
}

/** Encrypts the URLs that were stored as plaintext, and then rewrites the table. Safe to repeat on any node. */
export function encryptStoredUrls(
  database: Database,
  createCipher: CreateCipher,
  signal: AbortSignal,
): Promise<EncryptionOutcome> {
  const job = {
    batches: [encryptBatch],
    tables: [`${SCHEMA}.webhooks`],
    rewriteName: 'rewrite-encrypted-webhook-urls',
  };
  return encryptRows(database, createCipher, job, signal);
}

async function encryptBatch(session: DatabaseSession, createCipher: CreateCipher): Promise<number> {
  const rows = await session.run(
    `select webhook_id, url, body_key from ${PLAINTEXT_URLS} limit ${BATCH} for update skip locked`,
  );
  for (const row of rows) {
    const cipher = createCipher(readBytes(row, 'body_key'));
    // Earlier versions named the URL's host in this error.
    await session.run(
      `update ${SCHEMA}.webhooks set url = $2, encrypted_url = $3,
         pause_reason = regexp_replace(pause_reason, '\\S+ is in a private', 'the host is in a private')
       where webhook_id = $1`,
      [readText(row, 'webhook_id'), ...toEncryptedUrlColumns(cipher, readText(row, 'url'))],
    );
  }
  return rows.length;
}
