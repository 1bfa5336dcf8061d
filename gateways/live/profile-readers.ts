/**
 * Remembers which profiles each client has read, so that clients can cache them without polling. A client is notified
 * once per read. It learns of later changes only by reading again, which checks its access again.
 */
export interface ProfileReader {
  onProfileStale(userId: string): void;
}

/**
 * Beyond this, the least recently read profile is left to the client's periodic refresh. Reporting it as stale would
 * make the client read it again and displace the next one, without end.
 */
export const PROFILES_PER_READER_MAX = 1_000;

export class ProfileReaders {
  readonly #byUser = new Map<string, Set<ProfileReader>>();
  readonly #byReader = new Map<ProfileReader, Set<string>>();

  add(reader: ProfileReader, userId: string): void {
    const userIds = this.#byReader.get(reader) ?? new Set<string>();
    userIds.delete(userId);
    this.#byReader.set(reader, userIds.add(userId));
    this.#byUser.set(userId, (this.#byUser.get(userId) ?? new Set<ProfileReader>()).add(reader));
    if (userIds.size <= PROFILES_PER_READER_MAX) return;
    const [oldest = ''] = userIds;
    this.#forget(reader, oldest);
  }

  remove(reader: ProfileReader): void {
    for (const userId of this.#byReader.get(reader) ?? []) this.#forget(reader, userId);
    this.#byReader.delete(reader);
  }

  onChange(userId: string): void {
    for (const reader of this.#byUser.get(userId) ?? []) {
      this.#forget(reader, userId);
      reader.onProfileStale(userId);
    }
  }

  #forget(reader: ProfileReader, userId: string): void {
    this.#byReader.get(reader)?.delete(userId);
    const readers = this.#byUser.get(userId);
    readers?.delete(reader);
    if (readers?.size === 0) this.#byUser.delete(userId);
  }
}
