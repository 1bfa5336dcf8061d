/** Generates a Slack export with threads, reactions, documents and photos. */
import { randomBytes } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import sharp from 'sharp';
import { ZipFile } from 'yazl';
import type { BenchOptions } from '../options.ts';
import { generateText } from '../load/words.ts';

const MESSAGES_PER_DAY = 40;
const USERS = Array.from({ length: 100 }, (_, i) => `U${i}`);
const CHANNELS = Array.from({ length: 40 }, (_, i) => `channel-${i}`);
/** The sizes of ten attachments in kB, where 0 stands for a photo. */
const FILE_KB = [20, 0, 60, 150, 300, 600, 1200, 2500, 100, 12_000];
const START_S = 1_600_000_000;

/** Returns the number of attachments. */
export async function writeExport(
  path: string,
  { megabytes, messages }: Pick<BenchOptions, 'megabytes' | 'messages'>,
): Promise<number> {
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
  // By default, the messages take about 2% of the zip.
  for (let bytes = 0; bytes < megabytes * 0.98e6;) {
    const size = (FILE_KB[files.length % FILE_KB.length] ?? 0) * 1000;
    const id = `F${files.length}`;
    const [name, mimetype] = size === 0 ? ['a.jpg', 'image/jpeg'] : ['a.pdf', 'application/pdf'];
    add(`__uploads/${id}/${name}`, () => (size === 0 ? photo : randomBytes(size)), false);
    files.push({ id, name, mimetype });
    bytes += size || photo.length;
  }
  const fileInterval = Math.floor(messages / files.length);
  for (let first = 0; first < messages; first += MESSAGES_PER_DAY) {
    const turn = first / MESSAGES_PER_DAY;
    const dayS = START_S + Math.floor(turn / CHANNELS.length) * 86_400;
    const day = new Date(dayS * 1000).toISOString().slice(0, 10);
    addJson(`${CHANNELS[turn % CHANNELS.length]}/${day}.json`, () =>
      Array.from({ length: Math.min(MESSAGES_PER_DAY, messages - first) }, (_, i) => {
        const file = files[(first + i) / fileInterval];
        return {
          ...{ type: 'message', user: USERS[(first + i * 7) % USERS.length] },
          ...{ text: generateText(100), ts: `${dayS + i}.000100` },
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
