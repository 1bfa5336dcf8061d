/**
 * The keys that identify this server to push services (RFC 8292). They are generated at first startup and stored
 * encrypted in the accounts database. Browsers subscribe with a specific public key, so changing the key would break
 * all existing subscriptions.
 */
import { generateVAPIDKeys } from 'web-push';
import { ParleyError } from '../../core/errors.ts';
import type { Database } from '../../platform/database/database.ts';
import { readBytes, readText } from '../../platform/database/rows.ts';
import type { KeyWrap } from '../accounts/identity/ports.ts';
import type { VapidKeys } from './providers/web-push.ts';

const NAME = 'webpush-1';

export async function openPushKeys(database: Database, keyWrap: KeyWrap): Promise<VapidKeys> {
  const read = {
    name: 'push_keys_read',
    text: 'select wrapped, public_key from push_keys where name = $1',
    isRead: true,
  };
  let [row] = await database.query(read, [NAME]);
  if (row === undefined) {
    const { publicKey, privateKey } = generateVAPIDKeys();
    // If two nodes start at the same time, only one insert succeeds, and both nodes then read the same keys.
    await database.query(
      {
        name: 'push_keys_insert',
        text: 'insert into push_keys values ($1, $2, $3, now()) on conflict do nothing',
      },
      [NAME, Buffer.from(keyWrap.wrap(Buffer.from(privateKey, 'base64url'))), publicKey],
    );
    [row] = await database.query(read, [NAME]);
  }
  if (row === undefined)
    throw new ParleyError(
      'BACKEND_UNAVAILABLE',
      'the push notification keys are missing from the database',
    );
  const privateKey = Buffer.from(keyWrap.unwrap(readBytes(row, 'wrapped'))).toString('base64url');
  return { publicKey: readText(row, 'public_key'), privateKey };
}
