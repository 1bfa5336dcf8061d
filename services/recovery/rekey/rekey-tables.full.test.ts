// @gate
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { createSecretWrap } from '../../../platform/data-directory/key-wrap.ts';
import { Database, type Row } from '../../../platform/database/database.ts';
import type { FieldCipher } from '../../../platform/database/field-cipher.ts';
import {
  EmbeddedPostgres,
  formatPostgresUrl,
} from '../../../platform/postgres/embedded-postgres.ts';
import { FOREVER_MS } from '../../accounts/audit/contract.ts';
import { PgAuditStore } from '../../accounts/audit/pg-audit-store.ts';
import { NameEncryption } from '../../accounts/identity/users/name-encryption.ts';
import { ItemRecords, readRecordKeys } from '../../import-export/import/store/item-records.ts';
import { createDurableTables } from '../backup/create/stored-accounts.ts';
import { loadRekeyRules, rekeyTables } from './rekey-tables.ts';

interface Installation {
  readonly database: Database;
  readonly secret: Uint8Array;
  readonly cipher: FieldCipher;
}

const KEYED_COLUMNS = `select attrelid::regclass::text as name, array_agg(attname::text) as all_columns,
    coalesce(array_agg(attname::text) filter (where attname ~ 'seal|encrypted_|wrapped|secret|_hash|_keys'
      or atttypid = any('{bytea,bytea[],json,jsonb}'::regtype[])), '{}') as columns
  from pg_attribute join pg_class c on c.oid = attrelid where relkind = 'r' and attnum > 0 and not attisdropped group by 1`;
const ENTRY = { act: 'admin.test', outcome: 'done', by: 'ana', from: '', about: 'bob' };

describe('converting the tables to a new key', function () {
  this.timeout(120_000);
  const dataDir = mkdtempSync(join(tmpdir(), 'parley-rekey-'));
  const postgres = new EmbeddedPostgres({ dataDir });
  const databases: Database[] = [];

  const run = (database: Database, text: string): Promise<readonly Row[]> =>
    database.session((session) => session.run(text));

  async function open(database: Database, secret: Uint8Array): Promise<Installation> {
    const names = new NameEncryption(database);
    await names.open(createSecretWrap(secret));
    return { database, secret, cipher: names.sealer };
  }

  async function install(): Promise<Installation> {
    await run(
      databases[0] ?? assert.fail(),
      'delete from audit_log; delete from audit_head; delete from holds; delete from import_records; delete from sealing_keys',
    );
    return open(databases[0] ?? assert.fail(), randomBytes(32));
  }

  /** Overwrites the other database. */
  async function replaceKey({
    database: from,
    secret: oldSecret,
  }: Installation): Promise<Installation> {
    const [to, newSecret] = [
      databases.find((one) => one !== from) ?? assert.fail(),
      randomBytes(32),
    ];
    await rekeyTables({ from, to, oldSecret, newSecret });
    return open(to, newSecret);
  }

  const openAudit = ({ database, cipher }: Installation): PgAuditStore =>
    new PgAuditStore(database, cipher);

  before(async () => {
    const url = formatPostgresUrl(await postgres.start());
    for (const target of [url, Object.assign(new URL(url), { pathname: 'other' }).href])
      databases.push(new Database({ target: { url: target }, poolMax: 1 }));
    await run(databases[0] ?? assert.fail(), 'create database other template template0');
    for (const database of databases) await createDurableTables(database);
  });

  after(async () => {
    for (const database of databases) await database.stop();
    await postgres.stop();
    rmSync(dataDir, { recursive: true, force: true });
  });

  it('has a decision for every binary, JSON or encrypted column that it copies', async () => {
    const rules = await loadRekeyRules({ oldSecret: randomBytes(32), newSecret: randomBytes(32) });
    const problems: string[] = [];
    for (const row of await run((await install()).database, KEYED_COLUMNS)) {
      const table = String(row['name']);
      const rule = rules.get(table);
      if (rule === undefined) continue;
      for (const column of row['columns'] as string[])
        if (!(column in rule.columns))
          problems.push(`add ${table}.${column} to the table's "rekey"`);
      for (const column of Object.keys(rule.columns))
        if (!(row['all_columns'] as string[]).includes(column))
          problems.push(`${table}.${column} does not exist`);
    }
    assert.deepEqual(problems, []);
  });

  it('finds rows by hashes whose source is gone, after two replacements', async () => {
    const openRecords = async ({ database, secret }: Installation): Promise<ItemRecords> =>
      new ItemRecords(database, await readRecordKeys(database, secret));
    const first = await install();
    const records = await openRecords(first);
    const fact = records.toFactRecord('slack', 'joined');
    await records.add([fact]);
    const hash = first.cipher.hash('external id', 'buyer');
    await run(
      first.database,
      `insert into app_revocations values ('\\x${hash.toString('hex')}', now())`,
    );
    const third = await replaceKey(await replaceKey(first));
    const [row] = await run(third.database, 'select external_key from app_revocations');
    assert.deepEqual(row?.['external_key'], third.cipher.hash('external id', 'buyer'));
    assert.notDeepEqual(row['external_key'], hash);
    const converted = await openRecords(third);
    assert.deepEqual(await converted.find([converted.toFactRecord('slack', 'joined'), fact]), [
      Buffer.alloc(0),
      undefined,
    ]);
  });

  it('keeps a pruned audit log valid and searchable, over several batches', async () => {
    const old = await install();
    const details = { userId: 'usr_related' };
    await openAudit(old).append(
      Array.from({ length: 450 }, (_, i) => ({ ...ENTRY, details, timeMs: 1000 + i })),
    );
    await openAudit(old).prune(1010);
    const audit = openAudit(await replaceKey(old));
    await audit.append([{ ...ENTRY, timeMs: 2000 }]);
    assert.partialDeepStrictEqual(await audit.verify(''), { entries: 441, fault: '' });
    const query = { sinceMs: 0, untilMs: FOREVER_MS, after: '', act: '', limit: 500, by: ['ana'] };
    assert.equal(
      (await audit.list({ ...query, about: ['usr_related'], includesRelated: true })).length,
      440,
    );
  });

  it('does not hide that the audit log was changed', async () => {
    const middle = `where acted_at = to_timestamp(2)`;
    for (const change of [
      `update audit_log set act = 'admin.other' ${middle}`,
      `update audit_log set sealed = sealed || '\\x00' ${middle}`,
      `delete from audit_log ${middle}`,
      'delete from audit_log where acted_at = to_timestamp(3)',
      `update audit_head set hash = '\\x00'`,
    ]) {
      const old = await install();
      await openAudit(old).append([1000, 2000, 3000].map((timeMs) => ({ ...ENTRY, timeMs })));
      await run(old.database, change);
      const { fault } = await openAudit(old).verify('');
      assert.notEqual(fault, '', change);
      assert.equal((await openAudit(await replaceKey(old)).verify('')).fault, fault, change);
    }
  });

  it('revokes the sign-up links that were emailed', async () => {
    const old = await install();
    await run(
      old.database,
      `insert into signup_codes (code_hash, uses, uses_left, created_at, is_mailed)
        values ('\\x01', 1, 1, now(), true), ('\\x02', 1, 1, now(), false)`,
    );
    const { database } = await replaceKey(old);
    const open = await run(database, 'select is_mailed from signup_codes where revoked_at is null');
    assert.deepEqual(open, [{ is_mailed: false }]);
  });

  it('names a value that it cannot decrypt', async () => {
    const old = await install();
    await run(old.database, `insert into holds values (gen_random_uuid(), 'usr', '\\x01', now())`);
    await assert.rejects(replaceKey(old), /cannot convert sealed in a row of holds held_id=/);
  });
});
