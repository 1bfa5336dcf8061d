/** One account uploads to a 1 GiB disk until it is refused, while other users send messages. Requires Linux and root. */
import { execFileSync } from 'node:child_process';
import { hash, randomBytes } from 'node:crypto';
import { mkdtempSync, rmdirSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { GIB, KIB, MIB } from '../../core/units.ts';
import { call, createUsers, type Account } from '../../tests/harness/users/accounts.ts';
import type { BenchOptions, Report } from '../options.ts';
import { startServer } from '../load/server-process.ts';

const SENDERS = 10;
const SEND_INTERVAL_MS = 100;
const UPLOADS_AT_ONCE = 4;
/** After each refusal, the account tries smaller files. */
const FILE_BYTES = [8 * MIB, MIB, 64 * KIB];

export async function runFullDisk({ seconds }: BenchOptions): Promise<Report> {
  const disk = mkdtempSync(join(tmpdir(), 'parley-bench-disk-'));
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${GIB}`, 'parley-bench', disk]);
  try {
    const server = await startServer({}, disk);
    try {
      return await measure(server.url, disk, seconds);
    } finally {
      await server.stop();
    }
  } finally {
    execFileSync('umount', ['-l', disk]);
    rmdirSync(disk);
  }
}

async function measure(url: string, disk: string, seconds: number): Promise<Report> {
  const [heavy, light, ...senders] = await createUsers(url, 'disk', SENDERS + 2);
  if (heavy === undefined || light === undefined) throw new TypeError('sign-up failed');
  const counts = { sends: 0, failedSends: 0 };
  const stopping = new AbortController();
  const sending = senders.map(async ({ accessToken: token }) => {
    const body = { body: { message: { text: { body: 'Still here' } } } };
    const path = `/v1/conversations/direct:${light.userId}/messages`;
    while (!stopping.signal.aborted) {
      const answer = await call(url, 'POST', path, { token, body }).catch(() => undefined);
      counts.sends++;
      if (answer?.status !== 201) counts.failedSends++;
      await sleep(SEND_INTERVAL_MS);
    }
  });
  let uploadedBytes = 0;
  const uploadUntilRefused = async (): Promise<string> => {
    let refusal = '';
    for (const size of FILE_BYTES) {
      const bytes = randomBytes(size);
      while ((refusal = await upload(url, heavy, bytes)) === '') uploadedBytes += size;
    }
    return refusal;
  };
  const [refusal] = await Promise.all(Array.from({ length: UPLOADS_AT_ONCE }, uploadUntilRefused));
  await sleep(seconds * 1000);
  stopping.abort();
  await Promise.all(sending);
  const { bavail, blocks } = statfsSync(disk);
  return {
    ...counts,
    uploadedMb: Math.round(uploadedBytes / 1e6),
    refusal,
    freePercent: Math.round((100 * bavail) / blocks),
    otherUpload: (await upload(url, light, randomBytes(5 * MIB))) || 'accepted',
  };
}

/** Returns the error, or '' if the file was stored. */
async function upload(
  url: string,
  { accessToken: token }: Account,
  bytes: Buffer<ArrayBuffer>,
): Promise<string> {
  const parts = [{ number: 1, sha256: hash('sha256', bytes, 'base64') }];
  const body = { mimeType: 'application/octet-stream', sizeBytes: bytes.length, parts };
  try {
    const created = await call(url, 'POST', '/v1/media', { token, body });
    if (created.status !== 201) return String(created.body['message']);
    const opened = created.body as { media: { mediaId: string }; parts: [{ url: string }] };
    const put = await fetch(new URL(opened.parts[0].url, url), { method: 'PUT', body: bytes });
    if (!put.ok) return `HTTP ${put.status}: ${await put.text()}`;
    const path = `/v1/media/${opened.media.mediaId}:complete`;
    const completed = await call(url, 'POST', path, { token, body: {} });
    return completed.status < 300 ? '' : String(completed.body['message']);
  } catch (error) {
    return String(error);
  }
}
