/** Finds user IDs in every table of a database, including the values that are encrypted at rest. */
import assert from 'node:assert/strict';
import { createDecipheriv, hkdfSync } from 'node:crypto';
import { encodeUuid, parseId } from '../../core/ids.ts';
import { createSecretWrap, type SecretWrap } from '../../platform/data-directory/key-wrap.ts';
import type { DatabaseSession } from '../../platform/database/database.ts';
import { readBytes } from '../../platform/database/rows.ts';

const TABLES = `select c.oid::regclass::text as name from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relkind in ('r', 'm') and n.nspname !~ '^(pg_|information_schema$)'`;
const KEYS =
  'select wrapped from sealing_keys union all select body_key from parley_webhooks.webhooks';
const KEY_LABELS = ['parley.workspace.v1', 'parley.media.names.v1'];
/** Only a user's devices can decrypt their vault. */
const ENCRYPTED_AT_REST = /^(?!vault_entries:).*:\w*(sealed|encrypted)\w*$/;
const HEAD_BYTES = 13;
const TAG_BYTES = 16;

/** Returns each place as `table:column`, followed by the keys of any JSON objects, as in `calls:encrypted.invited`. */
export async function findUserIds(
  session: DatabaseSession,
  secret: Uint8Array,
  userIds: readonly string[],
): Promise<readonly string[]> {
  const needles = userIds.flatMap(listEncodings);
  const wrap = createSecretWrap(secret);
  const keys = [
    secret,
    ...KEY_LABELS.map((label) => deriveKey(secret, label)),
    ...(await session.run(KEYS)).map((row) => wrap.unwrap(readBytes(row, 'wrapped'))),
  ].map((each) => deriveKey(each, 'parley.accounts.seal.v1'));
  const places = new Set<string>();
  const scan = (value: unknown, place: string): void => {
    if (Array.isArray(value)) for (const item of value) scan(item, place);
    else if (typeof value === 'object' && value !== null)
      for (const entry of Object.entries(value)) scan(entry, `${place}.${entry[0]}`);
    else if (typeof value === 'string') {
      const bytes = value.startsWith('\\x')
        ? Buffer.from(value.slice(2), 'hex')
        : Buffer.from(value, 'base64');
      if ([Buffer.from(value), bytes].some((form) => needles.some((id) => form.includes(id))))
        places.add(place);
      const decrypted = decrypt(bytes, wrap, keys);
      if (value.startsWith('\\x01') && ENCRYPTED_AT_REST.test(place))
        assert.notEqual(decrypted, undefined, `cannot decrypt ${place}: add its key to the scan`);
      scan(decrypted, place);
    }
  };
  for (const { name } of await session.run(TABLES))
    for (const { row } of await session.run(`select to_jsonb(t) as row from ${String(name)} t`))
      for (const [column, value] of Object.entries(row as object))
        scan(value, `${String(name).replace(/_\d+$/, '_N')}:${column}`);
  return [...places].toSorted();
}

function deriveKey(secret: Uint8Array, label: string): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, '', label, 32));
}

function listEncodings(userId: string): Buffer[] {
  const raw = Buffer.from(parseId('usr', userId, 'userId'));
  const texts = [userId.slice('usr_'.length), encodeUuid(raw), raw.toString('hex')];
  return [raw, ...texts.map((text) => Buffer.from(text))];
}

/** Skips the authentication of a `FieldCipher` value, which would need each table's own context. */
function decrypt(bytes: Buffer, wrap: SecretWrap, keys: readonly Buffer[]): unknown {
  if (bytes[0] !== 1 || bytes.length <= HEAD_BYTES + TAG_BYTES) return undefined;
  for (const key of keys) {
    const decipher = createDecipheriv('aes-256-gcm', key, bytes.subarray(1, HEAD_BYTES));
    try {
      return JSON.parse(decipher.update(bytes.subarray(HEAD_BYTES, -TAG_BYTES)).toString());
    } catch {
      // The value belongs to another key.
    }
  }
  try {
    return Buffer.from(wrap.unwrap(bytes)).toString('base64');
  } catch {
    return undefined;
  }
}
