// @covers services/accounts/identity platform/database
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import pg from 'pg';
import { ParleyError } from '../../../core/errors.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { startAccounts, type Accounts } from '../../../server/accounts/accounts.ts';
import { defaultConfig } from '../../../server/testing/default-config.ts';
import type { Config } from '../../../platform/config/config-table.ts';
import { lockDataDirectory } from '../../../platform/data-directory/data-directory.ts';
import { findRunningPostgres } from '../../../platform/postgres/embedded-postgres.ts';
import { createSecretWrap } from '../../../platform/data-directory/key-wrap.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import { Secret } from '../../../platform/system/secret.ts';
import { NodeDirectory } from '../../../services/accounts/applications/node-directory.ts';
import { AuditWriter } from '../../../services/accounts/audit/audit-writer.ts';
import { CLEAN_ENV } from '../../harness/clean-env.ts';
import { formatKey } from '../../../storage-engine/key-file.ts';
import { encryptAccountNames } from '../../../services/upgrades/account-rows.ts';

const CLI = fileURLToPath(new URL('../../../tools/parley.ts', import.meta.url));
const HERE = { address: '127.0.0.1' };
const SECRET: Uint8Array = new Uint8Array(32).fill(1);

interface CliResult {
  readonly status: number | null;
  readonly out: string;
  readonly output: string;
}

describe('the accounts service and the admin commands', () => {
  const place = mkdtempSync(join(tmpdir(), 'accounts-'));
  const dataDir = join(place, 'data');
  const config = defaultConfig({ dataDir });
  let running: Accounts | undefined;
  writeFileSync(`${dataDir}.key`, formatKey(SECRET));

  const start = (with_: Config = config): Promise<Accounts> =>
    startAccounts({
      origins: { refreshTtlMs: 'default', refreshTotalTtlMs: 'default' },
      config: with_,
      applications: new NodeDirectory(),
      keyWrap: createSecretWrap(SECRET),
      clock: REAL_CLOCK,
      log: NOOP_LOGGER,
      audit: new AuditWriter({ clock: REAL_CLOCK, timers: REAL_TIMERS, log: NOOP_LOGGER }),
      propagateContact: () => Promise.resolve(),
      chats: () => undefined,
    });

  const parley = (...args: string[]): CliResult => parleyWith({}, ...args);

  function parleyWith(more: Readonly<Record<string, string>>, ...args: string[]): CliResult {
    const env = { ...CLEAN_ENV, PARLEY_DATA_DIR: dataDir, ...more };
    const { status, stdout, stderr } = spawnSync(process.execPath, [CLI, ...args], {
      encoding: 'utf8',
      env,
      cwd: place,
    });
    return { status, out: stdout, output: stderr };
  }

  function externalUrl(): string {
    const { user, database, password, host } = findRunningPostgres(dataDir) ?? assert.fail();
    return `postgresql://${user}:${password.reveal()}@${encodeURIComponent(host)}:5432/${database}`;
  }

  before(() => mkdirSync(dataDir));
  after(async () => {
    await running?.stop();
    rmSync(place, { recursive: true, force: true });
  });

  it('the commands reject a directory in which no server has run', () => {
    const { status, output } = parley('token', 'create', '--scope', 'broker', '--name', 'x');
    assert.equal(status, 1);
    assert.match(output, /start the server once.*--data-dir/);
  });

  it('the server starts without configuration, and a token created alongside it is valid immediately', async () => {
    running = await start();
    const made = parley(
      'token',
      'create',
      '--scope',
      'broker',
      'act_as',
      'workspace',
      '--name',
      'billing',
    );
    assert.equal(made.status, 0, made.output);
    const token = made.out.trim();
    assert.match(token, /^pst_[\w-]{43}$/);
    const { name, scopes, tokenId } = await running.identity.verifyServiceToken(token);
    assert.deepEqual([name, ...scopes], ['billing', 'act_as', 'broker', 'workspace']);
    assert.match(parley('token', 'list').out, new RegExp(`^${tokenId}  \\d{4}-.*active.*billing`));

    const revoked = parley('token', 'revoke', tokenId);
    assert.equal(revoked.status, 0);
    await assert.rejects(running.identity.verifyServiceToken(token), ParleyError);
    assert.match(parley('token', 'list', '--json').out, /"revokeTimeMs":\d+/);
  });

  it('the same commands work while no server is running, and leave nothing running', async () => {
    await running?.stop();
    assert.equal(findRunningPostgres(dataDir), undefined);
    const made = parley('--data-dir', dataDir, 'token', 'create', '--scope', 'chat', '--name', 'b');
    assert.equal(made.status, 0, made.output);
    assert.equal(findRunningPostgres(dataDir), undefined);
    assert.ok(!existsSync(join(dataDir, 'lock')), 'and the directory is given up');
    running = await start();
    assert.equal((await running.identity.verifyServiceToken(made.out.trim())).name, 'b');
  });

  it('an invite code created by the commands admits a new account', async () => {
    const { out, status } = parley('invite', 'create', '--uses', '2');
    assert.equal(status, 0);
    // A second node on the same database, configured by URL like an external database.
    const postgresUrl = new Secret(externalUrl());
    const second = await start({ ...config, signup: 'invite', postgresUrl });
    try {
      const request = { username: 'guest.one', password: 'correct horse', inviteCode: out.trim() };
      assert.equal((await second.identity.signUp(request, HERE)).created, true);
    } finally {
      await second.stop();
    }
    assert.ok(findRunningPostgres(dataDir) !== undefined, 'an external database is not stopped');
  });

  it('an external database that hangs while old names are being encrypted does not block shutdown', async () => {
    const other = new pg.Client(externalUrl());
    await other.connect();
    await other.query('update users set sealed = null, username = user_id::text');
    await other.query('begin; lock table user_words');
    const second = await start({ ...config, postgresUrl: new Secret(externalUrl()) });
    const conversion = new AbortController();
    const converting = encryptAccountNames(second, conversion.signal);
    const waits = `select from pg_locks where relation = 'user_words'::regclass and not granted`;
    await waitFor(async () => (await other.query(waits)).rowCount !== 0);
    // Keep holding the lock until the node has stopped.
    let hasStopped = false;
    conversion.abort();
    const stopping = converting.then(() => second.stop()).then(() => (hasStopped = true));
    try {
      await waitFor(() => hasStopped, 'the stop');
    } finally {
      await other.end();
    }
    await stopping;
  });

  it('while a server is starting, the commands fail immediately and report which process holds the directory', async () => {
    await running?.stop();
    const server = lockDataDirectory(dataDir);
    const { status, output } = parley('token', 'list');
    server.release();
    running = await start();
    assert.equal(status, 1);
    assert.match(output, new RegExp(`in use by process ${process.pid}`));
  });

  it('an unresponsive database at PARLEY_POSTGRES_URL is reported without its password', () => {
    const env = { PARLEY_POSTGRES_URL: 'postgresql://parley:top-secret@127.0.0.1:9/parley' };
    const { status, output } = parleyWith(env, 'token', 'list');
    assert.equal(status, 1);
    assert.match(output, /ECONNREFUSED.*PARLEY_POSTGRES_URL/);
    assert.ok(!output.includes('top-secret'));
  });

  it('a usage error exits with 2, a rejection with 1 and its reason, and help with 0', () => {
    const short = parley('token', 'create', '--name', 'x');
    assert.equal(short.status, 2);
    assert.match(
      short.output,
      /'--scope <scope\.\.\.>' not specified[\s\S]*Usage: parley token create/,
    );
    assert.equal(parley('tokn').status, 2);
    assert.equal(parley('--help').status, 0);
    const refused = parley('token', 'create', '--scope', 'root', '--name', 'x');
    assert.equal(refused.status, 1);
    assert.match(refused.output, /scope must be one of chat,.*BAD_FIELD/);
    assert.equal(parley('token', 'revoke', '0190aaaa-0000-7000-8000-000000000000').status, 1);
    assert.equal(refused.out, '');
  });
});
