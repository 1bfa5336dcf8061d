/**
 * The keys of one conversation, as stored on a device and in the vault: the secret for each commit, each member's key
 * history, the latest group states, and this account's commits that may still be in flight. Two rings can be merged
 * without losing data.
 */
import { fromBase64, toBase64 } from '../media/bytes.ts';
import type { Sequence, UserId } from '../protocol/contract.ts';
import { type GroupInfo, INFO_FIELDS, mergeGroupInfo } from '../protocol/group-info-versions.ts';
import type { Bytes } from './suite.ts';

/** The state of a group as of its latest known commit. */
export interface GroupHead {
  /** The group's ID. A restarted group has a different ID. */
  readonly chain: string;
  readonly commit: Sequence;
  readonly timeMs: number;
  /** The conversation's epoch when this account first saw the group, or 0 if not known yet. */
  readonly epoch: number;
  /** Base64-encoded. */
  readonly group: string;
}

/**
 * A commit created by this account. It is stored before it is sent, because only the creator of a commit can derive the
 * resulting group state. All strings are Base64-encoded.
 */
export interface OwnCommit {
  readonly clientMessageId: string;
  readonly chain: string;
  /** The commit's `mlsEpoch`. */
  readonly base: Sequence;
  /** The latest vault key number at the time the commit was created. Older SDKs omit this field. */
  readonly keyNumber?: number;
  /** The data that the account's other devices need to process the commit. */
  readonly own?: { readonly seed: string; readonly joinerSecret: string };
  /** The full group state. Only set if the group does not have any other members. */
  readonly group?: string;
}

/** The result of a commit. */
export interface CommitStep {
  readonly chain: string;
  readonly commit: Sequence;
  readonly timeMs: number;
  readonly group: Bytes;
  readonly secret: Bytes;
  readonly people: ReadonlyMap<UserId, Bytes>;
  /** Members who were not in the tree before this commit. */
  readonly added?: readonly UserId[];
  /** If the commit gave this account a new leaf key, this is the number of the vault key that protects it. */
  readonly keyNumber?: number | undefined;
}

type OwnLeaf = readonly [commit: Sequence, keyNumber: number];

type KeySince = readonly [from: Sequence, accountKey: string];

interface Secret {
  readonly secret: string;
  /** The row's timestamp, used to recognize the commit. */
  readonly timeMs: number;
}

export interface SerializedRing {
  /** The conversation's epoch, or 0 if not known yet. Rows are renumbered when the server is restored from a backup. */
  readonly epoch: number;
  readonly secrets: readonly (readonly [commit: Sequence, secret: string, timeMs: number])[];
  readonly people: readonly (readonly [user: UserId, keys: readonly KeySince[]])[];
  readonly ends: readonly GroupHead[];
  readonly made: readonly OwnCommit[];
  /** The members added by each commit. Older SDKs omit this field and the next one. */
  readonly additions?: readonly (readonly [commit: Sequence, users: readonly UserId[]])[];
  readonly ownLeaf?: OwnLeaf;
  /** A group's name and description. SDKs up to 0.7.0 drop this field. */
  readonly info?: GroupInfo;
}

/**
 * The maximum number of group states to retain. Rows may still be requested both for the current group and for groups
 * that have since been restarted. If a device did not update the vault in time, other devices can derive the missing
 * secrets from these states.
 */
const ENDS_MAX = 8;
/**
 * The maximum number of unresolved commits to retain for this account. A commit is unresolved if it was in flight when
 * its group was abandoned, or if it raced with another commit for the same log position.
 */
const MADE_MAX = 12;
/** The maximum JSON size that fits in a vault entry. */
const BYTES_MAX: number = 186 * 1024;
const DROPPED_AT_ONCE = 100;
/** When the vault entry is full, older records of added members are dropped before any secrets are. */
const ADDITIONS_KEPT = 4;
/**
 * Replaces a deleted secret. The commit stays in the ring, because it ends the validity of the preceding secret. Older
 * SDKs keep the value, and cannot use it as a key.
 */
const DELETED = '';

export class KeyRing {
  /** The conversation's epoch, or 0 if not known yet. */
  epoch = 0;
  /** Group states through this commit could derive a deleted secret, so they are rejected. It is not stored in the vault. */
  floor = 0;
  readonly info: GroupInfo = {};
  readonly #secrets = new Map<Sequence, Secret>();
  readonly #users = new Map<UserId, KeySince[]>();
  #heads: GroupHead[] = [];
  #ownCommits: OwnCommit[] = [];
  readonly #additions = new Map<Sequence, readonly UserId[]>();
  #ownLeaf: OwnLeaf = [0, 1];

  constructor(form?: SerializedRing) {
    if (form === undefined) return;
    this.epoch = form.epoch;
    this.join(form);
  }

  get size(): number {
    return this.#secrets.size;
  }

  get newest(): GroupHead | undefined {
    return this.#heads.at(-1);
  }

  /** All accounts that have ever been in the tree. */
  get people(): UserId[] {
    return [...this.#users.keys()];
  }

  /** Devices that hold the vault key with this number can derive the account's current leaf key. */
  get leafKeyNumber(): number {
    return this.#ownLeaf[1];
  }

  /** Newest first. */
  get commits(): Sequence[] {
    return [...this.#secrets.keys()].sort((a, b) => b - a);
  }

  /** Records that the ring's contents belong to this conversation epoch. */
  setEpoch(epoch: number): void {
    // A restore reuses sequence numbers, so any row of the restored log takes precedence.
    for (const field of INFO_FIELDS) {
      const text = this.info[field]?.text;
      if (this.epoch > 0 && text !== undefined) this.info[field] = { row: 0, text };
    }
    this.epoch = epoch;
    this.#heads = this.#heads.map((end) => (end.epoch === 0 ? { ...end, epoch } : end));
  }

  has(commit: Sequence): boolean {
    return this.#secrets.has(commit);
  }

  getSecret(commit: Sequence): Bytes | undefined {
    const held = this.#secrets.get(commit);
    return held === undefined || held.secret === DELETED ? undefined : fromBase64(held.secret);
  }

  isDeleted(commit: Sequence): boolean {
    return this.#secrets.get(commit)?.secret === DELETED;
  }

  /** Also deletes the group states and own commits through `floor`. No merge restores any of them. */
  deleteSecrets(commits: readonly Sequence[], floor: Sequence): void {
    for (const commit of commits) {
      const held = this.#secrets.get(commit);
      if (held !== undefined) this.#secrets.set(commit, { ...held, secret: DELETED });
    }
    this.floor = Math.max(this.floor, floor);
    this.#heads = this.#heads.filter(({ commit }) => commit > this.floor);
    this.#ownCommits = this.#ownCommits.filter(({ base }) => base >= this.floor);
  }

  /** Returns the timestamp of a known commit. */
  getTimeMs(commit: Sequence): number | undefined {
    return this.#secrets.get(commit)?.timeMs;
  }

  /** Returns the latest commit before the given sequence number. */
  latestBefore(sequence: Sequence): Sequence | undefined {
    let newest: Sequence | undefined;
    for (const commit of this.#secrets.keys())
      if (commit < sequence && commit > (newest ?? 0)) newest = commit;
    return newest;
  }

  /** Removes a commit that no longer exists. */
  remove(commit: Sequence): void {
    this.#secrets.delete(commit);
    this.#additions.delete(commit);
    if (this.#ownLeaf[0] === commit) this.#ownLeaf = [0, 1];
    this.#heads = this.#heads.filter((end) => end.commit !== commit);
    for (const [user, keys] of this.#users)
      this.#users.set(
        user,
        keys.filter(([from]) => from !== commit),
      );
  }

  getAccountKey(user: UserId, commit: Sequence): Bytes | undefined {
    const found = this.#users.get(user)?.findLast(([from]) => from <= commit);
    return found === undefined ? undefined : fromBase64(found[1]);
  }

  /** Returns the user's key if they have only ever had one in this conversation, or undefined otherwise. */
  getOnlyKey(user: UserId): Bytes | undefined {
    const [first, second] = this.#users.get(user) ?? [];
    return first === undefined || second !== undefined ? undefined : fromBase64(first[1]);
  }

  /** Returns the users whose key changed at this commit. */
  getChanged(commit: Sequence): UserId[] {
    const isNew = (keys: readonly KeySince[]): boolean =>
      keys.findIndex(([from]) => from === commit) > 0;
    return [...this.#users].filter(([, keys]) => isNew(keys)).map(([user]) => user);
  }

  /** Returns the users who first appeared at this commit. */
  getFirstSeen(commit: Sequence): UserId[] {
    return [...this.#users].filter(([, keys]) => keys[0]?.[0] === commit).map(([user]) => user);
  }

  /** Returns the members that a commit added or re-added to the tree. */
  getAdded(commit: Sequence): UserId[] {
    return [...new Set([...this.getFirstSeen(commit), ...(this.#additions.get(commit) ?? [])])];
  }

  findHead(commit: Sequence): GroupHead | undefined {
    return this.#heads.find((end) => end.commit === commit);
  }

  findOwnCommit(clientMessageId: string): OwnCommit | undefined {
    return this.#ownCommits.find((made) => made.clientMessageId === clientMessageId);
  }

  addCommit({ secret, people, group, added = [], keyNumber, ...end }: CommitStep): void {
    // The members of the first known commit can be derived from `people`, so omit them to save space in large groups.
    if (added.length > 0 && this.size > 0) this.recordAdditions(end.commit, added);
    if (keyNumber !== undefined) this.#recordOwnLeaf([end.commit, keyNumber]);
    this.#secrets.set(end.commit, { secret: toBase64(secret), timeMs: end.timeMs });
    for (const [user, key] of people) this.#recordKey(user, [end.commit, toBase64(key)]);
    this.#advanceHead({ ...end, epoch: this.epoch, group: toBase64(group) });
  }

  propose(made: OwnCommit): void {
    const isPast = this.#heads.some(
      ({ chain, commit }) => chain === made.chain && commit > made.base,
    );
    if (isPast || made.base < this.floor || this.findOwnCommit(made.clientMessageId) !== undefined)
      return;
    this.#ownCommits.push(made);
    this.#ownCommits.sort((a, b) => a.base - b.base);
    this.#ownCommits = this.#ownCommits.slice(-MADE_MAX);
  }

  /** Merges in the contents of another ring. */
  join(form: SerializedRing): void {
    for (const [commit, secret, timeMs] of form.secrets)
      if (!this.#secrets.has(commit)) this.#secrets.set(commit, { secret, timeMs });
    for (const [user, keys] of form.people) for (const key of keys) this.#recordKey(user, key);
    for (const end of form.ends) this.#advanceHead(end);
    for (const made of form.made) this.propose(made);
    for (const [commit, users] of form.additions ?? []) this.recordAdditions(commit, users);
    if (form.ownLeaf !== undefined) this.#recordOwnLeaf(form.ownLeaf);
    mergeGroupInfo(this.info, form.info ?? {});
  }

  /**
   * Limitation: if the ring does not fit in a vault entry, which happens after a few thousand commits, the oldest secrets
   * are dropped.
   */
  serialize(): SerializedRing {
    const secrets = [...this.#secrets]
      .sort(([a], [b]) => a - b)
      .map(([commit, { secret, timeMs }]) => [commit, secret, timeMs] as const);
    const people = [...this.#users];
    const additions = [...this.#additions].sort(([a], [b]) => a - b);
    const rest = { epoch: this.epoch, secrets, people, additions, ownLeaf: this.#ownLeaf };
    const info = Object.keys(this.info).length > 0 && { info: { ...this.info } };
    for (;;) {
      const form = { ...rest, ...info, ends: this.#heads, made: this.#ownCommits };
      if (JSON.stringify(form).length <= BYTES_MAX) return form;
      // The first of several consecutive deleted secrets is enough to end the preceding secret's validity.
      const needed = secrets.filter(
        (each, i) => each[1] !== DELETED || secrets[i - 1]?.[1] !== DELETED,
      );
      if (needed.length < secrets.length) secrets.splice(0, secrets.length, ...needed);
      else if (this.#heads.length > 1) this.#heads = this.#heads.slice(1);
      else if (this.#ownCommits.length > 1) this.#ownCommits = this.#ownCommits.slice(1);
      else if (additions.length > ADDITIONS_KEPT)
        additions.splice(0, additions.length - ADDITIONS_KEPT);
      else if (secrets.splice(0, DROPPED_AT_ONCE).length === 0) return form;
    }
  }

  recordAdditions(commit: Sequence, users: readonly UserId[]): void {
    this.#additions.set(commit, [...new Set([...(this.#additions.get(commit) ?? []), ...users])]);
  }

  #recordOwnLeaf(leaf: OwnLeaf): void {
    if (leaf[0] > this.#ownLeaf[0]) this.#ownLeaf = leaf;
  }

  #advanceHead(end: GroupHead): void {
    const known = this.#heads.find(({ chain }) => chain === end.chain);
    if (end.commit <= this.floor || (known !== undefined && known.commit >= end.commit)) return;
    const epoch = known?.epoch && end.epoch ? Math.min(known.epoch, end.epoch) : end.epoch;
    this.#heads = [...this.#heads.filter((each) => each !== known), { ...end, epoch }]
      .sort((a, b) => a.commit - b.commit)
      .slice(-ENDS_MAX);
    // Drop this account's pending commits once their log position has been taken, whether by one of them or by a
    // different commit.
    this.#ownCommits = this.#ownCommits.filter(
      ({ chain, base }) => chain !== end.chain || base >= end.commit,
    );
  }

  /** Commits may be discovered in any order. */
  #recordKey(user: UserId, [from, key]: KeySince): void {
    const keys = this.#users.get(user) ?? [];
    const before = keys.findLast((each) => each[0] <= from);
    if (before?.[1] === key) return;
    const after = keys.find((each) => each[0] > from);
    // The same key has now been found in an earlier commit.
    const others = after?.[1] === key ? keys.filter((each) => each !== after) : keys;
    this.#users.set(
      user,
      [...others, [from, key] as const].sort((a, b) => a[0] - b[0]),
    );
  }
}
