// @requires linux
// @covers platform/system/drive server/drive-limits.ts services/media/adapters services/media/store-health.ts
/** Opening a named pipe blocks a thread of libuv, as a call to a hung network drive does. */
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { closeSync, openSync, readFileSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { toStorageKey } from '../../services/media/file-names.ts';
import { OWNER_FILE } from '../../services/recovery/backup/contract.ts';
import { MediaClient } from '../harness/users/media-client.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { promisify } from 'node:util';
import { ROOT } from '../manual/blocks.ts';

const WAIT = { timeoutMs: 60_000 };
const CONTENT = Buffer.from('a note');

/** Returns a function that ends the hang. */
function hang(path: string): () => void {
  renameSync(path, `${path}.kept`);
  execFileSync('mkfifo', [path]);
  return () => {
    const writer = openSync(path, 'r+');
    renameSync(`${path}.kept`, path);
    closeSync(writer);
  };
}

describe('a hung drive', () => {
  const server = new ServerUnderTest({
    env: { PARLEY_GATEWAY_THREADS: '2', PARLEY_RATE_LIMITS: 'off' },
  });
  const backups = join(server.root, 'backups');
  let ana: MediaClient;
  let url: unknown;
  let part: string;

  const parley = (...args: string[]) =>
    promisify(execFile)(process.execPath, [join(ROOT, 'tools/parley.ts'), ...args], {
      env: { ...process.env, ...server.settings },
    });
  /** Counts the threads that are blocked in `openat` on x86-64 or ARM64. */
  const countBlocked = (): number =>
    readdirSync(`/proc/${server.pid}/task`).filter((id) =>
      /^(257|56) /.test(readFileSync(`/proc/${server.pid}/task/${id}/syscall`, 'utf8')),
    ).length;

  before(async () => {
    await server.start({ PARLEY_BACKUP_TO: backups });
    ana = await MediaClient.signUp(server, 'ana');
    const mediaId = await ana.upload(CONTENT, { encrypted: true });
    ({ url } = await ana.waitForProcessed(mediaId));
    const key = toStorageKey(mediaId);
    part = join(server.dataDir, 'media', key.slice(-2), `${key}.1`);
    await parley('backup', 'to');
  });
  after(async () => {
    await server.killAll();
    await server.remove();
  });

  it('holds a few threads, fails only its own calls, and recovers without a restart', async () => {
    const resume = [hang(part), hang(join(backups, OWNER_FILE))];
    const listings = Promise.allSettled([1, 2, 3].map(() => parley('backup', 'list')));
    const downloads = Array.from({ length: 40 }, async () => (await ana.fetch(url)).status);
    await waitFor(() => countBlocked() >= 6, 'the calls to block', WAIT);
    assert.equal((await ana.fetch('/')).status, 200);
    const bob = await MediaClient.signUp(server, 'bob');
    const body = { message: { text: { body: 'hello' } } };
    await bob.requestOk(`POST /v1/conversations/direct:${ana.userId}/messages`, { body });
    await ana.requestOk(`GET /v1/conversations/direct:${bob.userId}/messages`);
    assert.deepEqual(new Set(await Promise.all(downloads)), new Set([503]));
    await waitFor(() => server.log.includes('the file store is unavailable'), 'the outage', WAIT);
    await assert.rejects(ana.create(CONTENT), /BACKEND_UNAVAILABLE/);
    await waitFor(() => countBlocked() === 6, 'four file calls and two backup calls', WAIT);
    for (const end of resume) end();
    await listings;
    await waitFor(
      () => server.log.includes('the file store is available again'),
      'the recovery',
      WAIT,
    );
    assert.deepEqual(await ana.download(url), CONTENT);
    await ana.upload(CONTENT, { encrypted: true });
    await parley('backup', 'list');
  });

  it('does not keep the server from stopping', async () => {
    hang(part);
    const abandoned = new AbortController();
    const download = assert.rejects(
      fetch(new URL(String(url), server.url), { signal: abandoned.signal }),
      { name: 'AbortError' },
    );
    await waitFor(() => countBlocked() > 0, 'the call to block', WAIT);
    abandoned.abort();
    await download;
    await server.stop();
    assert.match(server.log, /shutdown complete/);
  });
});
