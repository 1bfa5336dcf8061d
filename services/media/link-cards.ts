/**
 * Creates link previews for the sender of a message. The server fetches each page once per day for all users, and the
 * preview image becomes one of the sender's files, so recipients never need to contact the site.
 */
import { createHash } from 'node:crypto';
import type { Clock, Random } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import { newId } from '../../core/ids.ts';
import type { MediaSettings } from './contract.ts';
import { fileOf, keyOf } from './file-names.ts';
import type { MediaTables } from './media-tables.ts';
import { isAllowed } from './media-types.ts';
import type { CardPicture, SeenPage } from './page-look.ts';
import type { FileStore } from './ports.ts';

interface LinkCardParts {
  readonly see: (url: string) => Promise<SeenPage | undefined>;
  readonly tables: Pick<MediaTables, 'insert'>;
  readonly files: Pick<FileStore, 'begin' | 'put' | 'finish' | 'remove'>;
  readonly settings: Pick<MediaSettings, 'mediaTypes' | 'mediaUserBytesMax'>;
  readonly clock: Clock;
  readonly random: Random;
}

/** A link preview in the form that a message uses. */
export interface MadeCard {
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

interface Seen {
  readonly page: SeenPage | undefined;
  readonly untilMs: number;
  readonly bytes: number;
}

interface Window {
  count: number;
  readonly endMs: number;
}

const DAY_MS = 86_400_000;
/** A page that could not be fetched may be available again soon. */
const MISSED_MS = 300_000;
const SEEN_MAX = 2000;
const SEEN_BYTES_MAX = 32 * 1024 * 1024;
const AT_ONCE_MAX = 8;
const MINUTE_MS = 60_000;
/** Per user. Composers send a new request for each link that is typed. */
const PER_MINUTE_MAX = 20;
const USERS_MAX = 10_000;
const PICTURE_TYPE = 'image/webp';

export class LinkCards {
  readonly #parts: LinkCardParts;
  /** Ordered with the least recently seen page first. */
  readonly #seen = new Map<string, Seen>();
  #seenBytes = 0;
  readonly #looking = new Map<string, Promise<SeenPage | undefined>>();
  /** Ordered by end time. */
  readonly #windows = new Map<string, Window>();

  constructor(parts: LinkCardParts) {
    this.#parts = parts;
  }

  /**
   * Returns undefined if the page cannot be fetched or has no metadata. Rejects with RATE_LIMITED, or with OVERLOADED
   * while too many pages are being fetched.
   */
  async make(owner: string, url: string): Promise<MadeCard | undefined> {
    this.#count(owner);
    if (!URL.canParse(url)) return undefined;
    const address = new URL(url);
    // The fragment identifies a position in the page and is not sent to the site.
    address.hash = '';
    const page = await this.#page(address.href);
    if (page === undefined) return undefined;
    const { title, description, picture } = page;
    const mediaId = picture === undefined ? undefined : await this.#keep(owner, picture);
    if (picture === undefined || mediaId === undefined) return { url, title, description };
    const { width, height, preview, bytes } = picture;
    const shown = { mediaId, mimeType: PICTURE_TYPE, sizeBytes: bytes.length };
    return { url, title, description, picture: { ...shown, width, height, preview } };
  }

  #count(user: string): void {
    const nowMs = this.#parts.clock.monotonicMs();
    for (const [one, { endMs }] of this.#windows) {
      if (endMs > nowMs && this.#windows.size <= USERS_MAX) break;
      this.#windows.delete(one);
    }
    const window = this.#windows.get(user) ?? { count: 0, endMs: nowMs + MINUTE_MS };
    this.#windows.set(user, window);
    if (++window.count <= PER_MINUTE_MAX) return;
    const retryAfterMs = Math.ceil(window.endMs - nowMs);
    throw new ParleyError(
      'RATE_LIMITED',
      'too many link previews per minute',
      {},
      { retryAfterMs },
    );
  }

  async #page(url: string): Promise<SeenPage | undefined> {
    const seen = this.#seen.get(url);
    if (seen !== undefined && seen.untilMs > this.#parts.clock.monotonicMs()) return seen.page;
    const looking = this.#looking.get(url);
    if (looking !== undefined) return looking;
    if (this.#looking.size >= AT_ONCE_MAX)
      throw new ParleyError(
        'OVERLOADED',
        'too many pages are being fetched',
        {},
        { retryAfterMs: 1000 },
      );
    const look = this.#parts.see(url).finally(() => this.#looking.delete(url));
    this.#looking.set(url, look);
    const page = await look;
    this.#remember(url, page);
    return page;
  }

  #remember(url: string, page: SeenPage | undefined): void {
    this.#forget(url);
    const bytes = url.length + (page?.picture?.bytes.length ?? 0);
    const keptMs = page === undefined ? MISSED_MS : DAY_MS;
    this.#seen.set(url, { page, bytes, untilMs: this.#parts.clock.monotonicMs() + keptMs });
    this.#seenBytes += bytes;
    for (const oldest of this.#seen.keys()) {
      if (this.#seen.size <= SEEN_MAX && this.#seenBytes <= SEEN_BYTES_MAX) break;
      this.#forget(oldest);
    }
  }

  #forget(url: string): void {
    this.#seenBytes -= this.#seen.get(url)?.bytes ?? 0;
    this.#seen.delete(url);
  }

  /** Returns undefined if the user is out of quota or the operator does not allow images. */
  async #keep(owner: string, { bytes }: CardPicture): Promise<string | undefined> {
    const { tables, files, settings, clock, random } = this.#parts;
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
      // As for every file, this is the hash of the part hashes.
      sha256: createHash('sha256').update(sha256).digest(),
      encrypted: false,
      state: 'ready' as const,
      uploadId: await files.begin(keyOf(mediaId)),
      createTimeMs: nowMs,
    };
    const part = { number: 1, sizeBytes: bytes.length, sha256 };
    const file = fileOf(row);
    await files.put(file, part, bytes);
    await files.finish(file, [part]);
    // The file does not need processing, because this server generated it.
    const isKept = await tables
      .insert(row, settings.mediaUserBytesMax, nowMs)
      .catch(async (thrown: unknown) => {
        // Nothing else references the file.
        await files.remove(file);
        throw thrown;
      });
    if (isKept) return mediaId;
    await files.remove(file);
    return undefined;
  }
}
