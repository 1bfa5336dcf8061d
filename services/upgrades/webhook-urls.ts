/** Encrypts the URLs of webhooks. */
import type { Database, DatabaseSession } from '../../platform/database/database.ts';
import { readBytes, readText } from '../../platform/database/rows.ts';
import { BATCH, encryptRows, type EncryptionOutcome } from './encrypt-rows.ts';
import { SCHEMA } from '../backend/webhooks/webhook-schema.ts';
import type { KeyWrap } from '../accounts/identity/ports.ts';
import { createWebhookCipher, toEncryptedUrlColumns } from '../backend/webhooks/url-encryption.ts';

export const PLAINTEXT_URLS: string = `${SCHEMA}.webhooks where encrypted_url is null`;

/** Encrypts the URLs that were stored as plaintext, and then rewrites the table. Safe to repeat on any node. */
export function encryptWebhookUrls(
  database: Database,
  keyWrap: KeyWrap,
  signal: AbortSignal,
): Promise<EncryptionOutcome> {
  const job = {
    batches: [encryptBatch],
    tables: [`${SCHEMA}.webhooks`],
    rewriteName: 'rewrite-encrypted-webhook-urls',
  };
  return encryptRows(database, keyWrap, job, signal);
}

async function encryptBatch(session: DatabaseSession, keyWrap: KeyWrap): Promise<number> {
  const rows = await session.run(
    `select webhook_id, url, body_key from ${PLAINTEXT_URLS} limit ${BATCH} for update skip locked`,
  );
  for (const row of rows) {
    const cipher = createWebhookCipher(keyWrap, readBytes(row, 'body_key'));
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
