// @no-rerun
// @covers platform/data-directory platform/postgres platform/config
/**
 * When startup fails, the server must report an actionable error, and must not serve requests, leave processes running
 * or change any data. Once the problem is fixed, it must start normally on the same data.
 */
import assert from 'node:assert/strict';
import {
  closeSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, afterEach, before, describe, it } from 'mocha';
import { call } from '../../harness/users/accounts.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { formatKey, KEY_BYTES } from '../../../storage-engine/key-file.ts';
import { createUser, type Account } from '../conformance/accounts.ts';
import { assertStartFails, runUntilExit, occupyPort } from './lifecycle-checks.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

describe('a failed first start', () => {
  it('reports the key file that it created', async () => {
    const server = new ServerUnderTest();
    const other = await occupyPort();
    try {
      const env = { PARLEY_HTTP_PORT: String(other.port) };
      const { stderr } = await assertStartFails(server, [/PARLEY_HTTP_PORT/], env);
      assert.match(stderr, /Created a new key file: .*data\.key\n.*Save a copy/);
      assert.doesNotMatch(stderr, /gateway disconnected/);
    } finally {
      other.close();
      await server.remove();
    }
  });
});

describe('invalid settings', () => {
  it('are all reported at once, with exit code 78', async () => {
    const { code, stdout, stderr } = await runUntilExit(
      { PARLEY_HTTP_PORT: 'eighty', PARLEY_SHARDS: '0', PARLEY_LOG_LEVEL: 'loud' },
      ['--flush-interval-ms', '1', '--no-such-flag'],
    );
    assert.equal(code, 78, stderr);
    assert.equal(stdout, '');
    for (const word of [
      /^Parley could not start: invalid configuration:$/m,
      /PARLEY_HTTP_PORT: "eighty"/,
      /PARLEY_SHARDS: "0"/,
      /PARLEY_LOG_LEVEL: "loud" is not one of/,
      /--flush-interval-ms: "1"/,
      /--no-such-flag/,
    ])
      assert.match(stderr, word);
  });

  it('--help lists every flag with its variable and starts nothing', async () => {
    const { code, stdout } = await runUntilExit({ PARLEY_DATA_DIR: '/nowhere/data' }, ['--help']);
    assert.equal(code, 0);
    assert.match(stdout, /--http-port <port>[\s\S]*PARLEY_HTTP_PORT/);
    assert.match(stdout, /--data-dir/);
  });

  it('a data directory that cannot be created is reported with a fix', async () => {
    const { code, stderr } = await runUntilExit({ PARLEY_DATA_DIR: '/dev/null/data' });
    assert.equal(code, 1, stderr);
    assert.match(stderr, /\/dev\/null\/data cannot be created.*PARLEY_DATA_DIR/);
  });
});

describe('a first start without a network', () => {
  const place = mkdtempSync(join(tmpdir(), 'parley-offline-'));
  after(() => rmSync(place, { recursive: true, force: true }));

  it('reports that the registry is not responding and what to do, instead of hanging silently', async () => {
    for (const path of [
      'package.json',
      'package-lock.json',
      'clients/sdk/package.json',
      'clients/server-node/package.json',
      'clients/react/package.json',
      'clients/web/package.json',
      'tools/check-node.cjs',
      'tools/npm.mjs',
      'tools/setup.mjs',
      'tools/start.mjs',
    ])
      cpSync(join(ROOT, path), join(place, path));
    const env = { ...process.env, npm_config_registry: 'http://127.0.0.1:9' };
    const start = spawn(process.execPath, ['tools/start.mjs'], {
      cwd: place,
      env: { ...env, npm_config_cache: join(place, 'cache') },
      stdio: ['ignore', 'ignore', 'pipe'],
      detached: true,
    });
    let stderr = '';
    start.stderr.on('data', (bytes: Buffer) => (stderr += bytes.toString()));
    try {
      await waitFor(() => stderr.includes('npm config set proxy'), 'the warning');
      assert.match(stderr, /http:\/\/127\.0\.0\.1:9 is not responding \(ECONNREFUSED\)/);
    } finally {
      const exited = once(start, 'exit');
      process.kill(-(start.pid ?? assert.fail()), 'SIGKILL');
      await exited;
    }
  });
});

describe('startup safety checks (R224)', () => {
  const server = new ServerUnderTest();
  let ana: Account;
  let saved = '';

  before(async () => {
    await server.start();
    ana = await createUser(server.url, 'ana');
    for (let i = 0; i < 40; i++) await sendText(ana, `before ${i}`);
    await server.stop();
    // Opening the store flushes RocksDB's log to table files.
    await server.start();
    await server.stop();
    saved = join(server.root, 'saved');
    mkdirSync(saved);
    for (const part of ['store-0', 'cluster.json'])
      copy(join(server.dataDir, part), join(saved, part));
    copy(`${server.dataDir}.key`, join(saved, 'data.key'));
  });
  after(() => server.remove());

  async function sendText(account: Account, text: string): Promise<void> {
    const body = {
      to: `direct:${account.userId}`,
      clientMessageId: crypto.randomUUID(),
      body: { message: { text: { body: text } } },
    };
    const path = `/v1/conversations/direct:${account.userId}/messages`;
    const answer = await call(server.url, 'POST', path, { body, token: account.accessToken });
    assert.equal(answer.status, 201, JSON.stringify(answer.body));
  }

  async function messageCount(): Promise<number> {
    const path = `/v1/conversations/direct:${ana.userId}/messages?limit=100`;
    const { status, body } = await call(server.url, 'GET', path, { token: ana.accessToken });
    assert.equal(status, 200, JSON.stringify(body));
    return (body['messages'] as unknown[]).length;
  }

  /** Restores any files that a test damaged. The tests never touch PostgreSQL's files. */
  function restore(): void {
    for (const part of ['store-0', 'cluster.json']) {
      rmSync(join(server.dataDir, part), { recursive: true, force: true });
      copy(join(saved, part), join(server.dataDir, part));
    }
    copy(join(saved, 'data.key'), `${server.dataDir}.key`);
  }

  afterEach(async () => {
    const left = server.readPostmasterPid();
    await server.killAll();
    restore();
    assert.equal(left, undefined, 'no PostgreSQL is left by a refused start');
  });

  it('reject a second start on the same data, naming the process and the fix, while the first keeps running', async () => {
    await server.start();
    const ended = await runUntilExit({ ...server.settings, PARLEY_HTTP_PORT: '0' });
    assert.equal(ended.code, 1);
    assert.match(
      ended.stderr,
      new RegExp(`in use by process ${server.pid}; stop that server, or .*PARLEY_DATA_DIR`),
    );
    assert.equal((await fetch(`${server.url}/readyz`)).status, 200);
    await sendText(ana, 'still here');
    await server.stop();
  });

  it("prevent damage from a second start in another container that cannot see the first server's processes", async () => {
    await server.start();
    const postmaster = server.readPostmasterPid();
    // From inside another container, the lock owner's PID does not match any process.
    const lock = join(server.dataDir, 'lock');
    const owner = '{"pid":1,"startedAt":"1","pidNamespace":"pid:[1]"}';
    writeFileSync(lock, owner);
    const keys = readdirSync(join(server.dataDir, 'store-0', 'keys'));
    const ended = await runUntilExit({ ...server.settings, PARLEY_HTTP_PORT: '0' });
    assert.equal(ended.code, 1);
    assert.match(ended.stderr, /state is in use by another process; stop that server/);
    assert.equal(readFileSync(lock, 'utf8'), owner, 'the lock of the first is as it was');
    assert.deepEqual(readdirSync(join(server.dataDir, 'store-0', 'keys')), keys);
    assert.equal(server.readPostmasterPid(), postmaster);
    assert.ok(existsSync(join(server.dataDir, 'postgres', 'postmaster.pid')));
    await sendText(ana, 'still here too');
    await server.kill();
    await server.start();
    assert.match(readFileSync(lock, 'utf8'), new RegExp(`"pid":${server.pid},`));
    await server.stop();
  });

  for (const [what, variable] of [
    ['HTTP', 'PARLEY_HTTP_PORT'],
    ['WebSocket', 'PARLEY_WS_PORT'],
    ['gRPC', 'PARLEY_GRPC_PORT'],
  ] as const)
    it(`report a ${what} port in use and the setting that changes it`, async () => {
      const other = await occupyPort();
      try {
        await assertStartFails(server, [new RegExp(`:${other.port}\\b`), new RegExp(variable)], {
          [variable]: String(other.port),
        });
      } finally {
        other.close();
      }
    });

  it('report an address that does not belong to this machine and the setting that specifies it', async () => {
    for (const variable of ['PARLEY_HOST', 'PARLEY_GRPC_HOST'])
      await assertStartFails(
        server,
        [/address is not available/, new RegExp(`check ${variable} `)],
        {
          [variable]: '192.0.2.1',
        },
      );
  });

  it('reject the wrong key file without opening or changing anything', async () => {
    writeFileSync(`${server.dataDir}.key`, formatKey(randomBytes(KEY_BYTES)));
    await assertStartFails(server, [/key file does not match/, /restore the correct key file/]);
  });

  it('reject a missing key file next to existing data and never replace it', async () => {
    rmSync(`${server.dataDir}.key`);
    await assertStartFails(server, [/data\.key is missing/, /PARLEY_KEY_FILE/]);
    assert.ok(!readdirSync(server.root).includes('data.key'));
  });

  it('report a corrupt key file', async () => {
    const text = readFileSync(`${server.dataDir}.key`, 'latin1');
    writeFileSync(`${server.dataDir}.key`, text.replace(/.(?=:[0-9a-f]{8})/, '!'));
    await assertStartFails(server, [/data\.key is damaged/, /restore your saved copy/]);
  });

  it('do not recreate a missing cluster.json next to existing data', async () => {
    rmSync(join(server.dataDir, 'cluster.json'));
    await assertStartFails(server, [/cluster\.json is missing/, /restore it from a backup/]);
  });

  it('reject a log with a flipped bit in its synced part, and lose nothing once the bit is restored', async () => {
    await server.start({ PARLEY_FLUSH_INTERVAL_MS: '60000' });
    for (let i = 0; i < 40; i++) await sendText(ana, `only in the log ${i}`);
    await server.killAll();
    const wal = join(server.dataDir, 'store-0', 'wal');
    const name = readdirSync(wal).findLast((one) => one.endsWith('.wal')) ?? '';
    const bytes = readFileSync(join(wal, name));
    const middle = Math.floor(bytes.findLastIndex((byte) => byte !== 0) / 2);
    corruptByte(join(wal, name), middle);
    await assertStartFails(server, [new RegExp(`wal/${name}`), /offset \d+/, /restore .*backup/]);
    corruptByte(join(wal, name), middle);
    await server.start();
    assert.equal(await messageCount(), 80);
    await server.stop();
  });

  it('reject a state store whose log is missing', async () => {
    const wal = join(server.dataDir, 'store-0', 'wal');
    for (const name of readdirSync(wal)) if (name.endsWith('.wal')) rmSync(join(wal, name));
    await assertStartFails(server, [/store-0\/wal is missing or incomplete/, /backup/]);
  });

  for (const part of ['store-0', 'store-0/keys', 'postgres'])
    it(`do not start empty next to existing data when ${part} is missing (an unmounted volume)`, async () => {
      const movedPath = join(server.root, 'away');
      renameSync(join(server.dataDir, part), movedPath);
      try {
        const words = new RegExp(`data/${part}\\S* is missing or incomplete`);
        await assertStartFails(server, [words, /put it back/, /backup/]);
        assert.ok(!existsSync(join(server.dataDir, part)), 'nothing was made in its place');
      } finally {
        renameSync(movedPath, join(server.dataDir, part));
      }
      await server.start();
      assert.equal(await messageCount(), 40);
      await server.stop();
    });

  it('report a missing state store file', async () => {
    const file = tableFile();
    rmSync(file);
    await assertStartFails(server, [
      new RegExp(file.split('/').at(-1) ?? ''),
      /is missing|damaged/,
      /restore|remove/,
    ]);
  });

  it('reject a state store with corrupt files', async () => {
    const file = tableFile();
    for (let at = 64; at < statSync(file).size; at += 512) corruptByte(file, at);
    await assertStartFails(server, [
      /state store .*(damaged|failed its integrity check)/,
      /remove that directory/,
    ]);
  });

  it('rebuild a state store that was removed as instructed from the log, without data loss', async () => {
    renameSync(join(server.dataDir, 'store-0', 'state'), join(server.root, 'state.old'));
    await server.start();
    assert.equal(await messageCount(), 40);
    await server.stop();
    rmSync(join(server.root, 'state.old'), { recursive: true });
  });

  it('allow a copy that lost its file ownership to start', async () => {
    const kept = join(server.root, 'kept');
    renameSync(server.dataDir, kept);
    cpSync(kept, server.dataDir, { recursive: true });
    rmSync(kept, { recursive: true });
    await server.start();
    await server.stop();
  });

  it('ignore and report a shard count that differs from the one at creation', async () => {
    await server.start({ PARLEY_SHARDS: '32' });
    assert.equal(await messageCount(), 40);
    assert.match(server.log, /PARLEY_SHARDS/);
    await server.stop();
  });

  function tableFile(): string {
    const state = join(server.dataDir, 'store-0', 'state');
    const name = readdirSync(state).find((one) => one.endsWith('.sst'));
    assert.ok(name !== undefined, readdirSync(state).join(' '));
    return join(state, name);
  }
});

/** Copies files the way an operator would, preserving ownership, permissions and timestamps. */
function copy(from: string, to: string): void {
  execFileSync('cp', ['-aT', from, to]);
}

function corruptByte(file: string, at: number): void {
  const descriptor = openSync(file, 'r+');
  const byte = Buffer.alloc(1);
  readSync(descriptor, byte, 0, 1, at);
  byte[0] = (byte[0] ?? 0) ^ 0xff;
  writeSync(descriptor, byte, 0, 1, at);
  closeSync(descriptor);
}
