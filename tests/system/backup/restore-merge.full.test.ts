// @gate
// @no-rerun
/** Tests how backups copy, and restores merge, a real PostgreSQL database and file store. No logs are involved. */
import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { mkdtempSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { after, afterEach, before, beforeEach, describe, it } from 'mocha';
import { BUILT_IN } from '../../../core/rules/application.ts';
import { DEFAULT_ROLE } from '../../../core/rules/permissions.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { UserId } from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { createSecretWrap } from '../../../platform/data-directory/key-wrap.ts';
import { defaultConfig } from '../../../server/testing/default-config.ts';
import { createBackupNode } from '../../../server/workers/backup-node.ts';
import { DirectoryStorage } from '../../../services/recovery/backup/store/directory-storage.ts';
import { BackupKey } from '../../../services/recovery/backup/store/backup-key.ts';
import type { BackupNode } from '../../../services/recovery/backup/backup-node.ts';
import { BackupStore, getPartPath } from '../../../services/recovery/backup/store/backup-store.ts';
import type { Backup } from '../../../services/recovery/backup/contract.ts';
import { FileIndex } from '../../../services/recovery/backup/store/file-index.ts';
import { LineChunker } from '../../../services/recovery/backup/store/line-chunker.ts';
import {
  type RestoreAccountsOptions,
  restoreAccountsAndFiles,
} from '../../../services/recovery/backup/restore/restore-database.ts';
import { resetAfterRecovery } from '../../../services/recovery/backup/restore/restore-database-positions.ts';
import { loadMergeRules } from '../../../services/recovery/backup/restore/restore-database-rules.ts';
import type { RestoreReport } from '../../../services/recovery/backup/restore/restore-report.ts';
import {
  createDurableTables,
  storeAccountsAndFiles,
  verifyAccountsAndFiles,
  withDatabase,
} from '../../../services/recovery/backup/create/stored-accounts.ts';
import type { DatabaseTarget } from '../../../platform/database/database-target.ts';
import type { DatabaseSession } from '../../../platform/database/database.ts';
import { inTransaction, migrate } from '../../../platform/database/migrate.ts';
import { readId, toUuid } from '../../../platform/database/rows.ts';
import { MIGRATIONS } from '../../../platform/database/shared-schema.ts';
import { Administration } from '../../../services/accounts/identity/users/administration.ts';
import type { AppUser } from '../../../services/accounts/identity/app-users/app-user-store.ts';
import type { AppUserPatch } from '../../../services/accounts/identity/app-users/app-users.ts';
import type { Tokens } from '../../../services/accounts/identity/contract.ts';
import {
  writeDatabaseOwner,
  writeFileStoreOwner,
} from '../../../services/recovery/inventory/ownership.ts';
import { SCHEMAS } from '../../../services/recovery/inventory/tables.ts';
import {
  raiseCounter,
  recordRollback,
} from '../../../services/recovery/inventory/write-counters.ts';
import { openDirectoryStore } from '../../../services/media/file-directory.ts';
import { createFileNameCipher } from '../../../services/media/name-encryption.ts';
import { type FileRef, type FileStore, PART_BYTES } from '../../../services/media/ports.ts';
import { writeWholeFile } from '../../../services/media/write-file.ts';
import { Secret } from '../../../platform/system/secret.ts';
import { UserGroupTable } from '../../../services/team/user-groups/user-group-table.ts';
import { IdentityFixture, type Node, toCaller } from '../accounts/identity-fixture.ts';
import { TABLES } from '../../../services/service-list.ts';
import {
  applyAccountRevocations,
  listRelatedEntries,
} from '../../../services/recovery/revocations/accounts/account-revocations.ts';
import { logQueuedChanges } from '../../../services/recovery/revocations/accounts/queued-changes.ts';
import { listRevokedSessions } from '../../../services/recovery/revocations/accounts/revoked-sessions.ts';
import type { Revocation } from '../../../services/recovery/revocations/contract.ts';
import {
  eraseSecrets,
  saveRevocations,
} from '../../../services/recovery/revocations/revocation-table.ts';
import { readTableCopy } from '../../../services/recovery/revocations/table-copy.ts';
import {
  BEFORE_CHANGES,
  FINAL_CHANGES,
  LIST_ACCESS,
  NEVER_END_ACCESS,
  REVERSIBLE_CHANGES,
} from './access-changes.ts';

const SECRET = new Uint8Array(32).fill(7);
const ORIGIN = { address: '127.0.0.1' };
const PASSWORD = 'correct horse battery';
const NEW_PASSWORD = 'another horse staple';
const NO_LOG = { apply: [], undo: [], isLogComplete: false };
const COMPLETE_LOG = {
  ...NO_LOG,
  isLogComplete: true,
  openKeyWrap: () => createSecretWrap(SECRET),
};
const CLUSTER_ID = 'a'.repeat(32);

describe('accounts and files in backups and restores', () => {
  const fixture = new IdentityFixture();
  let target: DatabaseTarget;
  let store: FileStore;
  let live: Node;
  let backups: BackupStore;
  /** False once a test has stored placeholders for encrypted values, with which no node can start. */
  let isReadable: boolean;

  before(() => fixture.start());
  after(() => fixture.stop());
  beforeEach(async () => {
    isReadable = true;
    await loseEverything();
    await connect();
    await createDurableTables(live.stores.database);
    backups = new BackupStore(new DirectoryStorage(createFolder()), new BackupKey(SECRET, 'key'));
  });
  afterEach(() => fixture.closeNodes());

  const createFolder = (): string => mkdtempSync(join(fixture.dataDir, 'folder-'));
  const sql = async (text: string): Promise<unknown[]> =>
    ((await fixture.query(target, text)) ?? []).flatMap((row) => Object.values(row));
  const now = (): string => `'${new Date(live.clock.nowMs()).toISOString()}'`;
  const signUp = async (username: string): Promise<Tokens> =>
    (await live.identity.signUp({ username, password: PASSWORD }, ORIGIN)).tokens;
  const logIn = async (username: string, password = PASSWORD): Promise<UserId> =>
    (await live.identity.logIn({ username, password }, ORIGIN)).tokens.userId;

  async function loseEverything(): Promise<void> {
    target = await fixture.createDatabase();
    store = openDirectoryStore({
      directory: createFolder(),
      secret: SECRET,
      linkKey: SECRET,
    }).files;
  }

  async function connect(): Promise<void> {
    live = await fixture.createNode(target);
  }

  /** Returns a time that follows everything so far and precedes everything later. */
  function markTime(): number {
    live.clock.wallOffsetMs += 2000;
    return live.clock.nowMs() - 1000;
  }

  function createNode(
    database = target,
    url = 'external',
    backupFiles: 'on' | 'off' = 'on',
  ): BackupNode {
    return {
      ...createBackupNode({
        ...defaultConfig(),
        dataDir: createFolder(),
        postgresUrl: new Secret(url),
        backupFiles,
      }),
      openAccountsDatabase: async () => ({ target: database, close: async () => undefined }),
      openFiles: async () => ({ store, secret: SECRET }),
      openFileNameCipher: () => createFileNameCipher(SECRET),
      openKeyWrap: () => createSecretWrap(SECRET),
      readBegunEpoch: async () => ({
        clusterId: CLUSTER_ID,
        epoch: 9,
        shards: 2,
        completeUntilMs: 1000,
        starts: new Map([
          [0, 50],
          [1, 50],
        ]),
      }),
    };
  }

  async function backUp(node = createNode(), epoch = 1): Promise<Backup> {
    const timeMs = markTime();
    const lines = new LineChunker((part) => backups.store(part));
    const stored = await storeAccountsAndFiles({
      ...{ node, backups, throttle: { wait: async () => undefined } },
      known: await FileIndex.open(backups, (await backups.list()).backups.at(-1)),
      addFile: (file) => lines.add(JSON.stringify(file)),
    });
    const list = await lines.end();
    return backups.finish(() => ({
      number: timeMs,
      format: 1,
      id: new Date(timeMs).toISOString().replaceAll(/[-:]/g, ''),
      ...{ timeMs, endTimeMs: timeMs, version: '', nodeId: 1, epoch, key: 'key', list },
      ...{ files: 0, bytes: 0, newBytes: 0, logEnd: { segment: 0, offset: 0 }, ...stored },
    }));
  }

  /** By default, this restores data from before the revocation log, and undoes the later erasures. */
  async function restore(
    base: Backup,
    more: Partial<RestoreAccountsOptions> = {},
  ): Promise<RestoreReport['notices']> {
    return (await restoreWithReport(base, more)).notices;
  }

  async function restoreWithReport(
    base: Backup,
    more: Partial<RestoreAccountsOptions> = {},
  ): ReturnType<typeof restoreAccountsAndFiles> {
    const undoAfterMs = more.plan?.untilMs ?? base.timeMs;
    const report = await restoreAccountsAndFiles({
      ...{ node: createNode(), backups, log: NOOP_LOGGER, isPointInTime: true, ignoreLater: false },
      revocations: { ...NO_LOG, undoAfterMs },
      plan: { base, next: undefined, untilMs: base.timeMs },
      ...more,
    });
    if (isReadable) await connect();
    return report;
  }

  /** Like a server, this node lets a token catch up unless the account log records its revocation. */
  async function refresh(tokens: Tokens, times = 1, isRevokedInLog = false): Promise<Tokens> {
    const { identity } = await fixture.createNodeOnPool(live.stores, {}, SECRET, {
      isRevokedInLog: async () => isRevokedInLog,
    });
    let latest = tokens;
    for (let i = 0; i < times; i++) latest = (await identity.refresh(latest.refreshToken)).tokens;
    return latest;
  }

  async function verify(backup: Backup): Promise<void> {
    await verifyAccountsAndFiles({
      node: createNode(await fixture.createDatabase(), ''),
      backups,
      backup,
    });
  }

  async function erase(userId: UserId): Promise<void> {
    await live.identity.appUsers.delete(userId, { messages: true });
    await finishErasure(userId);
  }

  async function finishErasure(userId: UserId): Promise<void> {
    await live.stores.erasures.eraseAccount(userId, { keepsName: false });
    await live.stores.erasures.eraseRemainder(userId);
    await sql(`update erasures set stage = 'done', due_at = null`);
  }

  async function changePassword(tokens: Tokens): Promise<void> {
    await live.identity.changePassword(toCaller(tokens), {
      oldPassword: PASSWORD,
      newPassword: NEW_PASSWORD,
    });
    await live.stores.audit.append(
      live.acts.splice(0).map((act) => ({ ...act, timeMs: live.clock.nowMs() })),
    );
  }

  async function upload(content = randomBytes(100)): Promise<FileRef> {
    const key = randomUUID();
    await writeWholeFile(store, key, [content]);
    await sql(`insert into media values ('${key}', '${key}', null, 'file', '', '', ${content.length}, '', true, 'ready', '', '[]', ${now()}, ${now()});
      insert into media_uses values ('${key}', '${key}', '${key}', 0, 1, null, ${now()}, 'infinity')`);
    return { key, uploadId: '', sizeBytes: content.length };
  }

  async function remove(file: FileRef): Promise<void> {
    await sql(`update media set state = 'gone' where media_id = '${file.key}'; delete from media where state = 'gone';
      update parley_events.recorded set happened_at = ${now()} where subject = '${file.key}'`);
    await store.remove(file);
  }

  it('every durable table has a merge rule', async () => {
    const durable = [...TABLES].flatMap(([name, { kind }]) => (kind === 'durable' ? name : []));
    assert.deepEqual([...(await loadMergeRules()).keys()].sort(), durable.sort());
  });

  describe('with the revocation log', () => {
    const runSession = <T>(work: (session: DatabaseSession) => Promise<T>): Promise<T> =>
      withDatabase(createNode(), (database) => database.session(work));
    const runAll = async (statements: readonly string[]): Promise<void> => {
      isReadable = false;
      await runSession(async (session) => {
        for (const text of statements) await session.run(text);
      });
    };
    const select = (entries: readonly Revocation[], kind: string): Revocation[] =>
      entries.filter((entry) => entry.kind === kind);

    /** Starts an empty log, so that it has only the entries after the returned backup. */
    async function backUpBeforeChanges(): Promise<Backup> {
      await sql('delete from revocations');
      return backUp();
    }

    /** The fixture's clock is in the past, so the entries are later than every backup. */
    async function readLog(): Promise<readonly Revocation[]> {
      return (await runSession(readTableCopy))?.entries ?? [];
    }

    /** Includes the queued changes, as a destination does. */
    async function readCopiedLog(): Promise<readonly Revocation[]> {
      await runSession((session) => logQueuedChanges(session, 0));
      return readLog();
    }

    function restoreWithLog(
      base: Backup,
      entries: readonly Revocation[],
      {
        undo = [],
        isLogComplete = true,
        isPointInTime = true,
      }: {
        readonly undo?: readonly Revocation[];
        readonly isLogComplete?: boolean;
        readonly isPointInTime?: boolean;
      } = {},
    ): ReturnType<typeof restoreWithReport> {
      const marked = entries.map((entry) => ({ ...entry, isUndone: undo.includes(entry) }));
      const apply = entries.filter((entry) => !undo.includes(entry));
      return restoreWithReport(base, {
        isPointInTime,
        revocations: {
          apply,
          undo,
          isLogComplete,
          save: (session) => saveRevocations(session, marked),
        },
      });
    }

    it('every durable table has triggers for its declared kinds, or a reason why it cannot end access', async () => {
      const undeclared = [...TABLES].flatMap(([name, { kind, revocations }]) =>
        kind === 'durable' && revocations === undefined ? name : [],
      );
      assert.deepEqual(
        undeclared.toSorted(),
        Object.keys(NEVER_END_ACCESS)
          .flatMap((names) => names.split(' '))
          .toSorted(),
        'declare `revocations` and add triggers, or give the reason in NEVER_END_ACCESS',
      );
      const triggers =
        await sql(`select distinct tgrelid::regclass || ' ' || split_part(encode(tgargs, 'escape'), '\\000', 1)
        from pg_trigger where tgname like 'parley_revocation%'`);
      const declared = [...TABLES].flatMap(([table, { revocations }]) =>
        Object.keys(revocations?.kinds ?? {}).map((kind) => `${table} ${kind}`),
      );
      assert.deepEqual(new Set(triggers), new Set(declared));

      const ana = await signUp('ana');
      await sql(`create or replace function parley_revocation_trigger() returns trigger language plpgsql
        as $$ begin raise 'a token refresh ran a trigger'; end $$`);
      assert.notEqual((await refresh(ana, 2)).refreshToken, ana.refreshToken);
    });

    it('every kind of change survives a lost disk, and a point-in-time restore', async () => {
      await runAll(BEFORE_CHANGES);
      await upload();
      const base = await backUpBeforeChanges();
      await runAll([...REVERSIBLE_CHANGES, ...FINAL_CHANGES]);
      const [entries, expected] = [await readLog(), await sql(LIST_ACCESS)];
      assert.deepEqual(
        new Set(entries.map(({ kind }) => kind)),
        new Set(
          [...TABLES.values()].flatMap(({ revocations }) => Object.keys(revocations?.kinds ?? {})),
        ),
        'add a change of each new kind to access-changes.ts',
      );

      const { notices } = await restoreWithLog(base, entries);
      assert.deepEqual([notices.lostFiles, notices.pausedWebhooks], [undefined, undefined]);
      const rewound = await sql(LIST_ACCESS);
      const listTables = (one: unknown[], other: unknown[]): unknown[] =>
        one.filter((line) => !other.includes(line)).map((line) => String(line).split(' ')[0]);
      assert.deepEqual(listTables(rewound, expected), ['holds']);
      assert.deepEqual(listTables(expected, rewound), ['live_settings', 'user_group_members']);

      await loseEverything();
      for (const attempt of ['first', 'repeated']) {
        const report = await restoreWithLog(base, entries, { isPointInTime: false });
        assert.equal(report.notices.lostFiles, undefined, attempt);
        assert.deepEqual(await sql(LIST_ACCESS), expected, attempt);
        assert.equal((await readLog()).length, entries.length, 'the restore adds no entries');
      }
      assert.deepEqual(
        await sql(`select version::int from vault_entries where name = 'rotate'`),
        [1],
      );

      await loseEverything();
      await restore(base);
      await runSession((session) =>
        inTransaction(session, () =>
          applyAccountRevocations(session, { ...COMPLETE_LOG, apply: entries }),
        ),
      );
      assert.deepEqual(await sql(LIST_ACCESS), expected, 'without a merge');
    });

    it('an undo reverses each change, whether or not the database has it', async () => {
      await runAll(BEFORE_CHANGES);
      const [base, expected] = [await backUpBeforeChanges(), await sql(LIST_ACCESS)];
      await runAll(REVERSIBLE_CHANGES);
      const entries = await readLog();
      for (const database of ['surviving', 'restored', 'lost']) {
        if (database === 'lost') await loseEverything();
        const { revocations } = await restoreWithLog(base, entries, { undo: entries });
        assert.deepEqual(await sql(LIST_ACCESS), expected, database);
        for (const kind of ['application.deleted', 'webhook.removed', 'account.disabled'])
          assert.equal(revocations.get(select(entries, kind)[0]?.id ?? ''), 'applied', kind);
      }
    });

    it('an SSO identity that moved to a new account no longer opens the earlier one', async () => {
      const link = ({ userId }: Tokens): Promise<unknown> =>
        sql(
          `insert into provider_accounts (subject_hash, user_id) values ('a', '${toUuid('usr', userId)}')`,
        );
      await link(await signUp('ana'));
      const base = await backUpBeforeChanges();
      await sql('delete from provider_accounts');
      await link(await signUp('later'));
      const entries = await readLog();
      await loseEverything();
      await restoreWithLog(base, entries);
      assert.deepEqual(await sql('select user_id from provider_accounts'), []);
    });

    it('the provider checks resume for an account that was unlocked after the backup', async () => {
      await signUp('ana');
      await sql(`insert into provider_accounts (subject_hash, user_id, is_locked, check_due_at)
        select 'a', user_id, true, null from users`);
      const base = await backUpBeforeChanges();
      await sql('update provider_accounts set is_locked = false, check_due_at = now()');
      const entries = await readLog();
      await loseEverything();
      await restoreWithLog(base, entries);
      assert.deepEqual(
        await sql('select is_locked, check_due_at <= now() as is_due from provider_accounts'),
        [false, true],
      );
    });

    it('an entry that the database lost does not override a later change that it has', async () => {
      await signUp('ana');
      const base = await backUpBeforeChanges();
      await sql(`update users set role = 'admin'`);
      const lost = await readLog();
      await sql(`update users set role = ''`);
      await sql('delete from revocations');
      for (const role of ['admin', '']) await sql(`update users set role = '${role}'`);
      await restoreWithLog(base, [...lost, ...(await readLog())]);
      assert.deepEqual(await sql('select role from users'), ['']);
    });

    it('honest devices stay signed in, and revoked ones do not', async () => {
      const [ana, bob, cem] = [await signUp('ana'), await signUp('bob'), await signUp('cem')];
      const signIn = async (username: string): Promise<Tokens> =>
        (await live.identity.logIn({ username, password: PASSWORD }, ORIGIN)).tokens;
      const stolen = await signIn('ana');
      const base = await backUpBeforeChanges();
      await changePassword(ana);
      const [used, added, brief] = [
        await refresh(bob, 5),
        await signIn('bob'),
        await signUp('brief'),
      ];
      await live.identity.revokeSession(toCaller(brief), 'current');
      for (const timeMs of [markTime(), undefined])
        await live.stores.administration.setDisabled(cem.userId, timeMs);
      const entries = await readLog();
      assert.ok(
        entries.some(
          ({ subject }) =>
            subject['sessionId'] === stolen.sessionId && subject['userId'] === ana.userId,
        ),
      );

      await loseEverything();
      const { revocations } = await restoreWithLog(base, entries);
      const getOutcomes = (kind: string): unknown[] =>
        select(entries, kind).map(({ id }) => revocations.get(id));
      assert.deepEqual(getOutcomes('password.changed'), ['applied']);
      assert.deepEqual(getOutcomes('account.disabled'), ['unchanged']);
      await assert.rejects(logIn('ana'), { reason: 'LOGIN_FAILED' });
      assert.deepEqual(
        [await logIn('ana', NEW_PASSWORD), await logIn('cem')],
        [ana.userId, cem.userId],
      );
      await assert.rejects(refresh(stolen), { reason: 'SESSION_REVOKED' });
      await assert.rejects(refresh(ana), { reason: 'REFRESH_REUSED' });
      for (const tokens of [used, added]) await refresh(tokens);
      const rejected = await listRevokedSessions(
        { identity: live.identity, database: live.stores.database },
        0,
      );
      assert.ok(rejected.some(({ sessionId }) => sessionId === brief.sessionId));

      await loseEverything();
      await restoreWithLog(base, entries, { isLogComplete: false });
      await assert.rejects(refresh(used), { reason: 'TOKEN_INVALID' });
      await assert.rejects(refresh(added), { reason: 'SESSION_REVOKED' });
      await assert.rejects(logIn('cem'), ParleyError);
    });

    it('undoing one entry undoes its side effects, but no later revocation', async () => {
      const [ana, bob] = [await signUp('ana'), await signUp('bob')];
      await sql(`insert into signup_codes (code_hash, uses_left, created_at, created_by)
        values ('a', 1, now(), '${toUuid('usr', ana.userId)}')`);
      const base = await backUpBeforeChanges();
      await live.stores.administration.setDisabled(ana.userId, markTime());
      for (const timeMs of [markTime(), undefined, markTime()])
        await live.stores.administration.setDisabled(bob.userId, timeMs);
      const entries = await readLog();
      const chosen = select(entries, 'account.disabled').toSorted(
        (a, b) => a.position - b.position,
      );
      await restoreWithLog(base, entries, {
        undo: listRelatedEntries(entries, chosen.slice(0, 2)),
      });
      assert.equal(await logIn('ana'), ana.userId);
      assert.deepEqual(await sql('select revoked_at from signup_codes'), [null]);
      await assert.rejects(logIn('bob'), ParleyError);
    });

    it('only the chosen erasure is undone, and the log keeps none of the erased values', async () => {
      const [ana, bob] = [await signUp('ana'), await signUp('bob')];
      const base = await backUpBeforeChanges();
      for (const { userId } of [ana, bob]) await erase(userId);
      const entries = await readLog();
      assert.deepEqual(
        new Set(entries.map(({ kind }) => kind)),
        new Set(['session.revoked', 'account.erased']),
      );
      const undo = select(entries, 'account.erased').filter(
        ({ subject }) => subject['userId'] === ana.userId,
      );
      for (const database of ['surviving', 'lost']) {
        if (database === 'lost') await loseEverything();
        const { notices, revocations } = await restoreWithLog(base, entries, { undo });
        assert.deepEqual(notices.erasedAgain?.ids, [bob.userId], database);
        assert.equal(revocations.get(undo[0]?.id ?? ''), 'applied');
        assert.equal(await logIn('ana'), ana.userId);
        await assert.rejects(refresh(ana), { reason: 'SESSION_REVOKED' });
        await assert.rejects(logIn('bob'), { reason: 'LOGIN_FAILED' });
      }
      live.clock.wallOffsetMs += 10_000;
      await erase(ana.userId);
      await restoreWithLog(base, entries, { undo });
      await assert.rejects(logIn('ana'), { reason: 'LOGIN_FAILED' });
    });

    it('an undone erasure does not bring back a password whose change it removed from the log', async () => {
      const ana = await signUp('ana');
      const base = await backUpBeforeChanges();
      await changePassword(ana);
      await erase(ana.userId);
      await runSession((session) => eraseSecrets(session, ana.userId));
      const entries = await readLog();
      await loseEverything();
      await restoreWithLog(base, entries, { undo: select(entries, 'account.erased') });
      await assert.rejects(logIn('ana'), { reason: 'LOGIN_FAILED' });
    });

    it('a later application user or SSO user returns with the same ID, and stays disabled', async () => {
      const upsert = (id: string, patch: AppUserPatch = {}): Promise<unknown> =>
        live.identity.appUsers.upsert(BUILT_IN, new Map([[id, patch]]));
      const find = (...ids: string[]): Promise<readonly AppUser[]> =>
        live.identity.appUsers.find(BUILT_IN, ids);
      const link = ({ userId: id }: Tokens): Promise<unknown> =>
        sql(`insert into provider_accounts values ('a', '${toUuid('usr', id)}')`);
      const predecessor = await signUp('bob');
      await link(predecessor);
      await upsert('reused');
      const base = await backUpBeforeChanges();
      for (const user of [predecessor, ...(await find('reused'))]) await erase(user.userId);
      await upsert('reused', { isSuspended: true });
      const successor = await signUp('bob');
      const { userId } = successor;
      await link(successor);
      await live.stores.administration.setDisabled(userId, markTime());
      await upsert('disabled');
      for (const id of ['disabled', 'at-once', 'enabled', 'erased'])
        await upsert(id, { isSuspended: true });
      await upsert('enabled', { isSuspended: false });
      await readCopiedLog();
      for (const user of await find('erased')) await erase(user.userId);
      const describeUsers = async (): Promise<string[]> =>
        (await find('disabled', 'at-once', 'enabled', 'erased', 'reused'))
          .map((user) => `${user.userId} ${user.external.id} ${user.isSuspended}`)
          .toSorted();
      const users = await describeUsers();
      assert.equal(users.length, 4);
      const linked = `select user_id, sealed, username_key, beginnings::text, suspended_at
        from users join provider_accounts using (user_id)`;
      const [entries, expected] = [await readCopiedLog(), await sql(linked)];

      await loseEverything();
      for (const attempt of ['first', 'repeated']) {
        await restoreWithLog(base, entries, { isPointInTime: false });
        assert.deepEqual(await sql(linked), expected, attempt);
        assert.deepEqual(await describeUsers(), users, attempt);
        assert.equal((await sql('select 1 from app_revocations')).length, 2, 'JWTs stay revoked');
      }
    });

    it('a later SSO user whose username is taken in the backup returns under a generated name', async () => {
      const predecessor = await signUp('bob');
      const base = await backUpBeforeChanges();
      await sql('update users set username_key = null');
      const { userId } = await signUp('bob');
      await sql(`insert into provider_accounts values ('a', '${toUuid('usr', userId)}')`);
      await live.stores.administration.setDisabled(userId, markTime());
      const entries = await readCopiedLog();
      await loseEverything();
      for (const attempt of ['first', 'repeated']) {
        const { notices } = await restoreWithLog(base, entries, { isPointInTime: false });
        const linked = `select user_id, suspended_at is not null from users join provider_accounts using (user_id)`;
        assert.deepEqual(await sql(linked), [toUuid('usr', userId), true], attempt);
        if (attempt === 'first') assert.deepEqual(notices.renamedAccounts?.ids, [userId]);
        assert.equal(await logIn('bob'), predecessor.userId);
      }
      const username = userId.replace('usr_', 'user.');
      assert.equal((await live.stores.administration.findUser({ username }))?.userId, userId);
    });

    it('a recovery undoes a disabling that the entry of the new account includes', async () => {
      await signUp('ana');
      const base = await backUpBeforeChanges();
      for (const id of ['mistake', 'spammer'])
        await live.identity.appUsers.upsert(BUILT_IN, new Map([[id, { isSuspended: true }]]));
      const [mistake] = await live.identity.appUsers.find(BUILT_IN, ['mistake']);
      const entries = await readCopiedLog();
      const undo = select(entries, 'account.disabled').filter(
        ({ subject }) => subject['userId'] === mistake?.userId,
      );
      const apply = entries.filter((entry) => !undo.includes(entry));
      await loseEverything();
      await restore(base);
      await runSession((session) =>
        inTransaction(session, () =>
          applyAccountRevocations(session, { ...COMPLETE_LOG, apply, undo }),
        ),
      );
      const users = await live.identity.appUsers.find(BUILT_IN, ['mistake', 'spammer']);
      assert.deepEqual(users.map((user) => `${user.external.id} ${user.isSuspended}`).toSorted(), [
        'mistake false',
        'spammer true',
      ]);
    });

    it('a replaced refresh token stays invalid, and one entry has all refreshes', async () => {
      const [ana, bob, cem] = [await signUp('ana'), await signUp('bob'), await signUp('cem')];
      const base = await backUpBeforeChanges();
      const [copied, bobs] = [await refresh(ana, 2), await refresh(bob, 5)];
      await refresh(copied, 2);
      // The device has used a token of a later signing key.
      await sql(`update sessions set refresh_count = 2, key_generation = 2
        where user_id = '${toUuid('usr', cem.userId)}'`);
      assert.deepEqual(await sql('select count(*)::int from refreshed_sessions'), [3]);
      const entries = await readCopiedLog();
      assert.equal(entries.length, 1);
      const unlogged = await refresh(bobs, 5);

      await loseEverything();
      await restoreWithLog(base, entries);
      for (const replaced of [copied, cem])
        await assert.rejects(refresh(replaced), { reason: 'REFRESH_REUSED' });
      await refresh(unlogged, 2);

      await loseEverything();
      await restoreWithLog(base, entries, { isLogComplete: false });
      await assert.rejects(refresh(bobs), { reason: 'TOKEN_INVALID' });
    });

    it('keeps refreshes queued until the earlier ones are copied', async () => {
      let ana = await signUp('ana');
      const countAfterRefresh = async (copied: number): Promise<number> => {
        ana = await refresh(ana);
        await runSession((session) => logQueuedChanges(session, copied));
        await sql('update revocations set copy_order = 5 where copy_order is null');
        return select(await readLog(), 'session.refreshed').length;
      };
      assert.equal(await countAfterRefresh(0), 1);
      assert.equal(await countAfterRefresh(4), 1, 'the destination rejected the write');
      assert.deepEqual(await sql('select count(*)::int from refreshed_sessions'), [1]);
      assert.equal(await countAfterRefresh(5), 2);
    });

    it('saves only the undone refreshes, without their sessions', async () => {
      await refresh(await signUp('ana'));
      const [entry] = select(await readCopiedLog(), 'session.refreshed');
      assert.ok(entry);
      await sql('delete from revocations');
      const undone = { ...entry, id: 'undone', isUndone: true };
      await runSession((session) => saveRevocations(session, [entry, undone]));
      const saved = (await readLog()).map(({ id, detail, isUndone }) => [id, detail, isUndone]);
      assert.deepEqual(saved, [['undone', {}, true]]);
    });

    it('removes queued changes from the table an hour after they were copied', async () => {
      await refresh(await signUp('ana'));
      await readCopiedLog();
      await sql(
        `update revocations set copy_order = 5, happened_at = now() - interval '61 minutes'`,
      );
      const listKept = async (copied: number): Promise<boolean[]> => {
        await runSession((session) => logQueuedChanges(session, copied));
        const kinds = (await readLog()).map(({ kind }) => kind);
        return ['session.started', 'session.refreshed'].map((kind) => kinds.includes(kind));
      };
      assert.deepEqual(await listKept(4), [true, true]);
      assert.deepEqual(await listKept(5), [true, false]);
    });

    it('an application user keeps a later role, and only a change of the role is logged', async () => {
      const upsert = (patch: AppUserPatch): Promise<unknown> =>
        live.identity.appUsers.upsert(BUILT_IN, new Map([['courier', patch]]));
      await upsert({ displayName: 'Before', appRole: 'moderator' });
      const base = await backUpBeforeChanges();
      await upsert({ displayName: 'After' });
      await upsert({ appRole: DEFAULT_ROLE });
      const entries = await readLog();
      assert.deepEqual(
        entries.map(({ kind }) => kind),
        ['app-role.changed'],
      );
      for (const database of ['surviving', 'lost']) {
        if (database === 'lost') await loseEverything();
        await restoreWithLog(base, entries);
        const [user] = await live.identity.appUsers.find(BUILT_IN, ['courier']);
        assert.deepEqual([user?.displayName, user?.external.role], ['Before', undefined], database);
      }
    });
  });

  it('credentials that only a much later backup revokes stay revoked, unless it is ignored', async () => {
    const ana = await signUp('ana');
    const id = toUuid('usr', ana.userId);
    await sql(`insert into recovery_codes values ('${id}', 'a'); insert into account_keys values ('${id}', 'a', 'a', now());
      insert into key_packages values ('${id}', 'a', 'a', now()); insert into service_tokens values ('${id}', 'shop', 'a', 'server', ${now()})`);
    const base = await backUp();
    await backUp();
    await changePassword(ana);
    await live.identity.revokeSession(toCaller(ana), 'current');
    await sql(`delete from recovery_codes; update key_packages set package = null; update service_tokens set revoked_at = ${now()};
      update sessions set announced_at = revoked_at`);
    await backUp();
    await loseEverything();
    assert.deepEqual(await restore(base), { revokedTokens: { count: 1, ids: ['shop'] } });
    await assert.rejects(logIn('ana'), { reason: 'LOGIN_FAILED' });
    await assert.rejects(live.identity.refresh(ana.refreshToken), { reason: 'SESSION_REVOKED' });
    assert.equal((await live.identity.listPendingRevocations(10)).length, 1);
    assert.equal(await logIn('ana', NEW_PASSWORD), ana.userId);
    assert.deepEqual(
      await sql('select code_hash from recovery_codes union all select package from key_packages'),
      [null],
    );
    assert.partialDeepStrictEqual(await live.stores.audit.verify(''), { fault: '', entries: 3 });

    await assert.rejects(restore(base, { ignoreLater: true }), /specify an empty database/);
    await loseEverything();
    await restore(base, { ignoreLater: true });
    assert.equal(await logIn('ana'), ana.userId);
    // That database is older than the newest backup, so it must not win.
    await restore(base);
    await assert.rejects(logIn('ana'), { reason: 'LOGIN_FAILED' });
  });

  it('a restore reports and signs out the devices that were used after the backup', async () => {
    const [used, idle, guest, out] = [
      await signUp('used'),
      await signUp('idle'),
      await signUp('guest'),
      await signUp('out'),
    ];
    await live.identity.logIn({ username: 'used', password: PASSWORD }, ORIGIN);
    await live.identity.revokeSession(toCaller(out), 'current');
    const [app, expired] = [await signUp('app'), await signUp('expired')];
    const whose = ({ userId }: Tokens): string => `where user_id = '${toUuid('usr', userId)}'`;
    await sql(`update users set kind = 'guest' ${whose(guest)}; update users set external_key = 'a' ${whose(app)};
      update sessions set last_seen_at = ${now()}::timestamptz - interval '25 hours' ${whose(idle)};
      update sessions set refresh_expires_at = '2020-01-01' ${whose(expired)}`);
    const base = await backUp();
    const [ahead, later] = [await refresh(used), await signUp('later')];
    await loseEverything();
    const expected = {
      ...{ source: 'backup', backupTimeMs: base.timeMs, areKept: false },
      users: { signedIn: 2, active: 1 },
      guests: { signedIn: 1, active: 1 },
      applicationUsers: { signedIn: 1, active: 1 },
    };
    // The repeat finds a database, which still has only the backup's sessions.
    for (const isPointInTime of [false, true])
      assert.deepEqual((await restoreWithReport(base, { isPointInTime })).sessions, expected);
    await assert.rejects(refresh(ahead), { reason: 'TOKEN_INVALID' });
    await assert.rejects(refresh(later), { reason: 'SESSION_REVOKED' });
    await refresh(idle);
  });

  it('kept sessions survive any number of refreshes, unless a backup or the log has their revocation', async () => {
    const [ana, bob, cem] = [await signUp('ana'), await signUp('bob'), await signUp('cem')];
    const base = await backUp();
    await live.identity.revokeSession(toCaller(cem), 'current');
    const newest = await backUp();
    const copy = await refresh(ana, 5);
    const [anas, bobs, later] = [
      await refresh(copy, 20),
      await refresh(bob),
      await signUp('later'),
    ];
    await loseEverything();
    await restore(base);
    assert.partialDeepStrictEqual(
      (await restoreWithReport(base, { revocations: { ...NO_LOG, isLogComplete: true } })).sessions,
      {
        ...{ source: 'backup', backupTimeMs: newest.timeMs, areKept: true },
        users: { signedIn: 2 },
      },
    );
    for (const ended of [cem, later])
      await assert.rejects(refresh(ended), { reason: 'SESSION_REVOKED' });
    await assert.rejects(refresh(bobs, 1, true), { reason: 'SESSION_REVOKED' });
    // An older copy that arrives first neither displaces the device nor stays unnoticed.
    const copied = await refresh(copy);
    await refresh(anas, 2);
    await assert.rejects(refresh(copied), { reason: 'REFRESH_REUSED' });

    await restore(base);
    await assert.rejects(refresh(bobs), { reason: 'TOKEN_INVALID' });
  });

  it('a surviving database keeps every device signed in', async () => {
    const ana = await signUp('ana');
    const base = await backUp();
    const [ahead, later] = [await refresh(ana, 5), await signUp('later')];
    for (const isPointInTime of [false, true])
      assert.equal((await restoreWithReport(base, { isPointInTime })).sessions?.source, 'database');
    for (const tokens of [ahead, later]) await refresh(tokens);
  });

  it('a backup keeps the count of reused refresh tokens', async () => {
    const { sessionId } = await signUp('ana');
    for (const count of [1, 2]) await live.stores.sessions.countReuse(sessionId, count);
    const base = await backUp();
    await loseEverything();
    await restore(base);
    assert.equal(await live.stores.sessions.countReuse(sessionId, 3), 3);
  });

  it('only accounts erased after the restore point return, and a repeat can erase them again', async () => {
    const [early, late, changed] = [
      await signUp('early'),
      await signUp('late'),
      await signUp('changed'),
    ];
    const base = await backUp();
    await erase(early.userId);
    const brief = await signUp('brief');
    const untilMs = markTime();
    await erase(brief.userId);
    const plan = { base, next: await backUp(), untilMs };
    await changePassword(changed);
    for (const { userId } of [late, changed]) await erase(userId);

    const notices = await restore(base, { plan });
    assert.deepEqual(
      new Set(notices.returnedAccounts?.ids),
      new Set([late.userId, changed.userId]),
    );
    assert.deepEqual(notices.lostAccounts?.ids, [brief.userId]);
    assert.deepEqual(notices.lockedAccounts?.ids, [changed.userId]);
    assert.equal(await logIn('late'), late.userId);
    await assert.rejects(live.identity.refresh(late.refreshToken), { reason: 'SESSION_REVOKED' });
    for (const name of ['early', 'changed'])
      await assert.rejects(logIn(name), { reason: 'LOGIN_FAILED' });
    assert.deepEqual((await restore(base, { plan })).returnedAccounts, notices.returnedAccounts);

    assert.equal((await restore(base, { plan, revocations: NO_LOG })).erasedAgain?.count, 3);
    await assert.rejects(logIn('late'), { reason: 'LOGIN_FAILED' });
    const stages = [early, brief, late].map(
      async ({ userId }) => (await live.stores.erasures.find(userId))?.stage,
    );
    assert.deepEqual(await Promise.all(stages), ['done', 'rest', 'chats']);
  });

  it('an erasure stays if the manifest that follows it is unreadable', async () => {
    const [early, late] = [await signUp('early'), await signUp('late')];
    const base = await backUp();
    await erase(early.userId);
    await backups.storage.write(`backups/${(await backUp()).id}.json`, Buffer.from('damaged'));
    await erase(late.userId);
    const notices = await restore(base, { isPointInTime: false });
    assert.deepEqual(notices.returnedAccounts?.ids, [late.userId]);
    assert.deepEqual(notices.erasedAgain?.ids, [early.userId]);
  });

  for (const order of ['before', 'after'])
    it(`an erasure stays undone if a backup from ${order} it replaces damaged accounts`, async () => {
      const { userId } = await signUp('ana');
      const base = await backUp();
      await erase(userId);
      if (order === 'after') await backUp();
      const shared = (await backups.list()).backups.flatMap(({ accounts }) => accounts);
      await restore(base);
      live.clock.wallOffsetMs += 10_000;
      const newest = await backUp(createNode(), 9);
      for (const part of newest.accounts)
        if (!shared.includes(part)) await backups.storage.remove(getPartPath(part));
      assert.equal((await restore(newest, { isPointInTime: false })).damagedBackups?.count, 1);
      assert.equal(await logIn('ana'), userId);
    });

  it('a spammer who is erased again also loses their channels again', async () => {
    const { userId } = await signUp('max');
    const base = await backUp();
    await erase(userId);
    await live.stores.erasures.markSpammer(userId, markTime());
    await backUp();
    await loseEverything();
    await restore(base);
    assert.deepEqual(await sql('select 1 from erasures'), []);
    await restore(base, { revocations: NO_LOG });
    assert.deepEqual(await sql('select is_spammer, due_at is not null from erasures'), [
      true,
      true,
    ]);
  });

  it('sends no invitation that was queued in the backup until an admin sends it again', async () => {
    const administer = (): Administration =>
      new Administration({
        ...{ stores: live.stores, passwords: fixture.passwords, clock: live.clock },
        ...{ onRevoked: () => undefined, clearFailures: () => undefined, erasedMs: 1000 },
        ...{ mailer: { send: async () => undefined }, publicUrl: 'https://chat.example' },
      });
    const people = ['new', 'old'].map((name) => ({
      ...{ key: name, username: name, displayName: name, email: `${name}@example.org` },
      ...{ bot: false, gone: false },
    }));
    const imported = await administer().importUsers({ source: 'slack', people, existing: 'same' });
    const ids = imported.accounts.map(({ userId }) => userId);
    async function queue(userIds: readonly UserId[]): Promise<void> {
      await administer().claims.queue({ userIds, resend: false, language: '' });
      await administer().invitations.mail({
        emails: ['zoe@example.org'],
        language: '',
        allowPartial: false,
        queue: true,
      });
    }
    // The second user stays in the queue of 0.5.0.
    await sql('update account_claims set mail_due_at = now()');
    await queue(ids.slice(0, 1));

    const notices = await restore(await backUp());
    const { claims, invitations } = administer();
    await claims.adoptOldEntry();
    assert.equal(await invitations.mailNext(), undefined);
    assert.deepEqual([notices.unsentInvites?.count, notices.unsentClaims?.count], [1, 2]);
    await queue(ids);
    for (const result of ['sent', 'sent', 'sent', undefined])
      assert.equal(await invitations.mailNext(), result);
  });

  it('an unclaimed account returns with its invitation address, and without its links', async () => {
    const administer = (): Administration =>
      new Administration({
        ...{ stores: live.stores, passwords: fixture.passwords, clock: live.clock },
        ...{ onRevoked: () => undefined, clearFailures: () => undefined, erasedMs: 1000 },
        ...{ mailer: undefined, publicUrl: '' },
      });
    const claim = (username: string, inviteCode = '') =>
      live.identity.signUp({ username, password: PASSWORD, inviteCode }, ORIGIN);
    const names = ['early', 'late', 'old', 'corrected'];
    const people = names.map((name) => ({
      ...{ key: name, username: name, displayName: name, email: `${name}@example.org` },
      ...{ bot: false, gone: false },
    }));
    const { claims, privacy } = administer();
    const imported = await administer().importUsers({ source: 'slack', people, existing: 'same' });
    const ids = imported.accounts.map(({ userId }) => userId);
    const [early, late, old, corrected] = ids as [UserId, UserId, UserId, UserId];
    const codes = await claims.createCodes(ids);
    // In 0.3.0, a code named no account, and an account had no invitation row.
    await sql(`update signup_codes set user_id = null; update account_claims set mailed_at = now();
      delete from account_claims where user_id = '${toUuid('usr', old)}'`);
    await claims.revoke(early);
    const base = await backUp();
    for (const userId of [late, old]) await claims.revoke(userId);
    await claims.setEmail(corrected, 'right@example.org');
    const act = { act: 'admin.set-claim-email', about: corrected, outcome: 'done' } as const;
    await live.stores.audit.append(
      [act, { ...act, act: 'admin.revoke-claim', about: late } as const].map((entry) => ({
        ...entry,
        ...{ by: 'root', from: '', timeMs: markTime() },
      })),
    );
    for (const userId of ids) {
      await privacy.erase(userId, { operator: '', messages: false });
      await finishErasure(userId);
    }

    assert.equal((await restore(base)).returnedAccounts?.count, 4);
    await live.stores.administration.setDisabled(corrected, undefined);
    for (const [i, name] of names.entries())
      await assert.rejects(claim(name, codes[i]), ParleyError, `the revoked link of ${name}`);
    const invitees = await administer().claims.list('', 10);
    assert.deepEqual(
      Object.fromEntries(
        invitees.map((one) => [one.username, [one.email, one.state, one.mailTimeMs]]),
      ),
      {
        early: ['early@example.org', 'revoked', undefined],
        late: ['late@example.org', 'revoked', undefined],
        old: ['', 'new', undefined],
        corrected: ['', 'new', undefined],
      },
    );
    const [code] = await administer().claims.createCodes([late]);
    assert.equal((await claim('late', code)).tokens.userId, late);
  });

  it('a reused username or external ID stays with its new owner, and profile edits are undone', async () => {
    const upsert = async (id: string, displayName: string): Promise<UserId> => {
      const users = await live.identity.appUsers.upsert(BUILT_IN, new Map([[id, { displayName }]]));
      return (users.get(id) as AppUser).userId;
    };
    const ana = await signUp('ana');
    const [free, reused, edited] = [
      await upsert('free', 'F'),
      await upsert('reused', 'R'),
      await upsert('edited', 'E'),
    ];
    const base = await backUp();
    for (const userId of [ana.userId, free, reused]) await erase(userId);
    const [newAna, newOwner] = [await signUp('ana'), await upsert('reused', 'New')];
    await upsert('edited', 'Mistake');
    const notices = await restore(base);
    assert.deepEqual(
      [notices.renamedAccounts?.ids, notices.detachedAccounts?.ids],
      [[ana.userId], [reused]],
    );
    assert.equal(await logIn('ana'), newAna.userId);
    assert.equal(await logIn(ana.userId.replace('usr_', 'user.')), ana.userId);
    const found = await live.identity.appUsers.find(BUILT_IN, ['free', 'reused', 'edited']);
    assert.deepEqual(
      Object.fromEntries(found.map((user) => [user.userId, [user.displayName, user.isSuspended]])),
      { [free]: ['F', false], [newOwner]: ['New', false], [edited]: ['E', false] },
    );
  });

  it('emoji, user data, holds, webhooks and settings return', async () => {
    const id = toUuid('usr', (await signUp('ana')).userId);
    await sql(`insert into custom_emoji values ('a', '${id}', 'a', 'a', ${now()});
      insert into user_data values ('${id}', 'draft', 'a', 'a', false, 1); insert into holds values ('${id}', 'usr', 'a', ${now()});
      insert into parley_webhooks.webhooks values ('${id}', '', '{}', ${now()}, 'a', null, null, 'a')`);
    const base = await backUp();
    await sql(`delete from custom_emoji; delete from holds; delete from parley_webhooks.webhooks;
      update user_data set is_deleted = true, encrypted = 'b', revision = 2; insert into live_settings values ('historyMs', '1', ${now()})`);
    assert.deepEqual(Object.keys(await restore(base, { isPointInTime: false })), [
      'pausedWebhooks',
      'returnedUserHolds',
    ]);
    const state = `select is_deleted, revision > 2 as is_news, value, paused_at is not null and not is_removed as is_paused
      from custom_emoji, user_data, holds, live_settings, parley_webhooks.webhooks`;
    assert.deepEqual(await sql(state), [true, false, '1', true]);
    assert.deepEqual((await restore(base)).rewoundSettings?.ids, ['historyMs']);
    assert.deepEqual(await sql(state), [false, true, null, true]);
  });

  it('user groups return with their members, unless their handle was reused', async () => {
    const [{ userId: ana }, { userId: bob }] = [await signUp('ana'), await signUp('bob')];
    const table = (): UserGroupTable =>
      new UserGroupTable({
        database: live.stores.database,
        cipher: live.stores.cipher,
        clock: live.clock,
      });
    const put = (handle: string, userId: string): Promise<string> =>
      table().create({ handle, name: '', ssoGroup: '', userIds: [userId], replace: true });
    const list = async (): Promise<string[]> =>
      (await table().list()).map(({ handle, userIds }) => [handle, ...userIds].join(' '));
    await put('changed', ana);
    const removed = [await put('deleted', ana), await put('group', ana), await put('user', ana)];
    const base = await backUp();
    for (const id of removed) await table().delete(id);
    await Promise.all([put('changed', bob), put('group', bob), signUp('user')]);
    const next = await backUp();
    await restore(base, { isPointInTime: false });
    assert.deepEqual(await list(), [`changed ${bob}`, `deleted ${ana}`, `group ${bob}`]);
    await restore(base);
    assert.deepEqual(await list(), [`changed ${ana}`, `deleted ${ana}`, `group ${bob}`]);
    await restore(base, { plan: { base, next, untilMs: next.timeMs } });
    assert.deepEqual(await list(), [`changed ${bob}`, `deleted ${ana}`, `group ${bob}`]);
  });

  it('a scheduled message that was sent while the backup ran gets its text from the backup before', async () => {
    const id = toUuid('usr', (await signUp('ana')).userId);
    const schedule = (item: string): Promise<unknown> =>
      sql(`insert into scheduled_items (user_id, item_id, kind, conversation_id, lane, encrypted, due_at, created_at)
        values ('${id}', '${item}', 'message', '${id}', '${id}', 'text', ${now()}, ${now()})`);
    await schedule(id);
    await backUp();
    const lost = randomUUID();
    await schedule(lost);
    await sql(
      `update scheduled_items set state = 'sent', encrypted = null, client_seq = ${(live.clock.nowMs() + 1500) * 1000}`,
    );
    const base = await backUp();
    await loseEverything();
    assert.deepEqual((await restore(base)).lostScheduled?.ids, [lost]);
    assert.deepEqual(
      await sql(`select encrypted from scheduled_items where state = 'pending' and client_seq < 0`),
      [Buffer.from('text')],
    );
  });

  it('a file deleted after the restore point returns with its reference, and a failed attempt changes no row', async () => {
    await signUp('ana');
    const content = randomBytes(PART_BYTES + 70_000);
    const [early, late] = [await upload(), await upload(content)];
    const base = await backUp();
    await remove(early);
    const untilMs = markTime();
    await remove(late);
    const plan = { base, next: await backUp(), untilMs };
    const put = store.put.bind(store);
    store.put = () => Promise.reject(new Error('disk failure'));
    await assert.rejects(restore(base, { plan }), /could not be restored \(.*disk failure/);
    assert.deepEqual(await sql('select media_id from media'), []);
    store.put = put;
    assert.deepEqual(await restore(base, { plan }), {});
    assert.deepEqual(await sql('select media_id from media join media_uses using (media_id)'), [
      late.key,
    ]);
    assert.ok(content.equals(await buffer(store.read(late))));
    assert.equal(await store.has(early), false);
  });

  it('the file of a discarded message is kept for a resend', async () => {
    await signUp('ana');
    const base = await backUp();
    const { key } = await upload();
    await restore(base, { isPointInTime: false });
    assert.deepEqual(
      await sql(
        `select media_id from media_uses where check_at between now() + '1 day' and now() + '8 days'`,
      ),
      [key],
    );
  });

  it('a scheduled message that was pruned after the next backup is not sent', async () => {
    const id = toUuid('usr', (await signUp('ana')).userId);
    await sql(`insert into scheduled_items (user_id, item_id, kind, conversation_id, lane, encrypted, due_at)
      values ('${id}', '${id}', 'message', '${id}', '${id}', 'text', now())`);
    const plan = { base: await backUp(), untilMs: markTime(), next: await backUp() };
    await sql('delete from scheduled_items');
    await restore(plan.base, { plan });
    assert.deepEqual(await sql('select state from scheduled_items'), ['failed']);
  });

  it('a database that has diverged from the backup is refused', async () => {
    const record = (): Promise<unknown> =>
      live.stores.audit.append([
        { act: 'test', by: '', from: '', about: '', outcome: 'done', timeMs: markTime() },
      ]);
    const ana = await signUp('ana');
    await record();
    const dump = await backUp();
    live.clock.wallOffsetMs += 60_000;
    await changePassword(ana);
    const newest = await backUp();
    await loseEverything();
    await restore(dump, { ignoreLater: true });
    // Its latest change first precedes the backup's, and then follows it.
    for (const offsetMs of [30_000, 120_000]) {
      live.clock.wallOffsetMs = offsetMs;
      await record();
      await assert.rejects(restore(newest), /each have changes that the other lacks/);
    }
  });

  for (const wasNoticed of [false, true])
    it(`an older database with the same timestamps is replaced${wasNoticed ? ', also after a node noticed it' : ''}`, async () => {
      await signUp('ana');
      await sql(`insert into signup_codes values ('code', 1, now())`);
      await raiseCounter(live.stores.database, 1, {});
      const dump = await backUp();
      await sql('update signup_codes set uses_left = 0');
      const known = await raiseCounter(live.stores.database, 1, {});
      const newest = await backUp();
      await loseEverything();
      await restore(dump, { ignoreLater: true });
      if (wasNoticed) await recordRollback(live.stores.database, known, false);
      await restore(newest);
      assert.deepEqual(await sql('select uses_left from signup_codes'), [0]);
    });

  it('a newer database keeps its revocations after a clock was ahead', async () => {
    await signUp('ana');
    await sql(`update sessions set last_seen_at = now() + interval '1 year'`);
    await raiseCounter(live.stores.database, 1, {});
    const backup = await backUp();
    await sql('update sessions set last_seen_at = now(), revoked_at = now()');
    await raiseCounter(live.stores.database, 1, {});
    await restore(backup);
    assert.deepEqual(await sql('select 1 from sessions where revoked_at is null'), []);
  });

  it('a backup test does not blame the file store for damage at the destination', async () => {
    await upload();
    const backup = await backUp();
    for await (const { parts } of backups.listFiles(backup))
      for (const part of parts) await backups.storage.remove(getPartPath(part));
    backups = new BackupStore(backups.storage, backups.key);
    await assert.rejects(
      verify(backup),
      /the damage affects uploaded files \(1, such as med_\w+\)$/,
    );
  });

  it('a file that the destination has lost is stored again by the next backup', async () => {
    const file = await upload();
    await damageFile(await backUp(), file);
    backups = new BackupStore(backups.storage, backups.key);
    const next = await backUp();
    await loseEverything();
    await restore(next);
    assert.equal(await store.has(file), true);
  });

  it('a missing file fails the backup test, but a file deleted during the backup does not', async () => {
    const [kept, deleted] = [await upload(), await upload()];
    const read = store.read.bind(store);
    const reads: string[] = [];
    store.read = async function* (file, range) {
      reads.push(file.key);
      if (file.key === deleted.key) await remove(deleted);
      yield* read(file, range);
    };
    const first = await backUp();
    assert.equal(first.missingFiles, 0);
    await verify(first);
    const missing = await upload();
    await store.remove(missing);
    const second = await backUp();
    assert.equal(second.missingFiles, 1);
    assert.deepEqual(reads.slice(2), [missing.key]);
    const mediaId = readId('med', { id: missing.key }, 'id');
    await assert.rejects(
      verify(second),
      new RegExp(`missing from the backup \\(1, such as ${mediaId}`),
    );
    const without = await backUp(createNode(target, 'external', 'off'));
    assert.equal(without.mediaBytes, 0);
    await verify(without);
    await loseEverything();
    assert.deepEqual((await restore(second)).lostFiles?.ids, [mediaId]);
    assert.ok(await store.has(kept));
  });

  async function damageFile(backup: Backup, { key }: Pick<FileRef, 'key'>): Promise<void> {
    const parts: string[] = [];
    for await (const file of backups.listFiles(backup))
      if (file.path.includes(`/${key}`)) parts.push(...file.parts);
    await backups.storage.remove(getPartPath(parts.at(-1) ?? assert.fail()));
  }

  it('a damaged file is lost only with the file store, even if its time is in the future', async () => {
    await signUp('ana');
    const [large, photo] = [await upload(randomBytes(PART_BYTES + 1)), await upload()];
    const thumbnail = { key: `thumb-${photo.key}` };
    await writeWholeFile(store, thumbnail.key, [randomBytes(10)]);
    await sql(`update media set renditions = '[{"name":"thumb","sizeBytes":10}]' where media_id = '${photo.key}';
      update media set created_at = created_at + interval '1 day' where media_id = '${large.key}'`);
    const base = await backUp();
    for (const file of [large, thumbnail]) await damageFile(base, file);
    assert.equal((await restore(base)).lostFiles, undefined);
    await loseEverything();
    assert.deepEqual((await restore(base)).lostFiles?.ids, [
      readId('med', { id: large.key }, 'id'),
    ]);
    assert.deepEqual([await store.has(large), await store.has(photo)], [false, true]);
    assert.deepEqual(await sql('select state from media order by size_bytes'), [
      'processing',
      'ready',
    ]);
  });

  it('an outage of the destination is not reported as a damaged file', async () => {
    await upload();
    const base = await backUp();
    await loseEverything();
    const begin = store.begin.bind(store);
    store.begin = (key) => {
      renameSync(backups.label, `${backups.label}-unmounted`);
      return begin(key);
    };
    await assert.rejects(restore(base), /check that the right disk is mounted/);
  });

  it('damaged accounts revive nothing in a surviving database, and are never loaded in part', async () => {
    const [ana, bob] = [await signUp('ana'), await signUp('bob')];
    const older = await backUp();
    await changePassword(ana);
    await erase(bob.userId);
    const newer = await backUp();
    for (const [i, { accounts }] of [newer, older].entries()) {
      await backups.storage.remove(getPartPath(accounts[0] ?? ''));
      assert.equal((await restore(newer, { isPointInTime: false })).damagedBackups?.count, i + 1);
      assert.equal(await logIn('ana', NEW_PASSWORD), ana.userId);
      await assert.rejects(logIn('bob'), { reason: 'LOGIN_FAILED' });
    }
    await loseEverything();
    await assert.rejects(restore(newer), /neither parity nor an older backup/);
  });

  it('the database or file store of another installation is refused', async () => {
    await signUp('ana');
    const base = await backUp();
    await loseEverything();
    await connect();
    const stranger = await signUp('stranger');
    await assert.rejects(restore(base), /database at PARLEY_POSTGRES_URL belongs to another/);
    assert.equal(await logIn('stranger'), stranger.userId);
    assert.equal(await store.readMarker(), undefined);
    await sql('delete from users');
    await writeDatabaseOwner(live.stores.database, { clusterId: 'b'.repeat(32) });
    await assert.rejects(restore(base), /database at PARLEY_POSTGRES_URL belongs to another/);
    await writeFileStoreOwner(store, { clusterId: 'b'.repeat(32) });
    await assert.rejects(restore(base), /file store at PARLEY_MEDIA_DIR belongs to another/);
  });

  it('a backup with an older schema is restored', async () => {
    await loseEverything();
    await withDatabase(createNode(), (database) =>
      migrate(
        database,
        MIGRATIONS.filter(({ number }) => number <= 13),
      ),
    );
    const file = await upload();
    const base = await backUp();
    await loseEverything();
    await restore(base);
    assert.deepEqual(await sql('select media_id, interruptions from media'), [file.key, 0]);
  });

  it('a recovery queues later blocks, revocations and erasures again', async () => {
    const [ana, bob] = [await signUp('ana'), await signUp('bob')];
    await erase(bob.userId);
    await sql(`insert into contacts values ('${toUuid('usr', ana.userId)}', 'a', 'a', now(), false, 0);
      update sessions set revoked_at = now(), announced_at = now()`);
    const state =
      'select untold, announced_at is null as is_due, stage from contacts, sessions, erasures';
    assert.deepEqual(await sql(state), [0, false, 'done']);
    await resetAfterRecovery(createNode(), NOOP_LOGGER);
    assert.deepEqual(await sql(state), [1, true, 'rest']);
  });

  it('a repeated erasure keeps the record of what it had erased', async () => {
    const { userId } = await signUp('bob');
    await live.identity.appUsers.delete(userId, { messages: true });
    const erased = await live.stores.erasures.eraseAccount(userId, { keepsName: false });
    const messages = { what: 'messages', count: 3, timeMs: markTime() };
    const parts = JSON.stringify([messages, { ...messages, ...erased[0] }]);
    await sql(`update erasures set stage = 'rest', parts = '${parts}'`);
    await resetAfterRecovery(createNode(), NOOP_LOGGER);
    const repeated = await live.stores.erasures.find(userId);
    assert.deepEqual([repeated?.stage, repeated?.parts], ['chats', [messages]]);
  });

  it('a recovery fits positions from after a split to the recovered logs', async () => {
    for (const { schema, migrations } of SCHEMAS)
      await migrate(live.stores.database, migrations, undefined, schema);
    await sql(`insert into parley_events.groups values ('a', 0, 1, 40), ('a', 1, 1, 70), ('a', 2, 1, 30), ('a', 3, 1, 80), ('b', 0, 0, 99);
      insert into parley_consumers.positions (consumer, shard, epoch) select 'search', generate_series(0, 3), 1`);
    await resetAfterRecovery(createNode(), NOOP_LOGGER);
    assert.deepEqual(
      await sql(
        `select concat_ws(' ', name, shard, epoch, position) from parley_events.groups order by 1`,
      ),
      ['a 0 9 30', 'a 1 9 50', 'b 0 0 99'],
    );
    assert.deepEqual(await sql('select shard from parley_consumers.positions order by 1'), [0, 1]);
  });
});
