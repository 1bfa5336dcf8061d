// @requires mount
// @no-rerun
// @covers storage-engine/ platform/data-directory
/** Tests what happens when the disk that holds the data directory fills up. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  statfsSync,
  statSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { call, type ApiResponse } from '../../harness/users/accounts.ts';
import { deliberatePause } from '../../../core/testing/deliberate-pause.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { createUser, type Account } from '../conformance/accounts.ts';
import { assertStartFails } from '../process/lifecycle-checks.ts';
import { isAlive, ServerUnderTest } from '../../harness/server-under-test.ts';

const MIB = 1 << 20;
const DISK_BYTES = 192 * MIB;

describe('a disk that fills up (R144, R210, R224)', () => {
  const server = new ServerUnderTest();
  const filler = join(server.dataDir, 'filler');
  const reserve = join(server.dataDir, 'store-0/wal/reserve');
  const acknowledged: string[] = [];
  let ana: Account;
  let count = 0;

  before(async () => {
    mkdirSync(server.dataDir);
    const size = `size=${DISK_BYTES},mode=700`;
    execFileSync('mount', ['-t', 'tmpfs', '-o', size, 'parley-test', server.dataDir]);
    await server.start();
    ana = await createUser(server.url, 'ana');
  });
  after(async () => {
    await server.stop();
    await server.killAll();
    execFileSync('umount', ['-l', server.dataDir]);
    await server.remove();
  });

  it('rejects sends with OVERLOADED while space is low, keeps serving reads, and accepts sends once space is freed', async () => {
    assert.equal(await send(), 'accepted');
    fill(4 * MIB);
    await waitFor(async () => (await send()) === 'OVERLOADED', 'refused');
    assert.equal(await missing(), 0);
    assert.equal((await fetch(`${server.url}/livez`)).status, 200);
    assert.match(server.log, /disk is nearly full/);
    rmSync(filler);
    await waitFor(async () => (await send()) === 'accepted', 'accepted again');
  });

  it('allows deletes, markers, settings and account operations while space is low, but not edits or new groups', async () => {
    const bo = await createUser(server.url, 'bo');
    const groupRequest = { requestId: crypto.randomUUID(), name: 'crew', members: [bo.userId] };
    const made = await request('POST', '/v1/conversations', groupRequest);
    assert.equal(made.status, 201, JSON.stringify(made.body));
    const group = `/v1/conversations/${String(made.body['conversationId'])}`;
    const kept = await request('POST', `${group}/messages`, message('to be deleted'));
    assert.equal(kept.status, 201, JSON.stringify(kept.body));
    const one = `${group}/messages/${String(kept.body['sequence'])}`;
    fill(4 * MIB);
    await waitFor(async () => (await send()) === 'OVERLOADED', 'refused');
    const clientMessageId = crypto.randomUUID();
    const edit = { clientMessageId, message: { text: { body: 'longer than before' } } };
    for (const [verb, path, body] of [
      ['PATCH', one, edit],
      ['POST', '/v1/conversations', { ...groupRequest, requestId: crypto.randomUUID() }],
      ['POST', `${group}/messages`, message('one more')],
    ] as const) {
      const refused = await request(verb, path, body);
      assert.deepEqual([refused.status, refused.body['reason']], [503, 'OVERLOADED'], verb);
      assert.match(String(refused.body['message']), /disk is nearly full/);
    }
    const { conversationId } = made.body;
    const read = { read: [{ conversationId, epoch: epoch(), sequence: kept.body['sequence'] }] };
    const token = bo.accessToken;
    assert.equal(
      (await call(server.url, 'POST', '/v1/receipts', { body: read, token })).status,
      204,
    );
    const { body: seen } = await call(server.url, 'GET', group, { token });
    assert.equal((seen['me'] as { readThrough?: number }).readThrough, kept.body['sequence']);
    for (const [verb, path, body] of [
      ['DELETE', one, undefined],
      ['PATCH', `${group}/me`, { archived: true }],
      ['DELETE', `${group}/members/${bo.userId}`, undefined],
    ] as const) {
      const { status, body: responseBody } = await request(verb, path, body);
      assert.ok(status < 300, `${verb} ${path}: ${status} ${JSON.stringify(responseBody)}`);
    }
    assert.ok((await createUser(server.url, 'late')).accessToken !== '', 'signs up');
    rmSync(filler);
    await waitFor(async () => (await send()) === 'accepted', 'accepted again');
    const { body } = await request('GET', `${group}/messages?limit=100`);
    assert.ok(!JSON.stringify(body).includes('to be deleted'));
  });

  it('keeps all acknowledged messages after filling completely under load, once space is freed', async () => {
    const acknowledgedBefore = acknowledged.length;
    const load = Array.from({ length: 8 }, () => sendUntilRefused());
    await waitFor(
      () => acknowledged.length > Math.max(20, acknowledgedBefore),
      'the load to begin',
    );
    fill(0);
    await Promise.all(load);
    assert.ok(acknowledged.length > 20);
    // The server may have exited, because it does not continue after a failed flush or sync.
    await deliberatePause(2000, 'how long the server runs on a full disk');
    await server.killAll();
    rmSync(reserve, { force: true });
    fill(0);
    await assertStartFails(server, [
      /no space left|ENOSPC|disk is full/i,
      /free some space|free disk space/,
    ]);
    assert.ok(!isAlive(server.readPostmasterPid() ?? 2 ** 22), 'no PostgreSQL is left');
    rmSync(filler);
    await server.start();
    assert.equal(await missing(), 0);
    assert.equal(await send(), 'accepted');
    assert.equal(await server.stop(), 0);
    await server.start();
    assert.equal(await missing(), 0);
  });

  it('starts with low space, serves existing data and rejects sends until space is freed', async () => {
    await server.stop();
    fill(3 * MIB);
    await server.start();
    assert.equal(await missing(), 0);
    assert.equal(await send(), 'OVERLOADED', server.log.slice(-2000));
    rmSync(filler);
    await waitFor(async () => (await send()) === 'accepted', 'accepted again');
  });

  it('starts on a full disk by releasing the reserve, and reports in /readyz that sends are rejected', async () => {
    const reserveBytes = 24 * MIB;
    const settings = { PARLEY_WAL_RESERVE_BYTES: String(reserveBytes) };
    const hasReserve = (): boolean =>
      existsSync(reserve) && statSync(reserve).size === reserveBytes;
    const isReadyWith = async (text: string): Promise<boolean> =>
      (await (await fetch(`${server.url}/readyz`)).text()) === text;
    await server.stop();
    await server.start(settings);
    await waitFor(hasReserve, 'the reserve');
    assert.equal(await send(), 'accepted');
    await server.killAll();
    fill(0);
    await server.start(settings);
    assert.match(server.log, /released the reserve/);
    assert.equal(await missing(), 0);
    // On a disk this small, the reserve alone is enough free space to accept sends.
    fill(4 * MIB);
    await waitFor(async () => (await send()) === 'OVERLOADED', 'refused');
    await waitFor(
      () => isReadyWith('ready\nthe disk is nearly full: sends are rejected\n'),
      'the warning',
    );
    rmSync(filler);
    await waitFor(async () => (await send()) === 'accepted', 'accepted again');
    await waitFor(() => isReadyWith('ready\n'), 'the warning to disappear');
    await waitFor(hasReserve, 'a new reserve');
  });

  it('names a read-only data directory in the error', async () => {
    assert.equal(await server.stop(), 0);
    const remount = (how: string): void =>
      void execFileSync('mount', ['-o', `remount,${how}`, server.dataDir]);
    remount('ro');
    try {
      await assertStartFails(server, [/is not writable \(EROFS\)/, /check/]);
    } finally {
      remount('rw');
    }
    await server.start();
    assert.equal(await missing(), 0);
  });

  /** Fills the disk, leaving this many bytes free. */
  function fill(freeBytes: number): void {
    const file = openSync(filler, 'a');
    try {
      for (const step of [MIB, 4096, 512, 1])
        for (;;) {
          const { bavail, bsize } = statfsSync(server.dataDir);
          if (freeBytes > 0 && bavail * bsize - step < freeBytes) break;
          if (writeSync(file, Buffer.alloc(step)) < step) break;
        }
    } catch (error) {
      assert.equal((error as NodeJS.ErrnoException).code, 'ENOSPC');
    } finally {
      closeSync(file);
    }
  }

  async function sendUntilRefused(): Promise<void> {
    const end = performance.now() + 5000;
    while (performance.now() < end) if ((await send()) !== 'accepted') return;
  }

  function request(verb: string, path: string, body?: object): Promise<ApiResponse> {
    const more = body === undefined ? {} : { body };
    return call(server.url, verb, path, { ...more, token: ana.accessToken });
  }

  function epoch(): number {
    const path = join(server.dataDir, 'cluster.json');
    return (JSON.parse(readFileSync(path, 'utf8')) as { epoch: number }).epoch;
  }

  function message(text: string): object {
    return { clientMessageId: crypto.randomUUID(), body: { message: { text: { body: text } } } };
  }

  /** Returns 'accepted', the reason for a rejection, or 'gone'. */
  async function send(): Promise<string> {
    const text = `note ${++count}`;
    try {
      const answer = await request('POST', `${conversation()}/messages`, message(text));
      if (answer.status !== 201) return String(answer.body['reason']);
      acknowledged.push(text);
      return 'accepted';
    } catch {
      return 'gone';
    }
  }

  /** Returns the number of acknowledged notes that cannot be read. */
  async function missing(): Promise<number> {
    const found = new Set<string>();
    for (let before = Number.MAX_SAFE_INTEGER; ;) {
      const at = before === Number.MAX_SAFE_INTEGER ? '' : `&before=${before}`;
      const path = `${conversation()}/messages?limit=100${at}`;
      const { status, body } = await call(server.url, 'GET', path, { token: ana.accessToken });
      assert.equal(status, 200, JSON.stringify(body));
      const messages = (body['messages'] ?? []) as Readonly<Record<string, unknown>>[];
      for (const message of messages) found.add(JSON.stringify(message['content']));
      const sequences = messages.map((message) => Number(message['sequence']));
      if (sequences.length === 0 || Math.min(...sequences) === 1) break;
      before = Math.min(...sequences);
    }
    return acknowledged.filter((text) => ![...found].some((one) => one.includes(`"${text}"`)))
      .length;
  }

  function conversation(): string {
    return `/v1/conversations/direct:${ana.userId}`;
  }
});
