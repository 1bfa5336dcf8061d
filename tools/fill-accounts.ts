/**
 * Inserts accounts directly into the database of a running server that has no accounts yet, which is much faster than
 * signing them up. `bench console` runs it as `node tools/fill-accounts.ts <data directory> <count>`. Each account has
 * encrypted names, a device, a session and an audit log entry. It is not possible to sign in to these accounts.
 */
import { encodeId, encodeUuid, newRawId } from '../core/ids.ts';
import { findRunningDatabase, createKeyWrap } from '../server/accounts/accounts.ts';
import { loadConfig } from '../platform/config/config.ts';
import { REAL_RANDOM } from '../platform/system/real-time.ts';
import { PgAuditStore } from '../services/accounts/audit/pg-audit-store.ts';
import { Database } from '../platform/database/database.ts';
import { toEncryptedColumns } from '../services/accounts/identity/adapters/name-columns.ts';
import { NameEncryption } from '../services/accounts/identity/adapters/name-encryption.ts';
import type { FieldCipher } from '../platform/database/field-cipher.ts';

const AT_ONCE = 2000;
const GIVEN_NAMES = ['Ana', 'Bo', 'Chiara', 'Dmitri', 'Eun-ji', 'Farid', 'Greta'];
const FAMILY_NAMES = ['Müller', 'Okafor', 'Silva', 'Tanaka', 'Novak'];

/** The device and the session reuse their account's ID. */
const INSERT = `with made as (
    insert into users (user_id, username_key, sealed, beginnings, password_hash, kind, display_name, search_text,
      profile_pic_url, status, status_text, reads_privacy, last_seen_privacy, created_at, updated_at, version)
    select id, key, sealed, beginnings::bigint[], '', 'person', '', '', '', '', '', '', '', now(), now(), 1
    from unnest($1::uuid[], $2::bytea[], $3::bytea[], $4::text[]) as one (id, key, sealed, beginnings)
    returning user_id),
  device as (insert into devices (device_id, user_id, name, platform, created_at, updated_at, version)
    select user_id, user_id, '', '', now(), now(), 1 from made)
  insert into sessions (session_id, user_id, device_id, refresh_count, rotated_at, refresh_expires_at, expires_at,
    created_at, last_seen_at)
  select user_id, user_id, user_id, 0, now(), now() + interval '1 day', now() + interval '1 day', now(), now() from made`;

async function insertAccounts(
  database: Database,
  sealer: FieldCipher,
  numbers: readonly number[],
): Promise<void> {
  const timeMs = Date.now();
  const users = numbers.map((number) => {
    const raw = newRawId(timeMs, (bytes) => REAL_RANDOM.bytes(bytes));
    const displayName = `${GIVEN_NAMES[number % GIVEN_NAMES.length]} ${FAMILY_NAMES[number % FAMILY_NAMES.length]}`;
    const names = { username: `person${number}`, displayName, pictureUrl: '', statusText: '' };
    const [key, sealed, beginnings] = toEncryptedColumns(sealer, encodeUuid(raw), names).slice(-3);
    return { raw, key, sealed, beginnings: `{${String(beginnings)}}` };
  });
  await database.session((session) =>
    session.run(INSERT, [
      users.map(({ raw }) => encodeUuid(raw)),
      users.map(({ key }) => key as Buffer),
      users.map(({ sealed }) => sealed as Buffer),
      users.map(({ beginnings }) => beginnings),
    ]),
  );
  const acts = users
    .map(({ raw }) => encodeId('usr', raw))
    .map((by) => ({ act: 'sign-up', by, about: by, from: '', outcome: 'done', timeMs }));
  await new PgAuditStore(database, sealer).append(acts);
}

const [dataDir = '', count = ''] = process.argv.slice(2);
const env = { PARLEY_DATA_DIR: dataDir };
const { config } = loadConfig({ flags: [], env, workingDir: process.cwd(), readText: () => '' });
const target = findRunningDatabase(config);
if (target === undefined || !/^\d+$/.test(count))
  throw new TypeError('specify the data directory of a running server and the number of accounts');
const database = new Database({ target, poolMax: 1 });
try {
  const found = await database.session((session) => session.run('select 1 from users limit 1'));
  if (found.length > 0) throw new TypeError('that server already has accounts');
  const sealing = new NameEncryption(database);
  await sealing.open(createKeyWrap(config));
  for (let first = 0; first < Number(count); first += AT_ONCE) {
    const length = Math.min(AT_ONCE, Number(count) - first);
    await insertAccounts(
      database,
      sealing.sealer,
      Array.from({ length }, (_, i) => first + i),
    );
  }
  // If the accounts had been created by real sign-ups, the database would have done this automatically by now.
  await database.session((session) => session.run('vacuum analyze'));
} finally {
  await database.stop();
}
