/**
 * The `media` and `file` scenarios, which upload and download files. Also provides a background load of image uploads
 * for other measurements.
 */
import { createHash, randomBytes } from 'node:crypto';
import http from 'node:http';
import https from 'node:https';
import { setTimeout } from 'node:timers/promises';
import sharp from 'sharp';
import { call, createUsers, type Account } from './accounts.ts';
import { round } from './fleet.ts';
import { readCpuSeconds, getProcessTree, readResidentBytes } from './machine.ts';
import type { BenchOptions, Report } from './options.ts';
import type { ServerUnderLoad } from './server-process.ts';

interface PartLink {
  readonly url: string;
  readonly headers?: readonly { readonly name: string; readonly value?: string }[];
}

interface Upload {
  readonly mediaId: string;
  readonly partBytes: number;
  readonly parts: readonly PartLink[];
}

const MB = 1e6;
const FILE_PARTS = 25;
const PART_BYTES = 8_388_736;

/**
 * Uploads files in 25 parts, one part at a time like a real client, then downloads each file in full. Each phase runs
 * for `seconds`.
 */
export async function runMedia(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const [user] = await createUsers(server.url, 'media', 1);
  if (user === undefined) throw new TypeError('sign-up failed');
  const token = user.accessToken;
  // Do the client-side work before timing starts.
  const part = randomBytes(PART_BYTES);
  const sha256 = createHash('sha256').update(part).digest('base64');
  let mediaId = '';
  const up = await measureThroughput(server, options.seconds, async () => {
    const opened = await startUpload(server, user, { sizeBytes: FILE_PARTS * PART_BYTES, sha256 });
    for (const link of opened.parts) await uploadPart(server, link, part);
    mediaId = opened.mediaId;
    await call(server.url, 'POST', `/v1/media/${mediaId}:complete`, { token, body: {} });
    return FILE_PARTS * PART_BYTES;
  });
  const down = await measureThroughput(server, options.seconds, async () => {
    const shown = await call(server.url, 'GET', `/v1/media/${mediaId}`, { token });
    return downloadFile(new URL(String(shown.body['url']), server.url));
  });
  return {
    upMbPerSecond: up.rate,
    downMbPerSecond: down.rate,
    upCores: up.cores,
    downCores: down.cores,
  };
}

/** Uploads and downloads one file of size `megabytes`. Samples the server's memory after each part and at the end. */
export async function runLargeFile(
  server: ServerUnderLoad,
  options: BenchOptions,
): Promise<Report> {
  const [user] = await createUsers(server.url, 'large', 1);
  if (user === undefined) throw new TypeError('sign-up failed');
  const token = user.accessToken;
  const part = randomBytes(PART_BYTES);
  const sha256 = createHash('sha256').update(part).digest('base64');
  const sizeBytes = Math.ceil((options.megabytes * MB) / PART_BYTES) * PART_BYTES;
  const processes = server.pid === undefined ? [] : getProcessTree(server.pid);
  const rssMb = (): number => Math.round(readResidentBytes(processes) / MB);
  const before = rssMb();
  const { mediaId } = await startUpload(server, user, { sizeBytes, sha256 });
  const seen: number[] = [];
  for (let number = 1; number * PART_BYTES <= sizeBytes; number++) {
    const body = { parts: [{ number, sha256 }] };
    const opened = await call(server.url, 'POST', `/v1/media/${mediaId}/parts`, { token, body });
    for (const link of (opened.body as unknown as Upload).parts)
      await uploadPart(server, link, part);
    seen.push(rssMb());
  }
  const whole = await call(server.url, 'POST', `/v1/media/${mediaId}:complete`, {
    token,
    body: {},
  });
  const cameBytes = await downloadFile(new URL(String(whole.body['url']), server.url));
  if (cameBytes !== sizeBytes)
    throw new TypeError(`downloaded only ${cameBytes} of ${sizeBytes} bytes`);
  const half = Math.ceil(seen.length / 2);
  return {
    fileMb: Math.round(sizeBytes / MB),
    serverRssMbBefore: before,
    firstHalfRssMb: Math.max(...seen.slice(0, half)),
    secondHalfRssMb: Math.max(...seen.slice(half)),
    serverRssMb: rssMb(),
  };
}

async function measureThroughput(
  server: ServerUnderLoad,
  seconds: number,
  carry: () => Promise<number>,
): Promise<{ readonly rate: number; readonly cores: number }> {
  const cpu = (): number =>
    server.pid === undefined ? 0 : readCpuSeconds(getProcessTree(server.pid));
  const [fromMs, fromCpu] = [performance.now(), cpu()];
  const untilMs = fromMs + seconds * 1000;
  let bytes = 0;
  while (performance.now() < untilMs) bytes += await carry();
  const took = (performance.now() - fromMs) / 1000;
  return { rate: round(bytes / MB / took), cores: round((cpu() - fromCpu) / took) };
}

/** Starts an upload with equal-sized parts and returns the URLs for the first parts. */
async function startUpload(
  server: ServerUnderLoad,
  user: Account,
  file: { readonly sizeBytes: number; readonly sha256: string; readonly mimeType?: string },
): Promise<Upload> {
  const { sizeBytes, sha256, mimeType = 'application/octet-stream' } = file;
  const count = Math.min(Math.ceil(sizeBytes / PART_BYTES), FILE_PARTS);
  const parts = Array.from({ length: count }, (_, i) => ({ number: i + 1, sha256 }));
  const made = await call(server.url, 'POST', '/v1/media', {
    token: user.accessToken,
    body: { mimeType, sizeBytes, parts },
  });
  if (made.status !== 201)
    throw new TypeError(`cannot create the upload: ${JSON.stringify(made.body)}`);
  const { media: begun, ...rest } = made.body as unknown as Upload & {
    readonly media: { readonly mediaId: string };
  };
  return { ...rest, mediaId: begun.mediaId };
}

function uploadPart(server: ServerUnderLoad, link: PartLink, bytes: Uint8Array): Promise<number> {
  const url = new URL(link.url, server.url);
  const named = (link.headers ?? []).map(({ name, value = '' }) => [name, value] as const);
  const headers = { ...Object.fromEntries(named), 'content-length': bytes.length };
  return new Promise((done, fail) => {
    const request = getHttpModule(url).request(url, { method: 'PUT', headers }, (answer) => {
      answer.resume().on('end', () => {
        if ((answer.statusCode ?? 0) < 300) done(bytes.length);
        else fail(new TypeError(`a part upload failed with HTTP ${answer.statusCode}`));
      });
    });
    request.on('error', fail).end(bytes);
  });
}

function downloadFile(url: URL): Promise<number> {
  return new Promise((done, fail) => {
    const request = getHttpModule(url).get(url, (answer) => {
      let bytes = 0;
      answer.on('data', (chunk: Buffer) => void (bytes += chunk.length));
      answer.on('end', () => done(bytes)).on('error', fail);
    });
    request.on('error', fail);
  });
}

function getHttpModule({ protocol }: URL): typeof http | typeof https {
  return protocol === 'https:' ? https : http;
}

/** Uploads photos at a steady rate until stopped, then returns how many the server processed. */
export async function startImageUploads(
  server: ServerUnderLoad,
  perMinute: number,
): Promise<{ readonly end: () => Promise<number> }> {
  const [user] = await createUsers(server.url, 'pictures', 1);
  if (user === undefined) throw new TypeError('sign-up failed');
  const picture = await generatePhoto();
  const sha256 = createHash('sha256').update(picture).digest('base64');
  const file = { sizeBytes: picture.length, sha256, mimeType: 'image/jpeg' };
  const token = user.accessToken;
  const under = new Set<Promise<void>>();
  const ended = new AbortController();
  let ready = 0;
  const send = async (): Promise<void> => {
    const { mediaId, parts } = await startUpload(server, user, file);
    for (const part of parts) await uploadPart(server, part, picture);
    const path = `/v1/media/${mediaId}:complete`;
    const whole = await call(server.url, 'POST', path, { token, body: {} });
    if (whole.body['state'] === 'ready') ready++;
  };
  const sending = (async () => {
    while (!ended.signal.aborted) {
      const one = send().finally(() => under.delete(one));
      under.add(one);
      await setTimeout(60_000 / perMinute, undefined, { signal: ended.signal }).catch(
        () => undefined,
      );
    }
  })();
  return {
    end: async () => {
      ended.abort();
      await sending;
      await Promise.all(under);
      return ready;
    },
  };
}

/** Generates a 12-megapixel image with as much detail as a real photo. */
async function generatePhoto(): Promise<Buffer> {
  const [width, height] = [4000, 3000];
  const noise = { type: 'gaussian', mean: 128, sigma: 40 } as const;
  const grain = sharp({
    create: { width: 1000, height: 750, channels: 3, background: '#000', noise },
  });
  const large = await grain.png().toBuffer();
  return sharp(large).resize(width, height).jpeg({ quality: 88 }).toBuffer();
}
