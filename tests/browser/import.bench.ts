/**
 * Measures the memory that the server and its child processes add while they receive and import a Slack export. It uses the
 * console's HTTP routes without a browser. `IMPORT_MB` and `IMPORT_MESSAGES` set the size of the export.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { createWriteStream, openAsBlob, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { after, describe, it } from 'mocha';
import sharp from 'sharp';
import { ZipFile } from 'yazl';
import { getProcessTree, readResidentBytes } from '../../bench/machine.ts';
import { createTextGenerator } from '../../bench/search-text.ts';
import { MAIN_HEAP_FLAG } from '../../server/threads/heap-flags.ts';
import { countImported, ImportJobClient, makeAdmin } from '../system/import-job-client.ts';
import { RestUser } from '../system/rest-user.ts';
import { ServerUnderTest } from '../system/server-under-test.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));
const EXPORT_MB = Number(process.env['IMPORT_MB'] ?? 1000);
const TARGET_MB = 300;
const MESSAGES = Number(process.env['IMPORT_MESSAGES'] ?? 200 * EXPORT_MB);
const MESSAGES_PER_DAY = 40;
const USERS = Array.from({ length: 100 }, (_, i) => `U${i}`);
const CHANNELS = Array.from({ length: 40 }, (_, i) => `channel-${i}`);
/** The sizes of ten attachments in kB, where 0 stands for a photo. */
const FILE_KB = [20, 0, 60, 150, 300, 600, 1200, 2500, 100, 12_000];
const START_S = 1_600_000_000;
const SAMPLE_MS = 500;
/** A server releases about 60 MB after it starts, which would hide as much of the growth. */
const SETTLE_MS = 35_000;
const CHILDREN = /import-process|process-file|launcher|postgres/;

describe('importing an export through the console’s routes', function () {
  this.timeout(1_800_000);
  const server = new ServerUnderTest({ program: [MAIN_HEAP_FLAG, PARLEY, 'start'] });
  after(() => server.remove());

  it('reports the added server memory', async () => {
    const path = join(server.root, 'export.zip');
    const files = await writeExport(path);
    const file = await openAsBlob(path);
    await server.start();
    const admin = await new RestUser(server.url, 'admin1').signUp();
    await makeAdmin(server.dataDir, admin.name);
    const jobs = new ImportJobClient(admin, server.url);
    await sleep(SETTLE_MS);
    const idle = readMemory(server.pid);
    let addedMb = 0;
    const measure = async <T>(stage: string, work: () => Promise<T>): Promise<T> => {
      const startMs = performance.now();
      let peak = idle;
      const sample = (): void => {
        const now = readMemory(server.pid);
        if (sum(now) > sum(peak)) peak = now;
      };
      const sampling = setInterval(sample, SAMPLE_MS);
      const result = await work().finally(() => clearInterval(sampling));
      sample();
      addedMb = Math.max(addedMb, sum(peak) - sum(idle));
      const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
      const shares = [...peak].map(
        ([name, mb]) => `${name} ${(mb - (idle.get(name) ?? 0)).toFixed(0)}`,
      );
      process.stdout.write(
        `      ${stage}: ${seconds} s, ${(sum(peak) - sum(idle)).toFixed(0)} MB added (${shares.join(', ')})\n`,
      );
      return result;
    };
    const { jobId } = await measure('upload', () => jobs.upload(file));
    const run = (method: string) => async () => {
      await jobs.call(method, { jobId });
      return jobs.waitUntilIdle();
    };
    const ready = await measure('dry run', run('CheckImportJob'));
    assert.equal(ready.state, 'ready', ready.error);
    const done = await measure('import', run('StartImportJob'));
    assert.equal(done.state, 'done', done.error);
    assert.equal(countImported(done, 'messages'), MESSAGES);
    assert.equal(countImported(done, 'files'), files);
    process.stdout.write(
      `      ${(file.size / 1e6).toFixed(0)} MB with ${MESSAGES} messages and ${files} files: at most ${addedMb.toFixed(0)} MB added to ${sum(idle).toFixed(0)} MB (target: under ${TARGET_MB} MB)\n`,
    );
  });
});

/** Returns the megabytes of the server and of each kind of child process. Shared pages count once (PSS). */
function readMemory(server: number): ReadonlyMap<string, number> {
  const memory = new Map<string, number>();
  for (const pid of getProcessTree(server)) {
    const name = pid === server ? 'server' : (CHILDREN.exec(readCommand(pid))?.[0] ?? 'other');
    memory.set(name, (memory.get(name) ?? 0) + readResidentBytes([pid]) / 1e6);
  }
  return memory;
}

function readCommand(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
  } catch {
    // The process has exited.
    return '';
  }
}

function sum(memory: ReadonlyMap<string, number>): number {
  return [...memory.values()].reduce((total, mb) => total + mb, 0);
}

/** Returns the number of attachments. */
async function writeExport(path: string): Promise<number> {
  const zip = new ZipFile();
  const add = (name: string, create: () => Buffer, compress = true): void =>
    zip.addReadStreamLazy(name, { compress }, (done) => done(null, Readable.from([create()])));
  const addJson = (name: string, create: () => unknown): void =>
    add(name, () => Buffer.from(JSON.stringify(create(), undefined, 4)));
  addJson('users.json', () =>
    USERS.map((id) => ({ id, name: `user-${id.slice(1)}`, profile: { real_name: `User ${id}` } })),
  );
  addJson('channels.json', () =>
    CHANNELS.map((name, i) => ({ id: `C${i}`, name, created: START_S, members: USERS })),
  );
  const photo = await createPhoto();
  const files: object[] = [];
  // The messages take about 2% of the zip.
  for (let bytes = 0; bytes < EXPORT_MB * 0.98e6; ) {
    const size = (FILE_KB[files.length % FILE_KB.length] ?? 0) * 1000;
    const id = `F${files.length}`;
    const [name, mimetype] = size === 0 ? ['a.jpg', 'image/jpeg'] : ['a.pdf', 'application/pdf'];
    add(`__uploads/${id}/${name}`, () => (size === 0 ? photo : randomBytes(size)), false);
    files.push({ id, name, mimetype });
    bytes += size || photo.length;
  }
  const texts = createTextGenerator(100);
  const fileInterval = Math.floor(MESSAGES / files.length);
  for (let first = 0; first < MESSAGES; first += MESSAGES_PER_DAY) {
    const turn = first / MESSAGES_PER_DAY;
    const dayS = START_S + Math.floor(turn / CHANNELS.length) * 86_400;
    const day = new Date(dayS * 1000).toISOString().slice(0, 10);
    addJson(`${CHANNELS[turn % CHANNELS.length]}/${day}.json`, () =>
      Array.from({ length: MESSAGES_PER_DAY }, (_, i) => {
        const file = files[(first + i) / fileInterval];
        return {
          ...{ type: 'message', user: USERS[(first + i * 7) % USERS.length] },
          ...{ text: texts.nextMessage(), ts: `${dayS + i}.000100` },
          ...(i >= 32 && { thread_ts: `${dayS + 32}.000100` }),
          ...(i % 10 === 0 && { reactions: [{ name: '+1', users: [USERS[i]], count: 1 }] }),
          ...(file && { files: [file] }),
        };
      }),
    );
  }
  zip.end();
  await pipeline(zip.outputStream, createWriteStream(path));
  return files.length;
}

function createPhoto(): Promise<Buffer> {
  const raw = { width: 480, height: 270, channels: 3 } as const;
  return sharp(randomBytes(raw.width * raw.height * raw.channels), { raw })
    .resize(1920, 1080)
    .jpeg()
    .toBuffer();
}
