/**
 * Finds the secrets for a conversation's commits. A secret may be stored on this device or in the vault, or it may be
 * derived by applying commits to the last known group state. This module never modifies the conversation.
 */
import { fromBase64, toBase64 } from '../media/bytes.ts';
import type { ConversationId, Message, Sequence, UserId } from '../protocol/contract.ts';
import { ClientError, getReason } from '../protocol/errors.ts';
import { type GroupInfo, INFO_FIELDS, mergeGroupInfo } from '../protocol/group-info-versions.ts';
import type { AccountKeys } from './account-keys.ts';
import { encodeJson } from './device-keys.ts';
import type { DeviceStore } from './device-store.ts';
import { getVerifiedPeer } from './direct-peer.ts';
import type { E2eeClient, Readers, SealedRow } from './e2ee-interface.ts';
import { fetchRow } from './fetch-row.ts';
import type { Group, Groups } from './group.ts';
import type { OwnCommitSecrets } from './group-commit.ts';
import { precedesEpoch } from './group-id.ts';
import { KeyRing, type GroupHead, type OwnCommit, type SerializedRing } from './key-ring.ts';
import type { OwnPackage } from './own-packages.ts';
import type { Bytes } from './suite.ts';
import { SerialQueue } from './serial-queue.ts';

export interface ChainOptions {
  readonly id: ConversationId;
  readonly client: E2eeClient;
  readonly groups: Groups;
  readonly account: AccountKeys;
  readonly shelf: DeviceStore;
  /** Called with each member's key at the time of a commit. */
  readonly onMembers: (
    users: ReadonlyMap<UserId, Bytes>,
    sequence: Sequence,
    timeMs: number,
  ) => void;
  /** Called when this account was added to the group using keys that a removed device also has. */
  readonly renew: (id: ConversationId) => void;
}

/** A commit's position in the log. */
interface CommitPosition {
  readonly sequence: Sequence;
  readonly timeMs: number;
}

interface CommitRow extends CommitPosition {
  readonly clientMessageId: string;
  readonly isOwn: boolean;
  /** The commit's `mlsEpoch`. The log accepts only one commit for each value. */
  readonly base: Sequence;
  /** 0 if the group was restarted. */
  readonly previous: Sequence;
  readonly commit: Bytes;
  readonly welcome?: Bytes;
}

/** The group state after a commit. */
interface CommitResult {
  readonly group: Group;
  /** See `Step.keyNumber`. */
  readonly keyNumber?: number | undefined;
}

interface StoredRing {
  readonly ring: SerializedRing;
  /** True if the vault is missing data that only this device can provide. */
  readonly isOwed: boolean;
  /** See `KeyRing.floor`. */
  readonly floor?: Sequence;
}

/**
 * The maximum number of commits to apply to get from the last known group state to the requested commit. Beyond this
 * limit, it is easier to restart the group.
 */
const ROWS_MAX = 1_000;
/** The number of commits to follow before checking the vault. Fetching each commit takes one request. */
const NEAR = 4;
/** The vault is updated when it falls this many commits behind, so that a new device only has to apply a few commits. */
const BEHIND_MAX = 16;
const TRIES_MAX = 8;
const INFO_BLOCK_BYTES = 256;

export class CommitChain {
  readonly #options: ChainOptions;
  readonly #queue = new SerialQueue();
  #ring: KeyRing | undefined;
  #needsShare = false;
  #vaultVersion = 0;
  #vaultSize = 0;
  /** Commits that this device cannot reach, such as those from before this account joined. */
  readonly #unreachable = new Set<Sequence>();

  /** Recently read rows, cached so that they are not fetched again. */
  #rowCache = new Map<Sequence, SealedRow>();

  constructor(options: ChainOptions) {
    this.#options = options;
  }

  get isFree(): boolean {
    return this.#queue.isFree;
  }

  show(rows: readonly SealedRow[]): void {
    this.#rowCache = new Map(rows.map((row) => [row.sequence, row]));
  }

  /** Returns the newest commit that this device knows about. The conversation resource may refer to an older one. */
  getLatest(): Promise<CommitPosition | undefined> {
    return this.#queue.run(async () => {
      const newest = (await this.#open()).newest;
      return newest === undefined ? undefined : { sequence: newest.commit, timeMs: newest.timeMs };
    });
  }

  /** Returns undefined if this device cannot derive the secret. Rejects if the server is unreachable. */
  secret(commit: Sequence): Promise<Bytes | undefined> {
    return this.#queue.run(async () => {
      const ring = await this.#open();
      if (!ring.has(commit) && !this.#unreachable.has(commit)) await this.#search(ring, commit);
      return ring.getSecret(commit);
    });
  }

  /**
   * Whether a row is allowed to be encrypted with the given commit's secret. The commit must be the newest one before
   * the row. Otherwise, a removed member or someone with a key that has since been rotated could send messages with the
   * server's help.
   */
  isCurrentAt(commit: Sequence, sequence: Sequence): boolean {
    return this.#ring?.latestBefore(sequence) === commit;
  }

  /** Returns the account key that a member had as of the given commit. The commit's secret must be known. */
  getAccountKey(user: UserId, commit: Sequence): Bytes | undefined {
    return this.#ring?.getAccountKey(user, commit);
  }

  /** Returns the user's current key in this conversation, as far as this device knows. Never waits for the server. */
  async getCurrentKey(user: UserId): Promise<Bytes | undefined> {
    const ring = await this.#peek();
    return ring.newest && ring.getAccountKey(user, ring.newest.commit);
  }

  /**
   * Returns the members according to the MLS tree, or undefined if this device does not know of any commits. Does not
   * contact the server.
   */
  async getReaders(): Promise<Readers | undefined> {
    const ring = await this.#peek();
    const commit = ring.newest?.commit;
    if (commit === undefined) return undefined;
    const current = this.#getMembers(ring, commit);
    return { commit, current, former: ring.people.filter((user) => !current.includes(user)) };
  }

  /** Whether this is a direct conversation whose MLS tree includes a third account as of the given commit. */
  hasThirdParty(commit: Sequence): boolean {
    const { client, id } = this.#options;
    const peer = getVerifiedPeer(client, id);
    if (peer === undefined || this.#ring === undefined) return false;
    const isThird = (user: UserId): boolean => user !== peer && user !== client.me();
    // The first check avoids decoding the tree for every message.
    return this.#ring.people.some(isThird) && this.#getMembers(this.#ring, commit).some(isThird);
  }

  getAdded(commit: Sequence): UserId[] {
    return this.#ring?.getAdded(commit) ?? [];
  }

  /**
   * Whether the account has rotated its keys since its leaf node was last updated. If so, a removed device can still
   * derive the secret.
   */
  get isLeafStale(): boolean {
    return (this.#ring?.leafKeyNumber ?? 1) < this.#options.account.rotatedKeyNumber;
  }

  /**
   * Returns the users whose key changed in the given commit. For users who are new to this conversation, `isOther`
   * checks whether their key differs from the one seen in other conversations.
   */
  getChanged(commit: Sequence, isOther: (user: UserId, accountKey: Bytes) => boolean): UserId[] {
    const ring = this.#ring;
    if (ring === undefined) return [];
    const met = ring.getFirstSeen(commit).filter((user) => {
      // If a later commit replaced the key, the notice is shown for that commit instead.
      const key = ring.getOnlyKey(user);
      return key !== undefined && isOther(user, key);
    });
    return [...ring.getChanged(commit), ...met];
  }

  /**
   * Whether other members can continue from a commit. The commit must be the latest one, and the server must not have
   * been restored from a backup since the group was created. After a restore, other members may have moved on to commits
   * that no longer exist.
   */
  async canContinue(commit: Sequence): Promise<boolean> {
    if ((await this.secret(commit)) === undefined) return false;
    const { client, id } = this.#options;
    const head = this.#ring?.findHead(commit);
    if (head === undefined || head.epoch !== this.#ring?.epoch) return false;
    return !precedesEpoch(head.chain, client.conversation(id)?.epoch);
  }

  /** Returns the group state after a commit, if other members can continue from that commit. */
  async getGroup(commit: Sequence): Promise<Group | undefined> {
    const end = (await this.canContinue(commit)) ? this.#ring?.findHead(commit) : undefined;
    return end && this.#options.groups.decode(fromBase64(end.group));
  }

  /** Saves a commit before it is sent, so that it is available to this device and to the account's other devices. */
  propose(
    clientMessageId: string,
    base: Sequence,
    { group, own }: { readonly group: Group; readonly own?: OwnCommitSecrets },
  ): Promise<void> {
    const { groups, account } = this.#options;
    const made: OwnCommit = {
      clientMessageId,
      keyNumber: account.keyNumber,
      chain: getChainId(group),
      base,
      ...(own === undefined
        ? { group: toBase64(groups.encode(group)) }
        : { own: { seed: toBase64(own.seed), joinerSecret: toBase64(own.joinerSecret) } }),
    };
    return this.#queue.run(async () => {
      const ring = await this.#open();
      await this.#readVault(ring, false);
      ring.propose(made);
      await this.#share(ring, made);
      await this.#save(ring);
    });
  }

  /** Called when this device's commit has been accepted at the given position. */
  accept(position: CommitPosition, reached: CommitResult): Promise<void> {
    return this.#queue.run(async () => {
      const ring = await this.#open();
      const held = ring.getSecret(position.sequence);
      // The member list would show the other commit's readers.
      if (
        held &&
        toBase64(held) !== toBase64(await this.#options.groups.exportSecret(reached.group))
      )
        throw new ClientError('MLS_EPOCH_CONFLICT', 'another commit has the same sequence');
      await this.#recordCommit(ring, position, reached);
      await this.#save(ring);
    });
  }

  /** Returns the current ring, which the caller must not modify. */
  getRing(): Promise<KeyRing> {
    return this.#queue.run(() => this.#open());
  }

  /** True if the vault is missing data that only this device can provide. */
  get needsShare(): boolean {
    return this.#needsShare;
  }

  /** Returns the key package with which a commit added this account, if the account still has its private keys. */
  async findPackage(commit: Sequence): Promise<OwnPackage | undefined> {
    const row = await this.#getRow(commit);
    return row && findInvitation(row, this.#options.groups, this.#options.account);
  }

  /** Merges the vault's ring and this device's. With `rewrite`, also encrypts the entry with the newest vault key. */
  syncVault(rewrite = false): Promise<void> {
    return this.#queue.run(async () => {
      const ring = await this.#open();
      const isReadable = await this.#readVault(ring, true);
      // Another device may be able to read the entry.
      if (!isReadable && ring.size === 0) return;
      if (rewrite || this.#needsShare || (isReadable && ring.size > this.#vaultSize))
        await this.#share(ring);
      await this.#save(ring);
    });
  }

  /** Saves a group's name and description in the vault if their text is new, and returns the newest known values. */
  syncInfo(known: GroupInfo): Promise<GroupInfo> {
    return this.#queue.run(async () => {
      const ring = await this.#open();
      const before = { ...ring.info };
      mergeGroupInfo(ring.info, known);
      const isChanged = hasOtherText(ring.info, before);
      const isUnknown = ring.info.name === undefined && this.#vaultVersion === 0;
      if (isChanged || isUnknown || this.#needsShare) {
        // This stays set if a request fails.
        this.#needsShare ||= isChanged;
        const isReadable = await this.#readVault(ring, true);
        // Another device may be able to read the entry.
        if (!isReadable && ring.size === 0) return {};
        if (this.#needsShare) await this.#share(ring);
        await this.#save(ring);
      }
      return { ...ring.info };
    });
  }

  /** See `KeyRing.deleteSecrets`. Does nothing if the server has been restored since the conversation had `epoch`. */
  deleteSecrets(epoch: number, commits: readonly Sequence[], floor: Sequence): Promise<void> {
    return this.#queue.run(async () => {
      const ring = await this.#open();
      await this.#readVault(ring, false);
      if (ring.epoch !== epoch) return;
      ring.deleteSecrets(commits, floor);
      this.#needsShare = true;
      await this.#save(ring);
      await this.#share(ring);
      await this.#save(ring);
    });
  }

  /** Allows unreachable commits to be retried, after the device has been linked or the server has become reachable. */
  allowRetry(): void {
    this.#unreachable.clear();
  }

  async #peek(): Promise<KeyRing> {
    const { shelf: store, id } = this.#options;
    return this.#ring ?? new KeyRing((await store.read<StoredRing>('ring', id))?.ring);
  }

  /** Returns an empty list if the tree for that commit is not stored. */
  #getMembers(ring: KeyRing, commit: Sequence): UserId[] {
    const { groups } = this.#options;
    const end = ring.findHead(commit);
    return end ? [...groups.getMembers(groups.decode(fromBase64(end.group))).keys()] : [];
  }

  async #open(): Promise<KeyRing> {
    const ring = this.#ring ?? (await this.#load());
    await this.#syncEpoch(ring, this.#options.client.conversation(this.#options.id)?.epoch ?? 0);
    return ring;
  }

  async #load(): Promise<KeyRing> {
    const kept = await this.#options.shelf.read<StoredRing>('ring', this.#options.id);
    const ring = new KeyRing(kept?.ring);
    ring.floor = kept?.floor ?? 0;
    this.#needsShare = kept?.isOwed ?? false;
    this.#vaultSize = ring.size;
    this.#ring = ring;
    return ring;
  }

  /**
   * Discards any commits that the server lost when it was restored from a backup, because the server reuses their
   * sequence numbers for other rows.
   */
  async #syncEpoch(ring: KeyRing, epoch: number): Promise<void> {
    if (epoch <= ring.epoch) return;
    const { client, id } = this.#options;
    try {
      for (const commit of ring.epoch > 0 ? ring.commits : []) {
        const row = await fetchRow(client, id, commit);
        if (row !== undefined && row.timeMs === ring.getTimeMs(commit)) break;
        ring.remove(commit);
      }
    } catch (error) {
      // A former member cannot check the commits, so the ring stays in its epoch until the account returns.
      if (['NOT_A_MEMBER', 'CONVERSATION_UNKNOWN'].includes(getReason(error))) return;
      throw error;
    }
    ring.setEpoch(epoch);
    ring.floor = 0;
    this.#unreachable.clear();
  }

  async #search(ring: KeyRing, commit: Sequence): Promise<void> {
    const isLetIn = this.#options.account.account !== undefined;
    // A new device does not have a commit to start from. A device that has been offline checks the vault for secrets
    // saved by the account's other devices.
    if (ring.newest !== undefined) await this.#follow(ring, commit, isLetIn ? NEAR : ROWS_MAX);
    if (!ring.has(commit) && isLetIn) {
      await this.#readVault(ring, true);
      if (!ring.has(commit)) await this.#follow(ring, commit, ROWS_MAX);
    }
    if (!ring.has(commit)) {
      if (isLetIn) this.#unreachable.add(commit);
      return;
    }
    if (isLetIn && (this.#needsShare || ring.size - this.#vaultSize >= BEHIND_MAX)) {
      try {
        await this.#readVault(ring, false);
        await this.#share(ring);
      } catch {
        // The requested secret is available locally. The vault will be updated with the next commit.
        this.#needsShare = true;
      }
    }
    await this.#save(ring);
  }

  async #follow(ring: KeyRing, commit: Sequence, rowsMax: number): Promise<void> {
    const { groups, account } = this.#options;
    const rows: CommitRow[] = [];
    let group: Group | undefined;
    for (let at = commit; at > 0 && rows.length < rowsMax && !this.#unreachable.has(at);) {
      const end = ring.findHead(at);
      if (end !== undefined) group = groups.decode(fromBase64(end.group));
      // If this commit is known but its group state is not, then its successor is also known, and the requested commit
      // is not on that chain.
      if (ring.has(at)) break;
      const row = await this.#getRow(at);
      if (row === undefined) break;
      rows.push(row);
      if (findInvitation(row, groups, account) !== undefined || row.previous >= at) break;
      at = row.previous;
    }
    const last = ring.newest;
    for (const row of rows.reverse()) {
      const reached = await this.#applyCommit(ring, group, row);
      group = reached?.group;
      if (reached !== undefined) await this.#recordCommit(ring, row, reached);
    }
    this.#notifyIfAdvanced(ring, last);
  }

  async #getRow(sequence: Sequence): Promise<CommitRow | undefined> {
    const { client, id } = this.#options;
    const shown = this.#rowCache.get(sequence);
    const row = shown ?? (await client.row(id, sequence));
    const sealed = shown?.sealed ?? (row as Message | undefined)?.content?.sealed;
    if (row === undefined || sealed?.kind !== 'commit') return undefined;
    const commit = fromBase64(sealed.ciphertext ?? '');
    const previous = sealed.previous ?? 0;
    const welcome = previous === 0 ? commit : sealed.welcome && fromBase64(sealed.welcome);
    return {
      sequence,
      timeMs: row.timeMs ?? 0,
      clientMessageId: row.clientMessageId ?? '',
      isOwn: row.senderUserId === client.me(),
      base: sealed.mlsEpoch ?? 0,
      previous,
      commit,
      ...(welcome === undefined || welcome === '' ? {} : { welcome }),
    };
  }

  /** Returns the group state after applying one more commit, or undefined if this account was removed or the commit is invalid. */
  async #applyCommit(
    ring: KeyRing,
    group: Group | undefined,
    row: CommitRow,
  ): Promise<CommitResult | undefined> {
    const { groups, account, id } = this.#options;
    // Each commit must build on the previous one. The server could supply an older base.
    if (row.base < (ring.latestBefore(row.sequence) ?? 0)) return undefined;
    const place = formatPosition(id, row.base);
    try {
      // A commit made by this account can only be applied using the data that the committing device stored in the
      // vault.
      if (row.isOwn) {
        const made = ring.findOwnCommit(row.clientMessageId);
        const repeated = await this.#replayOwn(made, group, row);
        // The device that re-created the group may lack secrets that this device derived from commits that are now gone.
        if (repeated && row.previous === 0 && ring.size > this.#vaultSize) this.#needsShare = true;
        return repeated && { group: repeated, keyNumber: made?.keyNumber };
      }
      const next =
        group === undefined || row.previous === 0
          ? undefined
          : await groups.follow(group, row.commit, place);
      if (next !== undefined) return this.#isValidGroup(next) ? { group: next } : undefined;
      const invitation = findInvitation(row, groups, account);
      const own = account.account;
      if (invitation === undefined || own === undefined || row.welcome === undefined)
        return undefined;
      const joined = await groups.join(own, row.welcome, invitation, place);
      if (!this.#isValidGroup(joined)) return undefined;
      this.#needsShare = true;
      if (account.isOutdated(invitation)) this.#options.renew(id);
      return { group: joined, keyNumber: invitation.keyNumber };
    } catch {
      return undefined;
    }
  }

  async #replayOwn(
    made: OwnCommit | undefined,
    group: Group | undefined,
    { base, previous, commit }: CommitRow,
  ): Promise<Group | undefined> {
    const { groups, account, id } = this.#options;
    // The server could replay the commit after the account has rotated its keys.
    if (made?.base !== base) return undefined;
    if (made?.group !== undefined) return groups.decode(fromBase64(made.group));
    if (made?.own === undefined) return undefined;
    const own = {
      seed: fromBase64(made.own.seed),
      joinerSecret: fromBase64(made.own.joinerSecret),
    };
    if (previous > 0) return group && groups.replay(group, commit, own);
    return (
      account.account && groups.joinOwn(account.account, commit, own, formatPosition(id, base))
    );
  }

  /** Prevents the server from substituting another conversation's group or adding a third user to a direct conversation. */
  #isValidGroup(group: Group): boolean {
    const { client, groups, id } = this.#options;
    const peer = getVerifiedPeer(client, id);
    const users = [...groups.getMembers(group).keys()];
    const isAmongUs =
      peer === undefined || users.every((user) => [peer, client.me()].includes(user));
    return isAmongUs && getChainId(group).startsWith(`${id}/`);
  }

  async #recordCommit(
    ring: KeyRing,
    { sequence, timeMs }: CommitPosition,
    reached: CommitResult,
  ): Promise<void> {
    const { groups, onMembers } = this.#options;
    const { group, keyNumber } = reached;
    const users = groups.getMembers(group);
    const secret = await groups.exportSecret(group);
    const step = { chain: getChainId(group), commit: sequence, timeMs, secret, people: users };
    // If the previous tree is not available, every member is reported as added. If the commit has been processed
    // before, no members are reported as added.
    const previous = ring.has(sequence) ? undefined : (ring.latestBefore(sequence) ?? 0);
    const before = new Set(
      previous === undefined ? users.keys() : this.#getMembers(ring, previous),
    );
    const added = [...users.keys()].filter((user) => !before.has(user));
    ring.addCommit({ ...step, added, keyNumber, group: groups.encode(group) });
    onMembers(users, sequence, timeMs);
  }

  /** Returns false if the vault has no entry that this device can decrypt. */
  async #readVault(ring: KeyRing, withPackages: boolean): Promise<boolean> {
    const { account, id } = this.#options;
    const { version, bytes } = await account.read(`c/${id}`, withPackages);
    this.#vaultVersion = version;
    if (bytes === undefined) {
      this.#vaultSize = 0;
      return false;
    }
    const kept = new KeyRing(JSON.parse(new TextDecoder().decode(bytes)) as SerializedRing);
    const epoch = Math.max(ring.epoch, kept.epoch);
    for (const each of [ring, kept]) await this.#syncEpoch(each, epoch);
    ring.epoch = Math.min(ring.epoch, kept.epoch);
    const last = ring.newest;
    ring.join(kept.serialize());
    this.#vaultSize = kept.size;
    this.#needsShare ||= hasOtherText(ring.info, kept.info);
    if (last !== undefined) this.#announceNewReaders(ring, last);
    this.#notifyIfAdvanced(ring, last);
    return true;
  }

  /** The next message uses the newest commit, even if the operation that found it fails and saves nothing. */
  #notifyIfAdvanced(ring: KeyRing, last: GroupHead | undefined): void {
    if (ring.newest !== last) this.#options.client.encryptionChanged(this.#options.id);
  }

  /**
   * The device that stored a restart in the vault may have compared its members with an older tree than `last`, this
   * device's latest. It then misses a member who was removed in between.
   */
  #announceNewReaders(ring: KeyRing, last: GroupHead): void {
    const { groups } = this.#options;
    const { newest } = ring;
    if (newest === undefined || newest.commit === last.commit) return;
    const known = new Set(groups.getMembers(groups.decode(fromBase64(last.group))).keys());
    for (const commit of ring.commits.filter((each) => each > last.commit).reverse()) {
      const added = ring.getAdded(commit).filter((user) => !known.has(user));
      // A notice that rests on a user's first appearance would vanish when an earlier commit with that user turns up.
      if (added.length > 0) ring.recordAdditions(commit, added);
      for (const user of added) known.add(user);
    }
    const missed = this.#getMembers(ring, newest.commit).filter((user) => !known.has(user));
    if (missed.length > 0) ring.recordAdditions(newest.commit, missed);
  }

  /** Ensures that `made` ends up in the vault entry, even if other devices write to the entry concurrently. */
  async #share(ring: KeyRing, made?: OwnCommit): Promise<void> {
    const { account, id } = this.#options;
    for (let tries = 1; ; tries++) {
      try {
        const bytes = encodeRing(ring.serialize());
        this.#vaultVersion = await account.write(`c/${id}`, bytes, this.#vaultVersion);
        this.#vaultSize = ring.size;
        this.#needsShare = false;
        return;
      } catch (error) {
        if (getReason(error) !== 'VERSION_CONFLICT' || tries === TRIES_MAX) throw error;
      }
      await this.#readVault(ring, false);
      if (made !== undefined) ring.propose(made);
    }
  }

  async #save(ring: KeyRing): Promise<void> {
    const { shelf: store, client, id } = this.#options;
    const storedRing: StoredRing = {
      ring: ring.serialize(),
      isOwed: this.#needsShare,
      ...(ring.floor > 0 && { floor: ring.floor }),
    };
    // Until the first commit has been accepted, it can still lose the race against a plaintext message.
    const encrypted = ring.size > 0 ? [[['sealed', id], true] as const] : [];
    await store.write([['ring', id], storedRing], ...encrypted);
    client.encryptionChanged(id);
  }
}

/** Appends spaces, so that the size of the vault entry does not reveal the length of a group's name or description. */
function encodeRing(ring: SerializedRing): Bytes {
  const infoBytes = ring.info === undefined ? 0 : encodeJson(ring.info).length;
  const padding = Math.ceil(infoBytes / INFO_BLOCK_BYTES) * INFO_BLOCK_BYTES - infoBytes;
  return new TextEncoder().encode(JSON.stringify(ring) + ' '.repeat(padding));
}

function hasOtherText(info: GroupInfo, other: GroupInfo): boolean {
  return INFO_FIELDS.some((field) => info[field]?.text !== other[field]?.text);
}

/** Returns the key package that a commit uses to add this account. */
function findInvitation(
  { welcome }: CommitRow,
  groups: Groups,
  { packages }: AccountKeys,
): OwnPackage | undefined {
  try {
    return welcome === undefined ? undefined : groups.invitation(welcome, packages);
  } catch {
    // The data is not a Welcome message, so it does not invite anyone.
    return undefined;
  }
}

/**
 * Identifies the position that a commit is bound to. Without this binding, the server or a member could replay the
 * commit and restore a secret that removed members know.
 */
export function formatPosition(id: ConversationId, base: Sequence): string {
  return `${id}|${base}`;
}

export function getChainId({ groupContext }: Group): string {
  return new TextDecoder().decode(groupContext.groupId);
}
