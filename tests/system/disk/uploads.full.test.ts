// @requires mount
// @covers services/media server/routes/file-pages admin/health/storage-
/** Tests that files leave room for messages on a small disk. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'mocha';
import sharp from 'sharp';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { MIB } from '../../../core/units.ts';
import { ApplicationsFixture } from '../applications/fixture.ts';
import { MediaClient } from '../../harness/users/media-client.ts';
import { createServiceToken } from '../server-api/backend.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const DISK_BYTES = 320 * MIB;
const INODES = 20_000;
const PLAIN = { mimeType: 'application/octet-stream' };
const FILE = Buffer.alloc(4 * MIB);

describe('uploads to a small disk', () => {
  const server = new ServerUnderTest({ env: { PARLEY_RATE_LIMITS: 'off' } });
  const filler = join(server.dataDir, 'filler');
  let heavy: MediaClient;
  let light: MediaClient;

  before(async () => {
    mkdirSync(server.dataDir);
    const options = `size=${DISK_BYTES},nr_inodes=${INODES},mode=700`;
    execFileSync('mount', ['-t', 'tmpfs', '-o', options, 'parley-test', server.dataDir]);
    await server.start({}, 120_000);
    heavy = await MediaClient.signUp(server, 'heavy');
    light = await MediaClient.signUp(server, 'light');
  });
  afterEach(() => rmSync(filler, { recursive: true, force: true }));
  after(async () => {
    await server.killAll();
    execFileSync('umount', ['-l', server.dataDir]);
    await server.remove();
  });

  it('counts unfinished uploads, which do not block other accounts', async () => {
    const idle = await MediaClient.signUp(server, 'idle');
    const results = await Promise.allSettled(
      Array.from({ length: 80 }, () => idle.create(FILE, PLAIN, [])),
    );
    const opened = results.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
    assert.ok(opened.length > 0 && opened.length < 40, `${opened.length} uploads`);
    await assert.rejects(idle.create(FILE, PLAIN), /unfinished uploads/);
    await light.upload(FILE, PLAIN);
    for (const { mediaId } of opened) await idle.requestOk(`DELETE /v1/media/${mediaId}`);
  });

  it('keeps only two of the stalled requests for one part', async () => {
    const { mediaId, parts } = await light.create(FILE, PLAIN);
    const url = new URL(parts[0]?.url ?? '', server.url);
    let closed = 0;
    const requests = Array.from({ length: 6 }, () =>
      request(url, { method: 'PUT' }).on('error', () => closed++),
    );
    try {
      for (const one of requests) one.write('x');
      await waitFor(() => closed === 4, 'the older requests to end');
    } finally {
      for (const one of requests) one.destroy();
    }
    await light.requestOk(`DELETE /v1/media/${mediaId}`);
  });

  it('stops accepted uploads and emoji while messages continue, and resumes when space is freed', async () => {
    const bytes = Buffer.alloc(100);
    const { parts, partBytes } = await light.create(bytes, PLAIN);
    const put = (): Promise<number> => light.putPart(parts[0] ?? assert.fail(), bytes, partBytes);
    const { bavail, bsize } = statfsSync(server.dataDir);
    writeFileSync(filler, Buffer.alloc(bavail * bsize - DISK_BYTES / 8));
    assert.equal(await put(), 503);
    const create = { width: 8, height: 8, channels: 3, background: 'red' } as const;
    const image = (await sharp({ create }).png().toBuffer()).toString('base64');
    await assert.rejects(
      light.requestOk('POST /v1/emoji', { name: 'reddish', image }),
      /reserved for messages/,
    );
    await light.requestOk(`POST /v1/conversations/direct:${heavy.userId}/messages`, {
      body: { message: { text: { body: 'Hello' } } },
    });
    rmSync(filler);
    assert.equal(await put(), 204);
  });

  it('stops before the inodes run out', async () => {
    mkdirSync(filler);
    for (let free = statfsSync(filler).ffree; free > INODES / 10; free--)
      writeFileSync(join(filler, String(free)), '');
    await assert.rejects(light.create(Buffer.alloc(1), PLAIN), /reserved for messages/);
  });

  it('stops a heavy account before other users’ files and messages, and reports it', async () => {
    await assert.rejects(async () => {
      for (;;) await heavy.upload(FILE, PLAIN);
    }, /disk is reserved for accounts that store less/);
    await light.send(`direct:${heavy.userId}`, await light.upload(Buffer.alloc(5 * MIB), PLAIN));
    const { admin } = new ApplicationsFixture(server, await createServiceToken(server, 'admin'));
    assert.match(JSON.stringify(await admin.checkHealth({})), /uploads are rejected.*: the disk/);
  });
});
