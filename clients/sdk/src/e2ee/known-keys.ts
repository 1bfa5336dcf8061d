/**
 * Tracks the key that each user has been seen using in groups, and which keys the current user has verified. We trust
 * the keys that are actually in use rather than the ones the server reports, because the server could report the
 * correct key but add a different one to a group.
 */
import { fromBase64, toBase64 } from '../media/bytes.ts';
import type { ConversationId, Sequence, UserId } from '../protocol/contract.ts';
import type { DeviceStore } from './device-store.ts';
import type { Bytes } from './suite.ts';

interface UserKeyRecord {
  readonly key: string;
  /** The server timestamp of the commit in which the key first appeared. It is used to order keys, but never to suppress a notice. */
  readonly sinceMs: number;
  /** The commit in which the key replaced an earlier one. */
  readonly changedAt?: string;
  /**
   * The user's previous keys. They never become current again, but they still appear in conversations that have been
   * idle since the key changed.
   */
  readonly former: readonly string[];
  readonly compared?: string;
}

interface CommitRef {
  readonly id: ConversationId;
  readonly sequence: Sequence;
}

const KIND = 'person';
const FORMER_MAX = 20;

export class KnownKeys {
  readonly #store: DeviceStore;
  #users: Map<UserId, UserKeyRecord> | undefined;

  constructor(store: DeviceStore) {
    this.#store = store;
  }

  async load(): Promise<void> {
    this.#users ??= await this.#store.all<UserKeyRecord>(KIND);
  }

  getKey(user: UserId): Bytes | undefined {
    const key = this.#users?.get(user)?.key;
    return key === undefined ? undefined : fromBase64(key);
  }

  async observe(users: ReadonlyMap<UserId, Bytes>, ref: CommitRef, timeMs: number): Promise<void> {
    const changed: [UserId, UserKeyRecord][] = [];
    for (const [user, bytes] of users) {
      const key = toBase64(bytes);
      const before = this.#users?.get(user);
      if (before === undefined) changed.push([user, { key, sinceMs: timeMs, former: [] }]);
      else if (before.key !== key && !before.former.includes(key))
        changed.push([
          user,
          withKey(before, { key, sinceMs: timeMs, changedAt: formatCommitRef(ref) }),
        ]);
    }
    await this.#save(changed);
  }

  /**
   * Whether to show a notice for a member's key in a commit. Returns true if the key differs from the known or verified
   * key, or if it changed in that commit.
   */
  isChangedAt(user: UserId, accountKey: Bytes, ref: CommitRef): boolean {
    const person = this.#users?.get(user);
    if (person === undefined) return false;
    const key = toBase64(accountKey);
    const { compared = key } = person;
    return key !== person.key || key !== compared || person.changedAt === formatCommitRef(ref);
  }

  isVerified(user: UserId, accountKey: Bytes): boolean {
    return this.#users?.get(user)?.compared === toBase64(accountKey);
  }

  async setVerified(user: UserId, accountKey: Bytes, isSame: boolean): Promise<void> {
    const key = toBase64(accountKey);
    const { compared: _, ...before } = this.#users?.get(user) ?? { key, sinceMs: 0, former: [] };
    // Treat a verified key as the current key, regardless of the order implied by the server's timestamps.
    const current =
      before.key === key
        ? before
        : withKey(before, { key, sinceMs: before.sinceMs, changedAt: '' });
    await this.#save([[user, isSame ? { ...current, compared: key } : before]]);
  }

  async #save(changed: readonly (readonly [UserId, UserKeyRecord])[]): Promise<void> {
    if (changed.length === 0) return;
    for (const [user, person] of changed) this.#users?.set(user, person);
    await this.#store.write(...changed.map(([user, person]) => [[KIND, user], person] as const));
  }
}

/** Commits may be discovered in any order, so the current key is the one whose first appearance is the most recent. */
function withKey(before: UserKeyRecord, next: Omit<UserKeyRecord, 'former'>): UserKeyRecord {
  const isNewer = next.sinceMs >= before.sinceMs;
  const others = before.former.filter((key) => key !== next.key);
  const former = [...others, isNewer ? before.key : next.key].slice(-FORMER_MAX);
  return isNewer ? { ...before, ...next, former } : { ...before, former };
}

function formatCommitRef({ id, sequence }: CommitRef): string {
  return `${id}|${sequence}`;
}
