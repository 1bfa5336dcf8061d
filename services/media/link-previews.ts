/**
 * Creates link previews for the sender of a message. The server fetches each page once a day and shares the result
 * among all users. The preview image is stored as one of the sender's files, so recipients never need to contact the
 * site.
 */
import { createHash } from 'node:crypto';
import type { Clock, Random } from '../../core/clock.ts';
import { ParleyError, retryError } from '../../core/errors.ts';
import { newId } from '../../core/ids.ts';
import type { MediaSettings } from './contract.ts';
import { toFileRef, toStorageKey } from './file-names.ts';
import type { MediaTables } from './media-tables.ts';
import { isAllowed } from './media-types.ts';
import type { PreviewImage, FetchedPage } from './fetch-page.ts';
import type { FileStore } from './ports.ts';
import { SharedCapacity } from '../../core/concurrency/shared-capacity.ts';
import { getWorkContext } from '../../platform/system/work-context.ts';

interface LinkPreviewOptions {
  readonly fetchPage: (url: string) => Promise<FetchedPage | undefined>;
  readonly tables: Pick<MediaTables, 'insert'>;
  readonly files: Pick<FileStore, 'begin' | 'put' | 'finish' | 'remove'>;
  readonly settings: Pick<MediaSettings, 'mediaTypes' | 'mediaUserBytesMax'>;
  readonly clock: Clock;
  readonly random: Random;
}

/** A link preview, in the format used in messages. */
export interface LinkPreview {
  readonly url: string;
  readonly title: string;
  readonly description: string;
  readonly picture?: {
    readonly mediaId: string;
    readonly mimeType: string;
    readonly sizeBytes: number;
    readonly width: number;
    readonly height: number;
    readonly preview: Uint8Array;
  };
}

interface CachedPage {
  readonly page: FetchedPage | undefined;
  readonly untilMs: number;
  readonly bytes: number;
}

interface RateWindow {
  count: number;
  readonly endMs: number;
}

const DAY_MS = 86_400_000;
/** Failed fetches are only cached briefly, because the page may be available again soon. */
const MISSED_MS = 300_000;
const SEEN_MAX = 2000;
const SEEN_BYTES_MAX = 32 * 1024 * 1024;
const AT_ONCE_MAX = 8;
const MINUTE_MS = 60_000;
/** The per-user rate limit. The composer sends a new request for every link that the user types. */
const PER_MINUTE_MAX = 20;
const USERS_MAX = 10_000;
const PICTURE_TYPE = 'image/webp';

export class LinkPreviews {
  readonly #options: LinkPreviewOptions;
  /** Ordered from least to most recently used. */
  readonly #cache = new Map<string, CachedPage>();
  #cacheBytes = 0;
  readonly #inFlight = new Map<string, Promise<FetchedPage | undefined>>();
  readonly #fetches = new SharedCapacity<string>(AT_ONCE_MAX);
  /** Ordered by end time. */
  readonly #windows = new Map<string, RateWindow>();

  constructor(options: LinkPreviewOptions) {
    this.#options = options;
  }

  /**
   * Returns undefined if the page cannot be fetched or does not have any metadata. Rejects with RATE_LIMITED, or with
   * OVERLOADED if too many pages are already being fetched.
   */
  async create(owner: string, url: string): Promise<LinkPreview | undefined> {
    this.#checkRateLimit(owner);
    if (!URL.canParse(url)) return undefined;
    const address = new URL(url);
    // The fragment identifies a position in the page and is not sent to the site.
    address.hash = '';
    const page = await this.#getPage(address, owner);
    if (page === undefined) return undefined;
    const { title, description, picture } = page;
    const mediaId = picture === undefined ? undefined : await this.#storeImage(owner, picture);
    if (picture === undefined || mediaId === undefined) return { url, title, description };
    const { width, height, preview, bytes } = picture;
    const shown = { mediaId, mimeType: PICTURE_TYPE, sizeBytes: bytes.length };
    return { url, title, description, picture: { ...shown, width, height, preview } };
  }

  #checkRateLimit(user: string): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [one, { endMs }] of this.#windows) {
      if (endMs > nowMs && this.#windows.size <= USERS_MAX) break;
      this.#windows.delete(one);
    }
    const window = this.#windows.get(user) ?? { count: 0, endMs: nowMs + MINUTE_MS };
    this.#windows.set(user, window);
    if (++window.count <= PER_MINUTE_MAX) return;
    const retryAfterMs = Math.ceil(window.endMs - nowMs);
    throw retryError('RATE_LIMITED', 'too many link previews per minute', retryAfterMs);
  }

  async #getPage({ href: url }: URL, user: string): Promise<FetchedPage | undefined> {
    const seen = this.#cache.get(url);
    if (seen !== undefined && seen.untilMs > this.#options.clock.monotonicMs()) return seen.page;
    const looking = this.#inFlight.get(url);
    if (looking !== undefined) return looking;
    // An application's users are one owner.
    const owner = getWorkContext().owner || user;
    if (!this.#fetches.canTake(owner))
      throw retryError('OVERLOADED', 'too many pages are being fetched');
    this.#fetches.take(owner);
    const pending = this.#options.fetchPage(url).finally(() => {
      this.#inFlight.delete(url);
      this.#fetches.release(owner);
    });
    this.#inFlight.set(url, pending);
    const page = await pending;
    this.#addToCache(url, page);
    return page;
  }

  #addToCache(url: string, page: FetchedPage | undefined): void {
    this.#evict(url);
    const bytes = url.length + (page?.picture?.bytes.length ?? 0);
    const keptMs = page === undefined ? MISSED_MS : DAY_MS;
    this.#cache.set(url, { page, bytes, untilMs: this.#options.clock.monotonicMs() + keptMs });
    this.#cacheBytes += bytes;
    for (const oldest of this.#cache.keys()) {
      if (this.#cache.size <= SEEN_MAX && this.#cacheBytes <= SEEN_BYTES_MAX) break;
      this.#evict(oldest);
    }
  }

  #evict(url: string): void {
    this.#cacheBytes -= this.#cache.get(url)?.bytes ?? 0;
    this.#cache.delete(url);
  }

  /** Returns undefined if a storage limit is reached or the operator does not allow images. */
  async #storeImage(owner: string, { bytes }: PreviewImage): Promise<string | undefined> {
    const { tables, files, settings, clock, random } = this.#options;
    if (!isAllowed(PICTURE_TYPE, settings.mediaTypes)) return undefined;
    const nowMs = clock.nowMs();
    const mediaId = newId('med', nowMs, (count) => random.bytes(count));
    const sha256 = createHash('sha256').update(bytes).digest();
    const row = {
      mediaId,
      uploaderId: owner,
      requestId: '',
      kind: 'image',
      mimeType: PICTURE_TYPE,
      name: '',
      sizeBytes: bytes.length,
      // As with all files, this is the hash of the part hashes.
      sha256: createHash('sha256').update(sha256).digest(),
      encrypted: false,
      state: 'ready' as const,
      uploadId: await files.begin(toStorageKey(mediaId)),
      createTimeMs: nowMs,
    };
    const part = { number: 1, sizeBytes: bytes.length, sha256 };
    const file = toFileRef(row);
    try {
      await files.put(file, part, bytes);
      await files.finish(file, [part]);
      // The file does not need processing, because this server generated it.
      if (await tables.insert(row, settings.mediaUserBytesMax, nowMs)) return mediaId;
    } catch (thrown) {
      // Nothing else references the file.
      await files.remove(file);
      if (thrown instanceof ParleyError && thrown.details['limit'] !== undefined) return undefined;
      throw thrown;
    }
    await files.remove(file);
    return undefined;
  }
}
