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
  /** The key that the user verified on this device. SDKs up to 0.7.0 store nothing else. A `VerifiedMark` overrides it. */
  readonly compared?: string;
}

/** The latest decision about another user's key, from any of the account's devices. */
export interface VerifiedMark {
  /** Base64-encoded, or empty if the user has cleared the mark. */
  readonly key: string;
  readonly timeMs: number;
}

interface CommitRef {
  readonly id: ConversationId;
  readonly sequence: Sequence;
}

const KIND = 'person';
const MARK = 'verified';
/** The user's own account key when the marks were made. */
const OWN_KEY = ['verifier'] as const;
const FORMER_MAX = 20;

export class KnownKeys {
  readonly #store: DeviceStore;
  #users: Map<UserId, UserKeyRecord> | undefined;
  #marks = new Map<UserId, VerifiedMark>();
  #ownKey: string | undefined;

  constructor(store: DeviceStore) {
    this.#store = store;
  }

  async load(): Promise<void> {
    if (this.#users !== undefined) return;
    [this.#users, this.#marks, this.#ownKey] = await Promise.all([
      this.#store.all<UserKeyRecord>(KIND),
      this.#store.all<VerifiedMark>(MARK),
      this.#store.read<string>(...OWN_KEY),
    ]);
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
    const key = toBase64(accountKey);
    if (key !== (this.#getMark(user)?.key || key)) return true;
    if (person === undefined) return false;
    return key !== person.key || person.changedAt === formatCommitRef(ref);
  }

  isVerified(user: UserId, accountKey: Bytes): boolean {
    return this.#getMark(user)?.key === toBase64(accountKey);
  }

  async setVerified(
    user: UserId,
    accountKey: Bytes,
    isSame: boolean,
    nowMs: number,
  ): Promise<void> {
    const key = toBase64(accountKey);
    // The decision must replace the one that the user saw, even if that one came from a clock that is ahead.
    const afterMs = Math.min((this.#getMark(user)?.timeMs ?? 0) + 1, Number.MAX_SAFE_INTEGER);
    const timeMs = Math.max(Math.floor(nowMs), afterMs);
    await this.mergeMarks(new Map([[user, { key: isSame ? key : '', timeMs }]]));
    const { compared: _, ...before } = this.#users?.get(user) ?? { key, sinceMs: 0, former: [] };
    // Treat a verified key as the current key, regardless of the order implied by the server's timestamps.
    const current =
      before.key === key
        ? before
        : withKey(before, { key, sinceMs: before.sinceMs, changedAt: '' });
    await this.#save([[user, isSame ? { ...current, compared: key } : before]]);
  }

  listMarks(): Map<UserId, VerifiedMark> {
    const users = [...(this.#users?.keys() ?? []), ...this.#marks.keys()];
    return new Map(
      users.flatMap((user) => {
        const mark = this.#getMark(user);
        return mark === undefined ? [] : [[user, mark] as const];
      }),
    );
  }

  /** The later decision wins. In a tie, a cleared mark wins. */
  async mergeMarks(marks: ReadonlyMap<UserId, VerifiedMark>): Promise<void> {
    const newer = [...marks].filter(([user, { key, timeMs }]) => {
      const held = this.#getMark(user);
      return (
        held === undefined || timeMs > held.timeMs || (timeMs === held.timeMs && key < held.key)
      );
    });
    if (newer.length === 0) return;
    for (const [user, mark] of newer) this.#marks.set(user, mark);
    await this.#store.write(...newer.map(([user, mark]) => [[MARK, user], mark] as const));
  }

  /** A reset of the user's own keys changes every safety number, so it clears all marks. */
  async setOwnKey(accountKey: Bytes): Promise<void> {
    const [former, key] = [this.#ownKey, toBase64(accountKey)];
    if (former === key) return;
    this.#ownKey = key;
    const cleared = former === undefined ? [] : [...this.listMarks().keys()];
    const entries = cleared.flatMap((user) => {
      this.#marks.delete(user);
      const person = this.#users?.get(user);
      const { compared: _, ...kept } = person ?? {};
      if (person !== undefined) this.#users?.set(user, kept as UserKeyRecord);
      return [[[MARK, user], undefined] as const, [[KIND, user], person && kept] as const];
    });
    await this.#store.write(...entries, [OWN_KEY, key]);
  }

  #getMark(user: UserId): VerifiedMark | undefined {
    const mark = this.#marks.get(user);
    const person = this.#users?.get(user);
    if (mark !== undefined || person?.compared === undefined) return mark;
    // The time of the verification is unknown, but it followed the key's first appearance.
    const timeMs = person.compared === person.key ? Math.floor(person.sinceMs) : 0;
    return { key: person.compared, timeMs };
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
