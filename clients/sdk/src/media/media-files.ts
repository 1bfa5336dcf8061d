/**
 * Support for file attachments. Pass it to `createClient` as `media`, and use it to fetch the files of incoming
 * messages. It is separate from the client so that applications without attachments do not load it.
 */
import type { Attachment, ConversationId, LinkCard, Sequence } from '../protocol/contract.ts';
import { ClientError, getReason, getRetryAfterMs } from '../protocol/errors.ts';
import { fromBase64 } from './bytes.ts';
import { type FileShelf, memoryFiles } from './file-store.ts';
import type { MediaPort, MediaServer, MediaTransfers, OutgoingFile } from './media-interface.ts';
import { type PutPart, putPart } from './put-part.ts';
import { countChunks, FileCipher, ENCRYPTED_CHUNK_BYTES } from './file-cipher.ts';
import { Uploads } from './uploads.ts';
import { callServer } from '../protocol/server-calls.ts';

type Bytes = Uint8Array<ArrayBuffer>;

/**
 * Identifies the message that references a file. If `conversationId` is '', any message that references the file is
 * accepted. A message is not required for the user's own files.
 */
export interface FilePlace {
  readonly conversationId: ConversationId;
  readonly sequence: Sequence;
}

export interface OpenOptions {
  /** Cancels the download. */
  readonly signal?: AbortSignal;
  /** Called with the share of the file that has arrived, from 0 to 1. */
  readonly onProgress?: (done: number) => void;
}

export interface MediaFiles extends MediaPort {
  /**
   * Downloads and decrypts an attachment. The blob has the sender's MIME type if a browser can display that type
   * without running code, and `application/octet-stream` otherwise.
   */
  open(attachment: Attachment, place: FilePlace, options?: OpenOptions): Promise<Blob>;
  /** Downloads and decrypts the thumbnail of a photo, or the photo itself if it has no thumbnail. */
  thumbnail(attachment: Attachment, place: FilePlace): Promise<Blob>;
  /** Returns a URL for streaming an unencrypted file in a media player. The URL is valid for a few minutes. */
  link(attachment: Attachment, place: FilePlace): Promise<string>;
  /** Returns the poster image of an unencrypted video, or undefined if the server has not generated one yet. */
  poster(attachment: Attachment, place: FilePlace): Promise<Blob | undefined>;
  /** Uploads an unencrypted file that is not attached to a message, such as a profile or group picture. */
  upload(file: OutgoingFile): Promise<Attachment>;
  /**
   * Returns a link preview for a message's `card`, or undefined if none is available. The server fetches the page and
   * therefore sees the link, so never call this for a link in an encrypted conversation.
   */
  card(url: string): Promise<LinkCard | undefined>;
  /** Returns the files of one of this user's pending messages. */
  waiting(key: string): Promise<readonly Blob[]>;
}

export interface MediaFilesOptions {
  /** Storage for files that are waiting to be uploaded. Default: in memory. In browsers, use `indexedDbFiles(name)`. */
  readonly shelf?: FileShelf;
  /** Default: the platform's implementation. */
  readonly fetch?: (url: string) => Promise<Response>;
  readonly put?: PutPart;
}

interface MediaUrls {
  readonly url: string;
  readonly renditions?: readonly { readonly name: string; readonly url: string }[];
}

/** The server may have to scan a file before its first download. Each try waits for up to ten seconds. */
const SCAN_TRIES_MAX = 30;
const HELD_BYTES_MAX: number = 64 * 1024 * 1024;
/**
 * `+` is not allowed in the subtype, because any type that ends in `+xml` is an XML type, and XML documents can contain
 * scripts.
 */
const SHOWN = /^(image\/(png|jpeg|gif|webp|avif|bmp)|(video|audio)\/[a-z0-9.-]+)$/;

export function mediaFiles(options: MediaFilesOptions = {}): MediaFiles {
  return new LiveFiles(options);
}

class LiveFiles implements MediaFiles {
  readonly #store: FileShelf;
  readonly #fetch: (url: string) => Promise<Response>;
  readonly #put: PutPart;
  /** Recently opened or sent files, newest last. */
  readonly #cache = new Map<string, Blob>();
  readonly #opening = new Map<string, Promise<Blob>>();
  #cachedBytes = 0;
  #server: MediaServer | undefined;

  constructor({ shelf: store = memoryFiles(), fetch: get, put = putPart }: MediaFilesOptions) {
    this.#store = store;
    this.#fetch = get ?? ((url) => fetch(url));
    this.#put = put;
  }

  connect(server: MediaServer): MediaTransfers {
    this.#server = server;
    return this.#createUploads(server);
  }

  clearCache(): void {
    this.#cache.clear();
    this.#cachedBytes = 0;
  }

  async wipe(): Promise<void> {
    this.clearCache();
    await this.#store.clear();
  }

  upload(file: OutgoingFile): Promise<Attachment> {
    return this.#createUploads(this.#requireServer()).uploadNow({ ...file, plain: true });
  }

  open(attachment: Attachment, place: FilePlace): Promise<Blob> {
    const { mediaId } = attachment;
    const held = this.#cache.get(mediaId);
    if (held !== undefined) return Promise.resolve(held);
    const opening =
      this.#opening.get(mediaId) ??
      this.#load(attachment, place).finally(() => this.#opening.delete(mediaId));
    this.#opening.set(mediaId, opening);
    return opening;
  }

  thumbnail(attachment: Attachment, place: FilePlace): Promise<Blob> {
    return this.open(attachment.thumbnail ?? attachment, place);
  }

  async link(attachment: Attachment, place: FilePlace): Promise<string> {
    const { url, renditions = [] } = await this.#fetchUrls(attachment, place);
    // For a video that is larger than the screen, the smaller rendition starts playing sooner.
    const smaller = renditions.find(({ name }) => name === '720p');
    return this.#resolveUrl(smaller?.url ?? url);
  }

  async poster(attachment: Attachment, place: FilePlace): Promise<Blob | undefined> {
    const { renditions = [] } = await this.#fetchUrls(attachment, place);
    const poster = renditions.find(({ name }) => name === 'poster');
    if (poster === undefined) return undefined;
    const answer = await this.#fetch(this.#resolveUrl(poster.url));
    return answer.ok ? answer.blob() : undefined;
  }

  async card(url: string): Promise<LinkCard | undefined> {
    const request = callServer<{ card?: LinkCard }>(this.#requireServer(), 'Media.MakeLinkCard', {
      url,
    });
    return (await request).card;
  }

  async waiting(key: string): Promise<readonly Blob[]> {
    return ((await this.#store.get(key)) ?? []).map(({ blob }) => blob);
  }

  #createUploads(server: MediaServer): Uploads {
    return new Uploads({
      server,
      shelf: this.#store,
      put: (...args) => this.#track(this.#put(...args)),
      onUploaded: (mediaId, file) =>
        this.#addToCache(mediaId, toSafeBlob([file], file.type.split(';')[0])),
    });
  }

  async #fetchUrls(
    { mediaId }: Attachment,
    { conversationId, sequence }: FilePlace,
  ): Promise<MediaUrls> {
    const server = this.#requireServer();
    for (let tries = 1; ; tries++)
      try {
        return await callServer<MediaUrls>(server, 'Media.Get', {
          mediaId,
          conversationId,
          sequence,
        });
      } catch (error) {
        if (getReason(error) !== 'MEDIA_NOT_READY' || tries === SCAN_TRIES_MAX) throw error;
        await new Promise<void>(
          (resolve) => void server.host.after(getRetryAfterMs(error), resolve),
        );
      }
  }

  #track<T>(transfer: Promise<T>): Promise<T> {
    return this.#server?.trackTransfer?.(transfer) ?? transfer;
  }

  #resolveUrl(url: string): string {
    return new URL(url, this.#requireServer().url).href;
  }

  #requireServer(): MediaServer {
    if (this.#server === undefined)
      throw new ClientError('TOKEN_INVALID', 'start the client first');
    return this.#server;
  }

  async #load(attachment: Attachment, place: FilePlace): Promise<Blob> {
    const { url } = await this.#fetchUrls(attachment, place);
    const answer = await this.#fetch(this.#resolveUrl(url));
    if (!answer.ok || answer.body === null)
      throw new ClientError(
        'BACKEND_UNAVAILABLE',
        `the download failed with HTTP ${answer.status}`,
      );
    const { key = '', mimeType = '' } = attachment;
    const parts =
      key === ''
        ? [await this.#track(answer.blob())]
        : await this.#track(decryptStream(answer.body, attachment));
    const file = toSafeBlob(parts, mimeType);
    this.#addToCache(attachment.mediaId, file);
    return file;
  }

  #addToCache(mediaId: string, file: Blob): void {
    if (file.size > HELD_BYTES_MAX / 4 || this.#cache.has(mediaId)) return;
    this.#cache.set(mediaId, file);
    this.#cachedBytes += file.size;
    for (const [oldest, { size }] of this.#cache) {
      if (this.#cachedBytes <= HELD_BYTES_MAX) break;
      this.#cache.delete(oldest);
      this.#cachedBytes -= size;
    }
  }
}

/** Blob URLs share the page's origin, so a blob must never have a type that the browser would open as a document. */
function toSafeBlob(parts: Blob[], mimeType = ''): Blob {
  return new Blob(parts, { type: SHOWN.test(mimeType) ? mimeType : 'application/octet-stream' });
}

/** Decrypts chunk by chunk, so that the full ciphertext and plaintext are never both in memory. */
async function decryptStream(
  body: ReadableStream<Uint8Array>,
  { key = '', sizeBytes = 0 }: Attachment,
): Promise<Blob[]> {
  const seal = await FileCipher.of(fromBase64(key));
  const last = countChunks(sizeBytes) - 1;
  const chunks: Blob[] = [];
  const sealed: Bytes = new Uint8Array(ENCRYPTED_CHUNK_BYTES);
  let filled = 0;
  const next = async (): Promise<void> => {
    const number = chunks.length;
    chunks.push(new Blob([await seal.open(sealed.slice(0, filled), number, number === last)]));
    filled = 0;
  };
  const reader = body.getReader();
  for (;;) {
    const { done, value } = await reader.read();
    if (done) break;
    for (let at = 0; at < value.length; ) {
      const taken = Math.min(ENCRYPTED_CHUNK_BYTES - filled, value.length - at);
      sealed.set(value.subarray(at, at + taken), filled);
      filled += taken;
      at += taken;
      if (filled === ENCRYPTED_CHUNK_BYTES) await next();
    }
  }
  if (filled > 0) await next();
  if (chunks.length !== last + 1) throw new ClientError('CORRUPT_ENTRY', 'the file is incomplete');
  return chunks;
}
