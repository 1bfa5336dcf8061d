// @gate
// @group identity
/** Copies the revocation log from a real database to a directory, and reads it back as a restore does. */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { DAY, MINUTE } from '../../../core/units.ts';
import type { DatabaseSession } from '../../../platform/database/database.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import { WorkProbe } from '../../../platform/database/work-probe.ts';
import { useFreshIdentity } from '../../../tests/system/accounts/identity-setup.ts';
import { dumpAccounts } from '../../accounts/identity/users/accounts-dump.ts';
import { DURABLE_TABLES } from '../inventory/tables.ts';
import type { NewRevocation, RevocationLog, WaitForFollower } from '../revocations/contract.ts';
import { pruneDestination } from '../revocations/prune-destination.ts';
import { RevocationCopier } from '../revocations/revocation-copier.ts';
import {
  appendRevocations,
  eraseSecrets,
  saveRevocations,
} from '../revocations/revocation-table.ts';
import { TableFeed } from '../revocations/table-feed.ts';
import { readRevocationLog } from './restore/read-revocations.ts';
import { BackupKey } from './store/backup-key.ts';
import { BackupStore } from './store/backup-store.ts';
import { DirectoryStorage } from './store/directory-storage.ts';
import { LineChunker } from './store/line-chunker.ts';
import { toLogDestination } from './store/log-destination.ts';

const KEY = new BackupKey(new Uint8Array(32).fill(7), 'seven');

const listKinds = ({ entries }: Pick<RevocationLog, 'entries'>): string =>
  entries.map(({ kind }) => kind).join(' ');

describe('the revocation log', () => {
  const identity = useFreshIdentity();
  let root = '';
  let time: VirtualTime;
  let feed: TableFeed;
  let probe: WorkProbe;
  let waitForFollower: WaitForFollower;
  /** Runs before each write to a destination. */
  let beforeWrite: () => Promise<void>;
  let written: string[];
  const copiers: RevocationCopier[] = [];

  class ObservedStorage extends DirectoryStorage {
    override async write(name: string, bytes: Uint8Array): Promise<void> {
      await beforeWrite();
      await super.write(name, bytes);
      written.push(name);
    }
  }

  const inSession = <T>(work: (session: DatabaseSession) => Promise<T>): Promise<T> =>
    identity.stores.database.session(work);
  const runSql = (text: string): Promise<unknown> => inSession((session) => session.run(text));
  const open = (disk = 'a'): BackupStore =>
    new BackupStore(new ObservedStorage(join(root, disk)), KEY);
  const read = (backups = open(), sinceMs?: number): Promise<RevocationLog> =>
    readRevocationLog({ backups, sinceMs });
  const readTable = (): Promise<RevocationLog> =>
    readRevocationLog({ database: identity.stores.database });
  const listFiles = (): string[] =>
    readdirSync(join(root, 'a/revocations/1'))
      .toSorted((a, b) => parseInt(a, 10) - parseInt(b, 10))
      .map((name) => join(root, 'a/revocations/1', name));
  const createEntry = (kind: string, more: Partial<NewRevocation> = {}): NewRevocation => ({
    ...{ key: kind, kind, source: 'conversations', subject: { id: kind }, timeMs: time.nowMs() },
    ...more,
  });
  const append = (kind: string, more?: Partial<NewRevocation>): Promise<void> =>
    inSession((session) => appendRevocations(session, [createEntry(kind, more)]));

  function startCopier({ node = 1, epoch = 1, disk = 'a' } = {}): RevocationCopier {
    const copier = new RevocationCopier({
      ...{ node, epoch, feed, clock: time, timers: time, log: NOOP_LOGGER },
      openDestination: async () => toLogDestination(open(disk)),
    });
    copiers.push(copier);
    copier.start();
    return copier;
  }

  /** Advances the time by a second for each check. */
  function runUntil(check: () => boolean | Promise<boolean>): Promise<true> {
    return waitFor(async () => {
      if (await check()) return true;
      time.skip(1000);
      return false;
    }, check.toString());
  }

  async function isIdle(copier: RevocationCopier): Promise<boolean> {
    time.skip(1);
    return (await copier.getStatus()).delayMs === 0;
  }

  async function copy(kind: string, copier: RevocationCopier): Promise<void> {
    await runUntil(() => isIdle(copier));
    await append(kind);
    const appendedMs = time.nowMs();
    await runUntil(
      async () =>
        (await feed.count(undefined)) === 0 &&
        (await copier.getStatus()).completeUntilMs >= appendedMs &&
        isIdle(copier),
    );
  }

  async function backUp(): Promise<number> {
    const [store, timeMs] = [open(), time.nowMs()];
    await feed.markComplete(MINUTE);
    const lines = new LineChunker((part) => store.store(KEY.seal(part)));
    await dumpAccounts(identity.stores.database, DURABLE_TABLES, (line) => lines.add(line));
    const accounts = await lines.end();
    const position = await (await store.beginNumbering(1))(timeMs);
    await store.finish(() => ({
      ...{ ...position, format: 1, timeMs, endTimeMs: timeMs, version: '', nodeId: 1, epoch: 1 },
      ...{ key: KEY.name, files: 0, bytes: 0, mediaBytes: 0, newBytes: 0, users: 0 },
      ...{ origin: 'running', logEnd: { segment: 0, offset: 0 }, list: [], accounts },
    }));
    return timeMs;
  }

  beforeEach(async () => {
    await runSql(`delete from revocations;
      update revocation_span set starts_at = now() - interval '100 days', complete_until = null`);
    root = mkdtempSync(join(tmpdir(), 'parley-revocations-'));
    time = new VirtualTime(Date.now());
    [waitForFollower, beforeWrite, written] = [async () => {}, async () => {}, []];
    const database = (): typeof identity.stores.database => identity.stores.database;
    // Skipping time must not make the probe look slow, because it would then wake every job.
    const timers = {
      every: time.every.bind(time),
      soon: time.soon.bind(time),
      after: () => ({ cancel() {} }),
    };
    probe = new WorkProbe(database, timers, () => ({ node: 1, nodeCount: 1 }));
    feed = new TableFeed({
      ...{ database, probe, timers: time, nowMs: () => time.nowMs() },
      waitForFollower: (signal) => waitForFollower(signal),
    });
  });
  afterEach(async () => {
    [waitForFollower, beforeWrite] = [async () => {}, async () => {}];
    await Promise.all(copiers.splice(0).map((copier) => copier.stop()));
    probe.stop();
    rmSync(root, { recursive: true });
  });

  it('reaches the destination encrypted, once for each change', async () => {
    const copier = startCopier();
    await copy('removed', copier);
    await append('removed');
    await copy('banned', copier);
    const log = await read();
    assert.deepEqual([listKinds(log), log.state, log.problems], ['removed banned', 'complete', []]);
    assert.deepEqual(log.entries, (await readTable()).entries);
    assert.ok(log.completeUntilMs >= (log.entries[1]?.timeMs ?? Infinity));
    for (const path of listFiles())
      assert.doesNotMatch(readFileSync(path, 'latin1'), /removed|banned/);
    const stranger = new BackupStore(open().storage, new BackupKey(new Uint8Array(32), 'other'));
    assert.deepEqual(
      [(await read(stranger)).state, listKinds(await read(stranger))],
      ['damaged', ''],
    );
  });

  it('includes an entry that commits after a later one was copied', async () => {
    const copier = startCopier();
    await inSession(async (session) => {
      await session.run('begin');
      await appendRevocations(session, [createEntry('slow')]);
      await copy('fast', copier);
      await session.run('commit');
    });
    await runUntil(async () => listKinds(await read()) === 'slow fast');
  });

  it('is complete in a dry run while the server copies an entry after each listing', async () => {
    const copier = startCopier();
    await copy('first', copier);
    let listings = 0;
    class BusyStorage extends DirectoryStorage {
      override async *list(folder: string): ReturnType<DirectoryStorage['list']> {
        yield* super.list(folder);
        if (folder === 'revocations') await copy(`later${++listings}`, copier);
      }
    }
    const log = await read(new BackupStore(new BusyStorage(join(root, 'a')), KEY));
    assert.deepEqual([listings, listKinds(log), log.state], [1, 'first', 'complete']);
  });

  it('keeps both histories after the database went back in time', async () => {
    const copier = startCopier();
    await copy('lost', copier);
    await runSql('delete from revocations');
    await copy('later', copier);
    assert.equal(listKinds(await read()), 'lost later');
  });

  for (const fault of ['fails', 'hangs'])
    it(`reports its backlog while the destination ${fault}, and drains it in order`, async () => {
      const copier = startCopier();
      await copy('first', copier);
      const repaired = Promise.withResolvers<void>();
      const error = new ParleyError('BACKEND_UNAVAILABLE', 'no disk');
      beforeWrite = () => (fault === 'hangs' ? repaired.promise : Promise.reject(error));
      const kinds = Array.from({ length: 2500 }, (_, i) => `e${i}`);
      await inSession((session) =>
        appendRevocations(
          session,
          kinds.map((kind) => createEntry(kind)),
        ),
      );
      await runUntil(async () => {
        const status = await copier.getStatus();
        return status.backlog === 2500 && status.fault === (fault === 'hangs' ? '' : 'no disk');
      });
      time.skip(MINUTE);
      assert.ok((await copier.getStatus()).delayMs >= MINUTE);
      beforeWrite = async () => {};
      repaired.resolve();
      await runUntil(async () => (await copier.getStatus()).delayMs === 0);
      assert.equal(listKinds(await read()), ['first', ...kinds].join(' '));
      const files = written.filter((name) => !name.includes('heads'));
      assert.deepEqual(
        files.map((name) => join(root, 'a', name)),
        listFiles(),
      );
      assert.equal(files.length, 4);
    });

  it('writes the head once for a backlog, because Cloudflare R2 limits the writes to a key', async () => {
    const entries = Array.from({ length: 2500 }, (_, i) => createEntry(`e${i}`));
    await inSession((session) => appendRevocations(session, entries));
    const copier = startCopier();
    const isWritten = async (): Promise<boolean> => {
      time.skip(0);
      return (await copier.getStatus()).completeUntilMs > 0;
    };
    await waitFor(isWritten, 'the backlog');
    assert.deepEqual(
      written.map((name) => name.includes('heads')),
      [false, false, false, true],
    );
  });

  it('copies account entries while the follower is behind, without claiming to be complete', async () => {
    const copier = startCopier();
    await copy('first', copier);
    waitForFollower = () => Promise.reject(new ParleyError('SHARD_UNAVAILABLE', 'no leader'));
    time.skip(1);
    await append('disabled');
    const appendedMs = time.nowMs();
    await runUntil(async () => /no leader/.test((await copier.getStatus()).fault));
    const log = await read();
    assert.equal(listKinds(log), 'first disabled');
    assert.ok(log.completeUntilMs < appendedMs);
    waitForFollower = async () => {};
    await runUntil(async () => (await read()).completeUntilMs >= appendedMs);
  });

  it('reports no delay while a shard’s leader runs an older version', async () => {
    waitForFollower = () => Promise.reject(new ParleyError('PROTOCOL_UNSUPPORTED', 'too old'));
    await append('disabled');
    const copier = startCopier();
    await runUntil(() => isIdle(copier));
    const status = { completeUntilMs: 0, backlog: 0, delayMs: 0, fault: '' };
    assert.deepEqual([await copier.getStatus(), listKinds(await read())], [status, 'disabled']);
  });

  it('writes only the head while idle, once a minute', async () => {
    const copier = startCopier();
    await copy('first', copier);
    written = [];
    for (let step = 0; step < 22; step++) {
      time.skip(10_000);
      await time.settle();
      await waitFor(() => isIdle(copier));
    }
    assert.deepEqual(written, Array(3).fill('revocations/heads/1'));
  });

  it('reaches each disk, and continues on a shared disk when its node stops', async () => {
    const [one, apart] = [startCopier(), startCopier({ node: 3, disk: 'b' })];
    await copy('first', one);
    const two = startCopier({ node: 2 });
    await copy('second', two);
    await one.stop();
    await copy('third', two);
    await copy('fourth', apart);
    await two.stop();
    for (const disk of ['a', 'b']) {
      const log = await read(open(disk));
      assert.deepEqual([listKinds(log), log.state], ['first second third fourth', 'complete']);
    }
  });

  it('starts over at a destination that was emptied, or whose head is damaged', async () => {
    const copier = startCopier();
    await copy('first', copier);
    rmSync(join(root, 'a'), { recursive: true });
    assert.equal((await read()).state, 'absent');
    await copy('second', copier);
    writeFileSync(join(root, 'a/revocations/heads/1'), 'damaged');
    assert.match((await read()).problems.join(), /the end of the log is unknown/);
    await copy('third', copier);
    const log = await read();
    assert.deepEqual([listKinds(log), log.state], ['first second third', 'complete']);
  });

  for (const [what, damage] of Object.entries<(files: string[]) => void>({
    'a missing file': ([, second = '']) => rmSync(second),
    'a damaged file': ([, second = '']) => writeFileSync(second, readFileSync(second).reverse()),
    'a file in the place of another': ([, second = '', third = '']) => renameSync(third, second),
    'a missing last file': ([, second = '', third = '']) =>
      [second, third].forEach((one) => rmSync(one)),
  }))
    it(`reports ${what}, until a backup has its entries`, async () => {
      const copier = startCopier();
      for (const kind of ['first', 'second', 'third']) await copy(kind, copier);
      await copier.stop();
      const secondMs = (await read()).entries[1]?.timeMs ?? 0;
      damage(listFiles());
      const log = await read();
      assert.equal(log.state, 'damaged');
      assert.match(log.problems.join(), /are missing or damaged in revocations\/1/);
      assert.ok(log.completeUntilMs > 0 && log.completeUntilMs <= secondMs);
      await backUp();
      const healed = await read();
      assert.deepEqual([listKinds(healed), healed.state], ['first second third', 'complete']);
    });

  it('is in a backup to a location that the server does not follow', async () => {
    await append('first');
    const timeMs = await backUp();
    const log = await read();
    assert.deepEqual([listKinds(log), log.state, log.completeUntilMs], ['first', 'absent', timeMs]);
  });

  it('is not complete at a former destination, or if it began after the restored time', async () => {
    const copier = startCopier();
    await copy('first', copier);
    await copier.stop();
    const early = await read(open(), time.nowMs() - 101 * DAY);
    assert.equal(early.state, 'absent');
    assert.match(early.problems.join(), /no entries before/);
    time.skip(DAY);
    // After a rollback, the older version updates neither the head nor the table's span.
    feed.stop();
    await backUp();
    assert.equal((await read()).state, 'absent');
  });

  it('carries an undone entry into the next epoch', async () => {
    const original = startCopier();
    await copy('mistake', original);
    await backUp();
    await original.stop();
    const entries = (await read()).entries.map((one) => ({ ...one, isUndone: true }));
    await inSession((session) => saveRevocations(session, entries));
    await copy('later', startCopier({ epoch: 2 }));
    const log = await read();
    assert.deepEqual(
      [log.state, ...log.entries.map(({ isUndone }) => isUndone)],
      ['complete', true, false],
    );
  });

  it('keeps only the highest refreshes of each session for a recovery, among those that are not undone', async () => {
    const refreshes = [
      [['a', 1, 1], ['b', 1, 2], ['c', 7, null]],
      [['a', 2, 1], ['b', 2, 1], ['c', 3, null]],
      [['a', 9, 1]],
    ]; // biome-ignore format: one line for each entry
    const original = startCopier();
    for (const [i, sessions] of refreshes.entries()) {
      time.skip(1);
      await append('session.refreshed', { key: `${i}`, source: 'accounts', detail: { sessions } });
    }
    await copy('removed', original);
    await original.stop();
    const ignored = (await read()).entries[2] ?? assert.fail();
    await runSql('delete from revocations');
    await inSession((session) => saveRevocations(session, [{ ...ignored, isUndone: true }]));
    await copy('later', startCopier({ epoch: 2 }));
    const { entries } = await readRevocationLog({ backups: open(), compactsRefreshes: true });
    const kept = entries.flatMap(({ detail, isUndone }) =>
      isUndone ? [] : (detail['sessions'] ?? []),
    );
    assert.deepEqual(kept.map(String).toSorted(), ['a,2,1', 'b,1,2', 'b,2,1', 'c,7,']);
    assert.equal(listKinds({ entries: entries.slice(3) }), 'removed later');
  });

  it('reads the recovered epoch without a backup of it, although the copy was started after the log ended', async () => {
    const original = startCopier();
    await copy('removed', original);
    await original.stop();
    const sinceMs = time.nowMs() + 60_000;
    const log = await readRevocationLog({ backups: open(), sinceMs, epoch: 1 });
    assert.equal(listKinds(log), 'removed');
  });

  it('rejects a practice copy that ran at the same time, unless it is ignored or ended earlier', async () => {
    const original = startCopier();
    await copy('first', original);
    await backUp();
    await original.stop();
    const practice = startCopier({ epoch: 2 });
    await copy('practice', practice);
    await practice.stop();
    await runSql("delete from revocations where kind = 'practice'");
    await copy('second', startCopier());
    await assert.rejects(read(), /epoch 1 ran until .*; epoch 2 ran until .*--ignore-epoch/);
    assert.equal(listKinds(await read(open().withoutEpochs([2]))), 'first second');
    await backUp();
    assert.equal(listKinds(await read()), 'first second');
  });

  it('keeps its files as long as a backup from before them exists', async () => {
    const copier = startCopier();
    await copy('first', copier);
    await copier.stop();
    const prune = (epoch: number): Promise<void> =>
      pruneDestination(toLogDestination(open()), { epoch, oldestMs: time.nowMs() });
    await prune(2);
    assert.equal(listFiles().length, 1);
    await runSql('delete from revocations');
    time.skip(DAY);
    await startCopier().stop();
    await backUp();
    await prune(1);
    assert.deepEqual([listFiles(), (await read()).state], [[], 'complete']);
    time.skip(DAY);
    await prune(2);
    assert.deepEqual(readdirSync(join(root, 'a/revocations/heads')), []);
  });

  it('does not record the rows that pg_restore loads', async () => {
    await runSql(`begin; select pg_catalog.set_config('search_path', '', true);
      insert into public.holds values (gen_random_uuid(), 'usr', '\\x01', now()); commit`);
    await runSql('delete from holds');
    assert.equal(listKinds(await readTable()), 'hold.lifted');
  });

  it('keeps six weeks in the table, and records where it then begins', async () => {
    const nowMs = Date.now();
    await append('expired', { timeMs: nowMs - 43 * DAY });
    await append('kept', { timeMs: nowMs - 41 * DAY });
    assert.deepEqual([await feed.prune(), await feed.prune()], [true, false]);
    assert.equal(listKinds(await readTable()), 'kept');
    assert.equal((await feed.read(0)).startMs, nowMs - 43 * DAY);
  });

  it('loses the secrets of an erased user, also when a restore adds the entry again', async () => {
    const { userId } = (await identity.signUp('ana')).user;
    const uuid = toUuid('usr', userId);
    await runSql('delete from revocations');
    await append('password', { userId: uuid, secrets: { hash: 'x' } });
    const { entries } = await readTable();
    assert.deepEqual(entries[0]?.secrets, { hash: 'x' });
    const listSecrets = async (): Promise<unknown[]> =>
      (await readTable()).entries.map(({ secrets }) => secrets);
    await inSession((session) => eraseSecrets(session, userId));
    assert.deepEqual(await listSecrets(), [undefined]);
    await runSql("update users set kind = 'deleted'; delete from revocations");
    await inSession((session) => saveRevocations(session, entries));
    assert.deepEqual(await listSecrets(), [undefined]);
  });
});
