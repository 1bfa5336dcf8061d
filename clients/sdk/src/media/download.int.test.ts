import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, it } from 'mocha';
import { createFileKey } from '../../../../core/portable/media/encrypted-file.ts';
import type { Attachment } from '../protocol/contract.ts';
import { ClientError } from '../protocol/errors.ts';
import { toBase64 } from './bytes.ts';
import { countChunks, FileCipher } from './file-cipher.ts';
import { type MediaFiles, mediaFiles } from './media-files.ts';

const MIB = 1024 * 1024;
const PLACE = { conversationId: 'cnv_a', sequence: 1 };

/** Handles one request. `bytes` is the requested range. */
type Fault = (response: ServerResponse, bytes: Buffer, whole: Buffer) => void;

/** A file store over HTTP. Retry delays end at once, and stall timers only when `expireTimers` is called. */
class Store {
  /** Each request takes the first fault. */
  readonly faults: Fault[] = [];
  readonly requests: { readonly mediaId: string; readonly from: number }[] = [];
  readonly files = new Map<string, Buffer>();
  /** Links from before its last increment are expired. */
  epoch = 0;
  url = '';
  readonly #timers = new Set<() => void>();
  readonly #http = createServer(({ url = '', headers }, response) => {
    const [, mediaId = '', epoch] = url.split('/');
    const whole = this.files.get(mediaId) ?? assert.fail(mediaId);
    const from = Number(/^bytes=(\d+)-$/.exec(headers.range ?? '')?.[1] ?? 0);
    this.requests.push({ mediaId, from });
    if (Number(epoch) < this.epoch) return void response.writeHead(403).end();
    response.statusCode = from > 0 ? 206 : 200;
    const send: Fault = (_, bytes) => void response.end(bytes);
    (this.faults.shift() ?? send)(response, whole.subarray(from), whole);
  });

  readonly host = {
    after: (ms: number, fn: () => void): (() => void) => {
      if (ms >= 20_000) {
        this.#timers.add(fn);
        return () => void this.#timers.delete(fn);
      }
      const immediate = setImmediate(fn);
      return () => clearImmediate(immediate);
    },
    randomBytes: (count: number) => Uint8Array.from(randomBytes(count)),
    nowMs: () => Date.now(),
  };

  async start(): Promise<MediaFiles> {
    await once(this.#http.listen(0, '127.0.0.1'), 'listening');
    this.url = `http://127.0.0.1:${(this.#http.address() as AddressInfo).port}`;
    const files = mediaFiles();
    files.connect(this);
    return files;
  }

  stop(): void {
    this.#http.close().closeAllConnections();
  }

  expireTimers(): void {
    const due = [...this.#timers];
    this.#timers.clear();
    for (const fn of due) fn();
  }

  isReady(): boolean {
    return true;
  }

  async call<T>(_method: string, request: unknown): Promise<T> {
    const { mediaId } = request as Attachment;
    const sizeBytes = this.files.get(mediaId)?.length;
    if (sizeBytes === undefined) throw new ClientError('MEDIA_UNKNOWN', 'file not found');
    return { url: `/${mediaId}/${this.epoch}`, sizeBytes } as T;
  }

  async add(bytes: Buffer, isEncrypted = true): Promise<Attachment> {
    const mediaId = `med_${this.files.size}`;
    const about = { mediaId, mimeType: 'image/webp', sizeBytes: bytes.length };
    this.files.set(mediaId, bytes);
    if (!isEncrypted) return about;
    const key = createFileKey(this.host.randomBytes);
    const cipher = await FileCipher.of(key);
    const blob = new Blob([Uint8Array.from(bytes)]);
    const numbers = Array.from({ length: countChunks(bytes.length) }, (_, i) => i);
    const chunks = await Promise.all(numbers.map((number) => cipher.seal(blob, number)));
    this.files.set(mediaId, Buffer.concat(chunks));
    return { ...about, key: toBase64(key) };
  }
}

let store: Store;

function start(): Promise<MediaFiles> {
  store = new Store();
  return store.start();
}

async function assertBytes(opening: Promise<Blob>, expected: Buffer): Promise<void> {
  assert.ok(expected.equals(Buffer.from(await (await opening).arrayBuffer())));
}

/** Sends `count` bytes, and calls `act` once the download has reported them. */
function after(
  count: number,
  act: (response: ServerResponse) => void,
): { fault: Fault; onProgress: (done: number) => void } {
  let pending: (() => void) | undefined;
  let threshold = 1;
  return {
    fault: (response, bytes, whole) => {
      threshold = (whole.length - bytes.length + count) / whole.length;
      pending = () => act(response);
      response.write(bytes.subarray(0, count));
    },
    onProgress: (done) => {
      if (done < threshold || pending === undefined) return;
      setImmediate(pending);
      pending = undefined;
    },
  };
}

const cut: Fault = (response) => void response.destroy();
const respondWith =
  (status: number): Fault =>
  (response) =>
    void response.writeHead(status).end();

describe('downloads', () => {
  afterEach(() => store.stop());

  for (const isEncrypted of [true, false])
    it(`resume ${isEncrypted ? 'encrypted' : 'plain'} files at the first missing byte, however often they are cut`, async () => {
      const files = await start();
      const bytes = randomBytes(2 * MIB + 5);
      const file = await store.add(bytes, isEncrypted);
      const { fault, onProgress } = after(200_000, (response) => response.destroy());
      store.faults.push(...Array.from({ length: 10 }, () => fault));
      await assertBytes(files.open(file, PLACE, { onProgress }), bytes);
      assert.deepEqual(
        store.requests.map(({ from }) => from),
        Array.from({ length: 11 }, (_, i) => i * 200_000),
      );
    });

  it('resume after a stall, with a new link if the old one has expired', async () => {
    const files = await start();
    const bytes = randomBytes(5000);
    const { fault, onProgress } = after(1000, () => {
      store.epoch++;
      store.expireTimers();
    });
    store.faults.push(fault);
    await assertBytes(files.open(await store.add(bytes), PLACE, { onProgress }), bytes);
    assert.equal(store.requests.at(-1)?.from, 1000);
  });

  it('replace a link that expired before a disconnect', async () => {
    const files = await start();
    const bytes = randomBytes(5000);
    const { fault, onProgress } = after(1000, (response) => {
      store.epoch++;
      response.destroy();
    });
    store.faults.push(fault);
    await assertBytes(files.open(await store.add(bytes), PLACE, { onProgress }), bytes);
  });

  it('survive a proxy that ignores the range', async () => {
    const files = await start();
    const bytes = randomBytes(5000);
    const { fault, onProgress } = after(1000, (response) => response.destroy());
    store.faults.push(fault, (response, _, whole) => void response.writeHead(200).end(whole));
    await assertBytes(files.open(await store.add(bytes), PLACE, { onProgress }), bytes);
  });

  it('name the cause of a lasting failure', async () => {
    const files = await start();
    const file = await store.add(randomBytes(10));
    const causes: readonly (readonly [Fault, string])[] = [
      [cut, 'download_interrupted'],
      [() => store.expireTimers(), 'download_stalled'],
      [respondWith(503), 'storage_unavailable'],
      [respondWith(403), 'download_rejected'],
      [respondWith(404), 'file_missing'],
    ];
    for (const [fault, cause] of causes) {
      store.faults.splice(0, Infinity, ...Array.from({ length: 20 }, () => fault));
      await assert.rejects(files.open(file, PLACE), ({ metadata }: ClientError) => {
        assert.equal(metadata['cause'], cause);
        return true;
      });
    }
  });

  it('keep their complete chunks for the next attempt after a failure', async () => {
    const files = await start();
    const bytes = randomBytes(2 * MIB);
    const file = await store.add(bytes);
    const { fault, onProgress } = after(MIB + 500, (response) => response.destroy());
    store.faults.push(fault, ...Array.from({ length: 20 }, () => cut));
    await assert.rejects(files.open(file, PLACE, { onProgress }), /download was interrupted/);
    store.faults.length = 0;
    await assertBytes(files.open(file, PLACE), bytes);
    assert.equal(store.requests.at(-1)?.from, MIB + 16);
  });

  it('close their request when the last caller cancels', async () => {
    const files = await start();
    const file = await store.add(randomBytes(5000));
    const [first, second] = [new AbortController(), new AbortController()];
    const events = new EventEmitter();
    const [responding, progress] = [once(events, 'response'), once(events, 'progress')];
    const { fault, onProgress } = after(1000, (response) => events.emit('response', response));
    store.faults.push(fault);
    const firstOpen = files.open(file, PLACE, { signal: first.signal, onProgress });
    const secondOpen = files.open(file, PLACE, {
      signal: second.signal,
      onProgress: (done) => done > 0.3 && events.emit('progress'),
    });
    const [response] = (await responding) as [ServerResponse];
    first.abort();
    await assert.rejects(firstOpen, { reason: 'CANCELED' });
    response.write(Buffer.alloc(1000));
    await progress;
    second.abort();
    await Promise.all([
      assert.rejects(secondOpen, { reason: 'CANCELED' }),
      once(response, 'close'),
    ]);
    assert.equal(store.requests.length, 1);
  });
});

describe('the thumbnail of a photo', () => {
  afterEach(() => store.stop());

  it('is downloaded without the photo', async () => {
    const files = await start();
    const small = randomBytes(100);
    const [photo, thumbnail] = [await store.add(randomBytes(5000)), await store.add(small)];
    await assertBytes(files.thumbnail({ ...photo, thumbnail }, PLACE), small);
    assert.deepEqual(store.requests, [{ mediaId: thumbnail.mediaId, from: 0 }]);
  });

  it('is replaced by the photo if it is missing or unusable', async () => {
    const files = await start();
    const bytes = randomBytes(5000);
    const photo = await store.add(bytes);
    const [valid, large] = [await store.add(randomBytes(100)), await store.add(randomBytes(MIB))];
    await assertBytes(files.thumbnail(photo, PLACE), bytes);
    for (const thumbnail of [
      { ...valid, mediaId: 'med_deleted' },
      { ...valid, key: photo.key ?? '' },
      { ...valid, key: '?' },
      { ...valid, mimeType: 'image/svg+xml' },
      { ...large, sizeBytes: 100 },
    ])
      await assertBytes(files.thumbnail({ ...photo, thumbnail }, PLACE), bytes);
    assert.ok(store.requests.every(({ mediaId }) => mediaId !== large.mediaId));
  });

  it('is not replaced by a large photo, whatever size its sender declares', async () => {
    const files = await start();
    const photo = { ...(await store.add(Buffer.alloc(5 * MIB + 1))), sizeBytes: 100 };
    await assert.rejects(files.thumbnail(photo, PLACE), { reason: 'PAYLOAD_TOO_LARGE' });
    assert.deepEqual(store.requests, []);
  });
});
