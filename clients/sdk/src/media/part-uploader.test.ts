import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ClientError } from '../protocol/errors.ts';
import { PartUploader } from './part-uploader.ts';
import type { PutPart } from './put-part.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

type Fault = number | 'cut' | 'silent' | undefined;

/** A server behind a link, in virtual time. Like `fetch`, it reports no progress unless `hasProgress` is set. */
class Link {
  bytesPerMs = 100_000;
  hasPieces = true;
  hasProgress = false;
  isOnline = true;
  getFault: (sizeBytes: number, isPiece: boolean) => Fault = () => undefined;
  /** The size of every request. Whole parts are negative. */
  readonly requests: number[] = [];
  readonly uploader = new PartUploader(
    {
      url: 'http://parley',
      host: { after: (ms, fn) => this.#after(ms, fn), nowMs: () => this.#nowMs },
    },
    (...args) => this.#put(...args),
  );
  readonly #timers = new Set<{ readonly dueMs: number; readonly fn: () => void }>();
  #nowMs = 0;
  #offset = 0;

  async upload(sizeBytes: number, savesMemory = false): Promise<void> {
    this.#offset = 0;
    const open = async <T>(link: T): Promise<T> => {
      if (!this.isOnline) throw new ClientError('BACKEND_UNAVAILABLE', 'offline');
      return link;
    };
    await this.uploader.upload({
      sizeBytes,
      savesMemory,
      signal: new AbortController().signal,
      read: async (from, until) => new Uint8Array(until - from),
      openWhole: () => open({ url: '/whole' }),
      openPieces: () => open(this.hasPieces ? { url: '/pieces', offset: this.#offset } : undefined),
      progress: () => undefined,
    });
    assert.equal(this.#offset, sizeBytes);
  }

  #after(ms: number, fn: () => void): () => void {
    const timer = { dueMs: this.#nowMs + ms, fn };
    this.#timers.add(timer);
    const tick = setImmediate(() => this.#runNext());
    return () => {
      if (this.#timers.delete(timer)) clearImmediate(tick);
    };
  }

  #runNext(): void {
    const [next] = [...this.#timers].toSorted((a, b) => a.dueMs - b.dueMs);
    if (next === undefined) return;
    this.#timers.delete(next);
    this.#nowMs = next.dueMs;
    next.fn();
    if (this.#timers.size > 0) setImmediate(() => this.#runNext());
  }

  readonly #put: PutPart = async ({ url }, { length }, { signal, progress }) => {
    const offset = new URL(url).searchParams.get('offset');
    this.requests.push(offset === null ? -length : length);
    const fault = this.getFault(length, offset !== null);
    if (fault === 'silent') return new Promise(() => undefined);
    const metadata = typeof fault === 'number' ? { status: String(fault) } : {};
    if (fault !== undefined) throw new ClientError('BACKEND_UNAVAILABLE', '', { metadata });
    for (let step = 1; step <= 10; step++) {
      await new Promise<void>((done) => void this.#after(length / this.bytesPerMs / 10, done));
      if (signal.aborted) return undefined;
      if (this.hasProgress) progress((step * length) / 10);
    }
    assert.equal(Number(offset ?? this.#offset), this.#offset);
    this.#offset = Number(offset) + length;
    return undefined;
  };
}

describe('the upload of a part', () => {
  it('is one request on a fast link, once a first piece has measured it', async () => {
    const link = new Link();
    await link.upload(8 * MIB);
    await link.upload(8 * MIB);
    assert.deepEqual(link.requests, [256 * KIB, -8 * MIB, -8 * MIB]);
  });

  it('stays in pieces on a fast link if it must save memory', async () => {
    const link = new Link();
    await link.upload(3 * MIB, true);
    assert.deepEqual(link.requests, [256 * KIB, MIB, MIB, 768 * KIB]);
  });

  it('does not mistake a slow assembly for a slow link', async () => {
    const link = new Link();
    link.getFault = (size) => void (link.bytesPerMs = size === 768 * KIB ? 100 : 100_000);
    await link.upload(2 * MIB, true);
    await link.upload(2 * MIB);
    assert.deepEqual(link.requests, [256 * KIB, MIB, 768 * KIB, -2 * MIB]);
  });

  it('uses requests of about ten seconds at 160 kbit/s', async () => {
    const link = Object.assign(new Link(), { bytesPerMs: 20 });
    await link.upload(MIB);
    const sizes = link.requests.slice(1, -1).map((size) => Math.round(size / 1000));
    assert.deepEqual(sizes, [200, 200, 200]);
  });

  it('shrinks its requests until they finish at 16 kbit/s', async () => {
    await Object.assign(new Link(), { bytesPerMs: 2 }).upload(400 * KIB);
  });

  it('has no time limit while it makes progress', async () => {
    const link = Object.assign(new Link(), { bytesPerMs: 2, hasProgress: true });
    await link.upload(400 * KIB);
    assert.deepEqual(link.requests, [-400 * KIB]);
  });

  it('leaves a silent connection, and continues from the last piece', async () => {
    const link = Object.assign(new Link(), { bytesPerMs: 500 });
    link.getFault = () => (link.requests.length === 3 ? 'silent' : undefined);
    await link.upload(3 * MIB);
    assert.equal(
      link.requests.reduce((sum, size) => sum + size),
      4 * MIB,
    );
  });

  it('survives any number of interruptions between pieces that arrive', async () => {
    const link = new Link();
    link.getFault = () => (link.requests.length % 2 === 1 ? 'cut' : undefined);
    await link.upload(MIB);
    assert.ok(link.requests.length > 12);
  });

  it('stays below a proxy’s size limit', async () => {
    const link = new Link();
    link.getFault = (size) => (size > 100_000 ? 413 : undefined);
    await link.upload(MIB);
    assert.equal(link.requests.filter((size) => Math.abs(size) > 100_000).length, 2);
  });

  it('is whole for a server without pieces, even if that takes minutes', async () => {
    const link = Object.assign(new Link(), { bytesPerMs: 50, hasPieces: false });
    await link.upload(8 * MIB);
    assert.deepEqual(link.requests, [-8 * MIB]);
  });

  it('is whole if its pieces are always rejected', async () => {
    const link = new Link();
    link.getFault = (_size, isPiece) => (isPiece ? 404 : undefined);
    await link.upload(2 * MIB);
    assert.equal(link.requests.at(-1), -2 * MIB);
  });

  for (const [fault, metadata] of [
    [413, { cause: 'upload_too_large', status: '413' }],
    [403, { cause: 'upload_rejected', status: '403' }],
    [502, { cause: 'upload_unavailable', status: '502' }],
    ['silent', { cause: 'upload_stalled' }],
    ['cut', { cause: 'upload_interrupted' }],
  ] as const)
    it(`gives up with the cause ${metadata.cause}`, async () => {
      const link = Object.assign(new Link(), { getFault: () => fault });
      await assert.rejects(link.upload(100), { reason: 'BACKEND_UNAVAILABLE', metadata });
    });

  it('does not give up while the chat connection fails too', async () => {
    const link = new Link();
    link.getFault = () => {
      link.uploader.connected();
      return link.requests.length < 20 ? 'cut' : undefined;
    };
    await link.upload(100);
    link.getFault = () => {
      link.isOnline = false;
      return 'cut';
    };
    await assert.rejects(link.upload(100), { message: 'offline', metadata: {} });
  });
});
