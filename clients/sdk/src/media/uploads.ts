/**
 * Uploads attachments part by part. Uploaded parts are not resent after a disconnect or a reload, because a file is
 * always split, encrypted and identified the same way.
 */
import type { Attachment } from '../protocol/contract.ts';
import {
  ClientError,
  isPermanentError,
  canStillSucceed,
  getReason,
  getRetryAfterMs,
} from '../protocol/errors.ts';
import { newUuid } from '../protocol/uuid.ts';
import { hashBytes, concatBytes, toBase64 } from './bytes.ts';
import type { FileShelf, StoredFile } from './file-store.ts';
import type { MediaServer, MediaTransfers, OutgoingFile, UploadEvents } from './media-interface.ts';
import type { PartLink, PutPart } from './put-part.ts';
import {
  FileCipher,
  createFileKey,
  ENCRYPTED_CHUNK_BYTES,
  getEncryptedSize,
} from './file-cipher.ts';
import { callServer } from '../protocol/server-calls.ts';

type Bytes = Uint8Array<ArrayBuffer>;

interface UploadSession {
  readonly media: {
    readonly mediaId: string;
    readonly state: string;
    readonly sha256?: string;
  };
  readonly parts?: readonly PartLink[];
}

interface UploadsDependencies {
  readonly server: MediaServer;
  readonly shelf: FileShelf;
  readonly put: PutPart;
  /** Called once the file has been stored on the server under this ID. */
  readonly onUploaded: (mediaId: string, file: Blob) => void;
}

/** Matches the server's part size, which is aligned with encrypted chunk boundaries. */
const PART_CHUNKS = 8;
const PART_BYTES: number = PART_CHUNKS * ENCRYPTED_CHUNK_BYTES;
/** The maximum number of messages that can be uploading files at the same time. */
const RUNNING_MAX = 2;
/** Status codes indicating that the store rejected the request, as opposed to being busy or down. */
const REJECTED = /^(4(?!08|29)..|501)$/;
/** Retrying with a new URL helps if the previous URL expired, but not if the store is misconfigured. */
const REJECTIONS_MAX = 5;
const WAIT_MS = 2_000;
const WAIT_MS_MAX = 60_000;

export class Uploads implements MediaTransfers {
  readonly #deps: UploadsDependencies;
  readonly #files = new Map<string, readonly StoredFile[]>();
  readonly #running = new Map<string, AbortController>();
  #free = RUNNING_MAX;
  readonly #waiters: (() => void)[] = [];
  readonly #sleepers = new Set<() => void>();

  constructor(deps: UploadsDependencies) {
    this.#deps = deps;
  }

  keep(key: string, files: readonly OutgoingFile[]): Promise<void> {
    const kept = files.map((file) => this.#prepare(file));
    this.#files.set(key, kept);
    // If the device is out of space, the upload continues but will not survive a reload.
    return this.#deps.shelf.put(key, kept).catch(() => undefined);
  }

  #prepare(file: OutgoingFile): StoredFile {
    const { host } = this.#deps.server;
    const key =
      file.plain === true ? {} : { key: createFileKey((count) => host.randomBytes(count)) };
    return { ...file, requestId: newUuid(host), ...key };
  }

  /** Uploads immediately, with a single attempt. The caller is responsible for retrying. */
  uploadNow(file: OutgoingFile): Promise<Attachment> {
    const { signal } = new AbortController();
    return this.#uploadFile(
      { ...file, requestId: newUuid(this.#deps.server.host) },
      signal,
      () => undefined,
    );
  }

  upload(key: string, events: UploadEvents): void {
    if (this.#running.has(key)) return;
    const running = new AbortController();
    this.#running.set(key, running);
    this.#runLimited(() => this.#run(key, events, running.signal))
      .catch((error: unknown) => {
        const reason = getReason(error);
        const { metadata = {}, message = '' } = error instanceof ClientError ? error : {};
        const more = Object.keys(metadata).length > 0 && { metadata, message };
        if (!running.signal.aborted)
          events.failed({ reason, retryable: canStillSucceed(reason), ...more });
      })
      .finally(() => {
        if (this.#running.get(key) === running) this.#running.delete(key);
      });
  }

  drop(key: string): void {
    this.#running.get(key)?.abort();
    this.#running.delete(key);
    this.#files.delete(key);
    this.#deps.shelf.remove(key).catch(() => undefined);
  }

  connected(): void {
    for (const goOn of [...this.#sleepers]) goOn();
  }

  stop(): void {
    for (const running of this.#running.values()) running.abort();
    this.#running.clear();
    this.connected();
  }

  async #runLimited(work: () => Promise<void>): Promise<void> {
    if (this.#free === 0) await new Promise<void>((go) => this.#waiters.push(go));
    else this.#free -= 1;
    try {
      await work();
    } finally {
      const next = this.#waiters.shift();
      if (next === undefined) this.#free += 1;
      else next();
    }
  }

  async #run(key: string, events: UploadEvents, signal: AbortSignal): Promise<void> {
    const files = this.#files.get(key) ?? (await this.#deps.shelf.get(key).catch(() => undefined));
    if (signal.aborted) return;
    if (files === undefined)
      throw new ClientError('MEDIA_UNKNOWN', 'the file is no longer on this device');
    const whole = files.reduce((size, { blob }) => size + blob.size, 1);
    let before = 0;
    const attachments: Attachment[] = [];
    for (const file of files) {
      const progress = (sent: number): void =>
        events.progress(Math.min(1, (before + Math.min(sent, file.blob.size)) / whole));
      let outgoing = file;
      const send = async (): Promise<Attachment> => {
        // Encryption may have been turned on in the conversation while the file was queued.
        if (outgoing.key === undefined && (await events.mustEncrypt?.()) === true)
          outgoing = this.#prepare({ ...file, plain: false });
        return this.#uploadFile(outgoing, signal, progress);
      };
      attachments.push(await this.#retry(signal, send));
      before += file.blob.size;
    }
    if (!signal.aborted) events.done(attachments);
  }

  /** Retries until the server accepts the request or rejects it permanently. */
  async #retry<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    for (let tries = 0, rejections = 0; ; tries++) {
      try {
        if (!this.#deps.server.isReady()) await this.#sleep(WAIT_MS_MAX);
        if (signal.aborted) throw new ClientError('CANCELED', 'the upload was canceled');
        return await work();
      } catch (error) {
        if (error instanceof ClientError && REJECTED.test(error.metadata['status'] ?? ''))
          rejections++;
        if (signal.aborted || isPermanentError(error) || rejections >= REJECTIONS_MAX) throw error;
        await this.#sleep(
          Math.max(getRetryAfterMs(error), Math.min(WAIT_MS_MAX, WAIT_MS * 2 ** tries)),
        );
      }
    }
  }

  /** Waits for the given time or until a new connection is established. */
  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const goOn = (): void => {
        cancel();
        this.#sleepers.delete(goOn);
        resolve();
      };
      const cancel = this.#deps.server.host.after(ms, goOn);
      this.#sleepers.add(goOn);
    });
  }

  async #uploadFile(
    file: StoredFile,
    signal: AbortSignal,
    progress: (sent: number) => void,
  ): Promise<Attachment> {
    const { server, put, onUploaded } = this.#deps;
    const { blob, key, requestId, name = '', plain: _plain, ...known } = file;
    const mimeType = blob.type.split(';')[0] || 'application/octet-stream';
    const seal = key === undefined ? undefined : await FileCipher.of(key);
    const sizeBytes = seal === undefined ? blob.size : getEncryptedSize(blob.size);
    const encrypted = seal !== undefined;
    const about = { requestId, mimeType, sizeBytes, encrypted, name: encrypted ? '' : name };
    const hashes: Bytes[] = [];
    let media: UploadSession['media'] | undefined;
    for (let number = 1; (number - 1) * PART_BYTES < sizeBytes; number++) {
      const bytes = await readPart(blob, number, seal).catch((cause: unknown) => {
        throw new ClientError('MEDIA_UNKNOWN', 'the file was moved, changed or deleted', { cause });
      });
      const hash = await hashBytes(bytes);
      hashes.push(hash);
      const parts = [{ number, sha256: toBase64(hash) }];
      const opened: UploadSession =
        media === undefined
          ? await callServer(server, 'Media.Create', { ...about, parts })
          : await callServer(server, 'Media.OpenParts', { mediaId: media.mediaId, parts });
      media = opened.media;
      const [link] = opened.parts ?? [];
      const start = (number - 1) * PART_BYTES;
      const options = { signal, progress: (count: number) => progress(start + count) };
      if (link !== undefined)
        await put({ ...link, url: new URL(link.url, server.url).href }, bytes, options);
      progress(start + bytes.length);
    }
    const mediaId = media?.mediaId ?? '';
    const digest = toBase64(await hashBytes(concatBytes(hashes)));
    const { state } = await callServer<UploadSession['media']>(server, 'Media.Complete', {
      mediaId,
      sha256: digest,
    });
    if (state === 'failed')
      throw new ClientError('MEDIA_UNKNOWN', 'the server rejected the file', {
        metadata: { cause: 'file_rejected' },
      });
    onUploaded(mediaId, blob);
    const { width, height, preview, durationMs, waveform } = known;
    const shown = { width, height, preview, durationMs, waveform };
    return {
      mediaId,
      name,
      mimeType,
      sizeBytes: blob.size,
      ...(Object.fromEntries(
        Object.entries(shown).filter(([, value]) => value !== undefined),
      ) as Partial<Attachment>),
      ...(key === undefined ? {} : { key: toBase64(key), digest }),
    };
  }
}

/** Returns the bytes to upload for one part. The whole file may be too large to fit in memory. */
async function readPart(file: Blob, number: number, seal: FileCipher | undefined): Promise<Bytes> {
  const start = (number - 1) * PART_BYTES;
  if (seal === undefined)
    return new Uint8Array(await file.slice(start, start + PART_BYTES).arrayBuffer());
  const first = (number - 1) * PART_CHUNKS;
  const count = Math.ceil(getEncryptedSize(file.size) / ENCRYPTED_CHUNK_BYTES);
  const chunks: Bytes[] = [];
  for (let chunk = first; chunk < Math.min(first + PART_CHUNKS, count); chunk++)
    chunks.push(await seal.seal(file, chunk));
  return concatBytes(chunks);
}
