/** Caches the server's custom emoji and their images for the lifetime of the page. */
import { type Client, type CustomEmoji, getCustomEmojiImages, listCustomEmoji } from '@parley/sdk';
import { useClient, useConnection } from '@parley/sdk/react';
import { useEffect, useSyncExternalStore } from 'react';
import { useHasFeature } from '@parley/sdk/internal';

interface CatalogState {
  /** Undefined until the list has loaded. */
  readonly emoji?: readonly CustomEmoji[];
  readonly hasFailed?: boolean;
}

const REFRESH_INTERVAL_MS_MIN = 2_000;
const STALE_AFTER_MS = 60_000;
/** Images load in fixed batches, so a request does not identify the emoji in an encrypted message. */
const BATCH_SIZE = 8;

class Catalog {
  readonly #client: Client;
  readonly #listeners = new Set<() => void>();
  readonly #images = new Map<string, Promise<string | undefined>>();
  #state: CatalogState = {};
  #downloads: Promise<unknown> = Promise.resolve();
  #requestedAtMs = -Infinity;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(client: Client) {
    this.#client = client;
  }

  readonly get = (): CatalogState => this.#state;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  /** Schedules a reload, unless the list is recent and contains `name`. */
  refresh(name: string | undefined): void {
    const ageMs = performance.now() - this.#requestedAtMs;
    if (ageMs < STALE_AFTER_MS && this.#state.emoji?.some((each) => each.name === name)) return;
    if (this.#timer !== undefined) return;
    this.#timer = setTimeout(
      () => {
        this.#timer = undefined;
        void this.reload();
      },
      Math.max(0, REFRESH_INTERVAL_MS_MIN - ageMs),
    );
  }

  async reload(): Promise<void> {
    this.#requestedAtMs = performance.now();
    this.#state = await listCustomEmoji(this.#client).then(
      (emoji) => ({ emoji }),
      () => ({ ...this.#state, hasFailed: true }),
    );
    for (const listener of this.#listeners) listener();
  }

  /** Returns the image in Base64, or undefined if it is unavailable. */
  async loadImage(emoji: CustomEmoji): Promise<string | undefined> {
    if (!this.#images.has(getCacheKey(emoji))) {
      const all = this.#state.emoji ?? [];
      const start = Math.floor(all.indexOf(emoji) / BATCH_SIZE) * BATCH_SIZE;
      if (start >= 0) this.#download(all.slice(start, start + BATCH_SIZE));
    }
    return this.#images.get(getCacheKey(emoji));
  }

  /** Batches load one at a time, so that they do not delay messages on the same connection. */
  #download(batch: readonly CustomEmoji[]): void {
    const names = batch.map(({ name }) => name);
    const download = this.#downloads
      .then(() => getCustomEmojiImages(this.#client, names))
      .catch(() => {
        for (const emoji of batch) this.#images.delete(getCacheKey(emoji));
        return [];
      });
    this.#downloads = download;
    for (const emoji of batch) {
      const image = download.then(
        (images) => images.find(({ name }) => name === emoji.name)?.image,
      );
      this.#images.set(getCacheKey(emoji), image);
    }
  }
}

const catalogs = new WeakMap<Client, Catalog>();

export function useCatalog(): Catalog {
  const client = useClient();
  const catalog = catalogs.get(client) ?? new Catalog(client);
  catalogs.set(client, catalog);
  return catalog;
}

/** Refreshes the list on mount and after a reconnect. Pass `name` if the component needs only that emoji. */
export function useCustomEmoji(name?: string): CatalogState {
  const catalog = useCatalog();
  const isEnabled = useHasFeature()('customEmoji');
  const isLive = useConnection().phase === 'live';
  useEffect(() => {
    if (isEnabled && isLive) catalog.refresh(name);
  }, [catalog, name, isEnabled, isLive]);
  const state = useSyncExternalStore(catalog.subscribe, catalog.get);
  return isLive ? state : { ...state, hasFailed: true };
}

function getCacheKey({ name, createTimeMs }: CustomEmoji): string {
  return `${name} ${createTimeMs}`;
}
