/** Defines the tests of `parley restore --new-key` on a server that uses every feature. */
import assert from 'node:assert/strict';
import { hash, randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { after, afterEach, before, it, type Suite } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { formatSettings, getSettingsPath } from '../../platform/config/settings-file.ts';
import { openArchive } from '../../services/import-export/formats/archive.ts';
import type { RekeyResult } from '../../services/recovery/rekey/rekey.ts';
import type { Json } from '../harness/users/rest-user.ts';
import { S3UnderTest } from '../s3/s3-under-test.ts';
import { CURRENT_VERSION } from '../upgrade/versions.ts';
import { FeatureRunner } from './feature-runner.ts';
import { upload } from './features/files.ts';
import { waitForDoctor } from './health.ts';
import { Installation, type Machine } from './installation.ts';
import { SETTINGS } from './lifecycle.ts';
import {
  countDecryptedFiles,
  findTraces,
  listFiles,
  type OpenedKeys,
  openKeys,
  scanDatabase,
  trySignatures,
} from './old-key.ts';
import { OutsideServices } from './outside-services.ts';
import { ANONYMOUS, PASSWORD, World, type User } from './world.ts';

const ADDRESS = 'ursula@harbour.example';
/** The export's header names the epoch, which every restore changes. */
const EPOCH = /(?<="server":"\w+)\.\d+/;
const STEP = { isRestore: true, hasNewKey: true } as const;

/** Runs one key replacement, and keeps what the tests compare its result with. */
class Replacement {
  readonly root: string = mkdtempSync(join(tmpdir(), 'parley-new-key-'));
  readonly newKeyFile: string = join(this.root, 'new.key');
  readonly newBackupDir: string = join(this.root, 'new-backups');
  readonly world: World;
  readonly features: FeatureRunner;
  readonly node: Machine;
  readonly #newBucket: S3UnderTest | undefined;
  oldKeys!: OpenedKeys;
  oldScan!: Awaited<ReturnType<typeof scanDatabase>>;
  oldUser!: User;
  oldExport: Json = {};
  oldFiles: Json = {};
  observed: Json = {};
  report!: RekeyResult['rekey'];
  /** One link has admitted a guest, and the other is unused. */
  readonly inviteCodes: string[] = [];
  #mediaId = '';
  readonly #stores: Record<string, string> = {};

  constructor(outside: OutsideServices, isExternal: boolean) {
    const installation = new Installation({
      root: this.root,
      layout: {
        version: CURRENT_VERSION,
        members: [{ id: 1, address: '' }],
        shards: 2,
        isMigrated: isExternal,
      },
      s3: isExternal ? new S3UnderTest() : undefined,
      allocatePort: findFreePort,
      settings: { ...SETTINGS, ...outside.settings },
    });
    this.#newBucket = isExternal ? new S3UnderTest() : undefined;
    this.world = new World(installation, outside);
    this.features = new FeatureRunner(this.world, {});
    this.node = installation.getNode(0);
  }

  /** The directory that contains the current database's files. */
  get databaseDir(): string {
    return this.#newBucket ? join(this.root, 'database') : this.node.dataDir;
  }

  async fill(): Promise<void> {
    const { world, features, node } = this;
    const { s3 } = world.installation;
    if (s3) await Promise.all([this.#useBucket(s3), this.#useExternalDatabase()]);
    await node.boot();
    await world.setUp();
    await features.fill(true);
    await features.write();
    const user = await world.signUp('ursula');
    const { ticket } = await world.call(user, 'PUT /v1/auth/email', {
      email: ADDRESS,
      password: PASSWORD,
    });
    const code = await world.outside.inbox.waitForMail(ADDRESS, /Subject: (.+) is your code/);
    await world.call(user, 'POST /v1/auth/email:confirm', { ticket, code });
    this.#mediaId = await upload(world, user, Buffer.from('Chart'));
    await this.#createInvites();
    this.oldUser = user;
    this.oldKeys = await this.openKeys(`${node.dataDir}.key`);
    await this.assertSignatures(this.oldKeys, true);
    this.observed = await features.observe();
    this.oldExport = await this.export('old.zip');
    this.oldScan = await this.scanDatabase();
  }

  async replaceKey(): Promise<void> {
    const { installation } = this.world;
    const { node } = this;
    assert.equal(await node.stop(), 0);
    await node.run('backup', 'to', installation.backupDir);
    renameSync(node.dataDir, `${node.dataDir}.old`);
    this.oldFiles = this.hashSource();
    const command = ['restore', installation.backupDir, '--new-key', this.newKeyFile, '--json'];
    if (this.#newBucket) {
      assert.match((await node.tryRun(command)).stderr, /PARLEY_POSTGRES_URL is not empty/);
      await installation.stop();
      renameSync(join(this.databaseDir, 'postgres'), join(`${node.dataDir}.old`, 'postgres'));
      await this.#useExternalDatabase();
      assert.match((await node.tryRun(command)).stderr, /PARLEY_MEDIA_S3_URL is not empty/);
      await this.#useBucket(this.#newBucket);
    }
    this.report = (JSON.parse(await node.run(...command)) as RekeyResult).rekey;
    node.saveSettings({ PARLEY_KEY_FILE: this.newKeyFile });
    await node.boot();
  }

  async #createInvites(): Promise<void> {
    const { world, inviteCodes } = this;
    const route = `POST /v1/conversations/${await world.createGroup('Links')}/invites`;
    for (let i = 0; i < 2; i++) {
      const body = { accountsOnly: false };
      inviteCodes.push((await world.call<{ code: string }>(world.shared.ana, route, body)).code);
    }
    const guest = { inviteCode: inviteCodes[0], displayName: 'Gil', requestId: randomUUID() };
    await world.authenticate('guest', guest);
  }

  async #useExternalDatabase(): Promise<void> {
    this.#setStore({ PARLEY_POSTGRES_URL: await this.world.installation.startDatabase() });
  }

  async #useBucket(bucket: S3UnderTest): Promise<void> {
    await bucket.start();
    this.#setStore({ PARLEY_MEDIA_S3_URL: bucket.url });
  }

  #setStore(setting: Readonly<Record<string, string>>): void {
    writeFileSync(
      getSettingsPath(this.node.dataDir),
      formatSettings(Object.assign(this.#stores, setting)),
    );
  }

  openKeys(keyFile: string): Promise<OpenedKeys> {
    return this.world.installation.withDatabase((session) => openKeys(session, keyFile));
  }

  scanDatabase(): ReturnType<typeof scanDatabase> {
    return this.world.installation.withDatabase((session) => scanDatabase(session, this.oldKeys));
  }

  hashSource(): Json {
    const paths = [`${this.node.dataDir}.key`, ...listFiles(this.world.installation.backupDir)];
    return Object.fromEntries(paths.map((path) => [path, hash('sha256', readFileSync(path))]));
  }

  /** Returns the lines of each text file, and the hash of each other file. */
  async export(name: string): Promise<Json> {
    const path = join(this.root, name);
    await this.node.run('export', '--everything', '--output', path);
    const archive = await openArchive(path, (problem) => assert.fail(problem));
    const files: Json = {};
    for (const file of archive.files.keys()) {
      const bytes = await buffer(await archive.open(file));
      files[file] = file.endsWith('.jsonl')
        ? bytes.toString().replace(EPOCH, '').split('\n')
        : hash('sha256', bytes);
    }
    archive.close();
    return files;
  }

  async assertSignatures(keys: OpenedKeys, areAccepted: boolean): Promise<void> {
    const user = await this.world.logIn('ursula');
    const { url } = await this.world.call(user, `GET /v1/media/${this.#mediaId}`);
    const results = await trySignatures(this.world, keys, {
      user,
      address: ADDRESS,
      fileUrl: String(url),
    });
    assert.deepEqual(
      Object.keys(results).filter((kind) => results[kind] !== areAccepted),
      [],
    );
  }

  async close(): Promise<void> {
    await this.world.installation.close();
    await Promise.all([this.world.installation.s3?.remove(), this.#newBucket?.remove()]);
    rmSync(this.root, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** `isExternal` selects a bucket and an external PostgreSQL. */
export function testNewKey(suite: Suite, { isExternal }: { readonly isExternal: boolean }): void {
  suite.timeout(600_000);
  const outside = new OutsideServices();
  let run: Replacement;

  before(async () => {
    await outside.start(findFreePort);
    run = new Replacement(outside, isExternal);
    await run.fill();
    await run.replaceKey();
  });

  afterEach(function () {
    if (this.currentTest?.isFailed())
      process.stdout.write(`${run.world.installation.formatLogs()}\n`);
  });

  after(() => Promise.all([run.close(), outside.stop()]));

  it('exports the same lines and files', async () => {
    assert.deepEqual(await run.export('new.zip'), run.oldExport);
  });

  it('signs everyone out, and lists the secrets to replace', async () => {
    const { world, oldUser, report } = run;
    const { refreshToken } = oldUser;
    assert.equal(await world.getRejection(oldUser, 'GET /v1/users/me'), 'TOKEN_INVALID');
    assert.equal(
      await world.getRejection(ANONYMOUS, 'POST /v1/auth/refresh', { refreshToken }),
      'TOKEN_INVALID',
    );
    assert.match(report.notes.join('\n'), /signed out.*Guests cannot sign in again \(2\)/s);
    const { passwords, ...counts } = Object.fromEntries(
      report.secrets.map(({ kind, count }) => [kind, count]),
    );
    assert.ok(passwords);
    assert.deepEqual(counts, {
      'JWT secrets of applications': 1,
      'send hook secrets of applications': 1,
      'APNs keys of applications': 1,
      'signing secrets of bot URLs': 1,
      'authenticator app secrets (2FA)': 1,
      'SSO refresh tokens': 1,
      'sets of 2FA recovery codes': 1,
      'signing secrets of outgoing webhooks': 2,
    });
  });

  it('shows the same data, and every feature keeps working', async () => {
    await run.features.signInAgain();
    await run.features.compare(run.observed, STEP);
    await run.features.probe(STEP);
  });

  it('accepts nothing that the old keys sign', async () => {
    await run.assertSignatures(run.oldKeys, false);
    await run.assertSignatures(await run.openKeys(run.newKeyFile), true);
  });

  it('accepts no invite link from the old backups', async () => {
    const { world, inviteCodes, report } = run;
    const user = await world.logIn('ursula');
    for (const code of inviteCodes)
      for (const route of [`GET /v1/invites/${code}`, `POST /v1/invites/${code}:accept`])
        assert.equal(await world.getRejection(user, route), 'INVITE_UNKNOWN', route);
    assert.match(report.notes.join('\n'), /invite links of groups and channels \(2\) no longer/);
  });

  it('stores nothing that the old keys decrypt, not even in dead rows or the WAL', async () => {
    const { node, oldKeys, oldScan, newBackupDir, databaseDir } = run;
    const { backupDir } = run.world.installation;
    assert.ok(oldScan.places.length >= 25, oldScan.places.join());
    assert.deepEqual((await run.scanDatabase()).places, []);
    await node.run('backup', 'to', newBackupDir);
    await node.run('backup', 'test', newBackupDir);
    await waitForDoctor(run.world, node);
    await run.world.installation.stop();
    assert.ok(findTraces(`${node.dataDir}.old`, oldScan.traces).length >= 25);
    assert.deepEqual(findTraces(databaseDir, oldScan.traces), []);
    const { uploads, backups } = countDecryptedFiles(backupDir, oldKeys);
    assert.ok(uploads > 0 && backups > 0);
    for (const directory of [node.dataDir, newBackupDir])
      assert.deepEqual(countDecryptedFiles(directory, oldKeys), { uploads: 0, backups: 0 });
  });

  it('changes neither the backups nor the old key file', () => {
    assert.deepEqual(run.hashSource(), run.oldFiles);
  });
}
