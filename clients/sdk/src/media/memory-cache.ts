/** Recently opened or sent files. A file is dropped together with any message that references it. */

const BYTES_MAX: number = 64 * 1024 * 1024;

interface Entry {
  readonly file: Blob;
  /** See `formatPlace`. */
  readonly places: Set<string>;
}

export class MemoryCache {
  /** Newest last. */
  readonly #entries = new Map<string, Entry>();
  #bytes = 0;

  /** Also records that the message at `place` references the file. */
  use(id: string, place: string): Blob | undefined {
    const entry = this.#entries.get(id);
    entry?.places.add(place);
    return entry?.file;
  }

  /** An uploaded file has no place until its message is sent. */
  add(id: string, file: Blob, place?: string): void {
    if (file.size > BYTES_MAX / 4 || this.#entries.has(id)) return;
    this.#entries.set(id, { file, places: new Set(place === undefined ? [] : [place]) });
    this.#bytes += file.size;
    this.#deleteWhere(() => this.#bytes > BYTES_MAX);
  }

  deleteAt(removed: ReadonlySet<string>): void {
    this.#deleteWhere(({ places }) => [...places].some((place) => removed.has(place)));
  }

  clear(): void {
    this.#deleteWhere(() => true);
  }

  #deleteWhere(shouldDelete: (entry: Entry) => boolean): void {
    for (const [id, entry] of this.#entries) {
      if (!shouldDelete(entry)) continue;
      this.#entries.delete(id);
      this.#bytes -= entry.file.size;
    }
  }
}
