/** End-to-end encryption for a client: `createClient({ e2ee: endToEnd() })`. Only applications that use it load this module. */
import { toBase64 } from '../media/bytes.ts';
import type { EncryptOptions } from '../protocol/content-port.ts';
import type { Body, ConversationId, DeviceId, LossCause, UserId } from '../protocol/contract.ts';
import { ClientError, isPermanentError, getReason } from '../protocol/errors.ts';
import type { GroupInfo } from '../protocol/group-info-versions.ts';
import { directConversationId } from '../protocol/ids.ts';
import { createEncryptedConversations } from '../encrypted/encrypted-conversations.ts';
import { Cell, type Store } from '../store.ts';
import { AccountKeys, lockedError } from './account-keys.ts';
import { createLinkCode } from './codes.ts';
import { ConversationKeys } from './conversation-keys.ts';
import { DeviceStore } from './device-store.ts';
import { createDraftCipher } from './draft-cipher.ts';
import type {
  E2eeClient,
  EncryptionState,
  EndToEnd,
  KeysContext,
  KeysDelegate,
  Readers,
  SafetyNumber,
  SealedRow,
  EncryptionPort,
} from './e2ee-interface.ts';
import { EncryptedSet } from './encrypted-set.ts';
import { ENVELOPE, getEnvelopeFields, listMentions } from './envelope.ts';
import { ForwardSecrecy } from './forward-secrecy.ts';
import { Groups } from './group.ts';
import { getRetryMs, GroupRepair } from './group-repair.ts';
import {
  deleteFormerEntry,
  listCurrentKeyHolders,
  listKeyHolders,
  removeOtherKeyHolders,
  rotateKeys,
} from './key-holders.ts';
import { KnownKeys } from './known-keys.ts';
import { MessageCipher } from './message-cipher.ts';
import { areKeysAbandoned, enableEncryption, listWaitingDevices } from './opt-in.ts';
import { decryptRow } from './decrypt-row.ts';
import { CHECK_MS, PACKAGES_MAX, RETRY_MS } from './key-upkeep.ts';
import { ReplayDetector } from './replay-detector.ts';
import { listEncrypted, Renewals } from './renewals.ts';
import { markVerified, getSafetyNumber, type SafetySources } from './safety-numbers.ts';
import { SerialQueue } from './serial-queue.ts';
import { createSignalCipher } from './signal-cipher.ts';
import type { Bytes } from './suite.ts';
import { VerifiedMarks } from './verified-marks.ts';
import { waitOrAbort } from './wait-or-abort.ts';

/** The components that require the platform's cryptography and the device's storage. */
interface CryptoContext {
  readonly groups: Groups;
  readonly shelf: DeviceStore;
  readonly account: AccountKeys;
  readonly known: KnownKeys;
  readonly verified: VerifiedMarks;
  readonly seal: MessageCipher;
  readonly places: ReplayDetector;
  readonly renewals: Renewals;
  readonly forward: ForwardSecrecy;
  /** Conversations that have ever been encrypted, regardless of what the server reports. */
  readonly sealed: EncryptedSet;
}

export interface EndToEndOptions {
  /** The number of key packages to keep on the server so that other users can add this account to groups. Defaults to 100. */
  readonly packagesMax?: number;
  /**
   * An account's devices need no linking until its keys are first used: a new device replaces
   * the keys, which locks the previous one. Both devices need this option.
   */
  readonly replaceUnusedKeys?: boolean;
}

/** The maximum number of conversations whose keys are cached. */
const HELD_MAX = 200;
/** How often a device polls while it is waiting for approval. */
const POLL_MS = 2_000;

export function endToEnd(options: EndToEndOptions = {}): EndToEnd {
  return new Encryption(options);
}

class Encryption implements EndToEnd, EncryptionPort {
  readonly conversations: EndToEnd['conversations'] = (port, context) => {
    this.#context = context;
    return createEncryptedConversations(port, context);
  };
  readonly newLinkCode = createLinkCode;
  readonly #options: EndToEndOptions;
  readonly #state = new Cell<EncryptionState>({ phase: 'starting', hasRecovery: false });
  readonly #keys = new Map<ConversationId, ConversationKeys>();
  /** Conversations with rows that could not be decrypted because keys were missing or the client was offline. */
  readonly #waiting = new Set<ConversationId>();
  readonly #repairs = new GroupRepair({
    getClient: () => this.#getClient(),
    checkAccount: async () => this.#opened?.account.check(),
    sleep: (ms) => this.#sleep(ms),
    retryLater: (id, ms) => this.#retryLater(id, ms),
  });
  readonly #encrypted = new EncryptedSet({
    client: () => this.#getClient(),
    decrypt: async (entry) => this.#opened?.account.decrypt(entry),
    onShareError: () => this.#scheduleCheck(RETRY_MS),
  });
  /** Orders a locked device's writes to its `device/` entry. */
  readonly #entryWrites = new SerialQueue();
  #client: E2eeClient | undefined;
  #context: KeysContext | undefined;
  #opening: Promise<CryptoContext | undefined> | undefined;
  #opened: CryptoContext | undefined;
  /** True if this device has been approved since it last tried to decrypt its rows. */
  #isApproved = false;
  #keepsStorage = false;
  #checkAtMs = Infinity;
  #cancelCheck: () => void = () => undefined;
  #stopped = new AbortController();

  constructor(options: EndToEndOptions) {
    this.#options = options;
  }

  readonly drafts = createDraftCipher(async () => (await this.#open())?.account);
  readonly signals = createSignalCipher(async (id) => {
    const opened = await this.#requireOpen();
    return { ...opened, keys: this.#getKeys(id, opened) };
  });

  get state(): Store<EncryptionState> {
    return this.#state;
  }

  connect(client: E2eeClient): EncryptionPort {
    // Another tab may have changed the stored keys since this client last owned them.
    this.#opening = this.#opened = undefined;
    this.#keys.clear();
    this.#encrypted.reconnect();
    this.#client = client;
    return this;
  }

  seal(id: ConversationId, body: Body, sealing: EncryptOptions): Body | Promise<Body> {
    // Deletes are not encrypted, because the server must know which message to erase.
    if (body.delete !== undefined) return body;
    if (this.isPlain(id) && sealing.refusal === undefined) return body;
    return this.#encrypt(id, body, sealing);
  }

  isPlain(id: ConversationId): boolean {
    const known = this.#getClient().conversation(id);
    if (known?.encryption === 'mls') this.#encrypted.add(id);
    return known !== undefined && this.#isKnownPlain(id);
  }

  async open(
    id: ConversationId,
    rows: readonly SealedRow[],
    onLost?: (sequence: number, cause: LossCause) => void,
  ): Promise<readonly (Body | undefined)[]> {
    const opened = await this.#open();
    const own = opened?.account.account;
    if (rows.length > 0) this.#encrypted.add(id);
    if (opened === undefined) return rows.map(() => undefined);
    const keys = this.#getKeys(id, opened);
    const commits = rows.map(({ sequence, sealed }) =>
      sealed.kind === 'commit' ? sequence : (sealed.mlsEpoch ?? 0),
    );
    keys.chain.show(rows.filter(({ sealed }) => sealed.kind === 'commit'));
    // A commit is absent if the search for its secret failed, and maps to undefined if there is no secret.
    const secrets = new Map<number, Bytes | undefined>();
    // Process the oldest commit first, because newer commits are derived from it.
    for (const commit of [...new Set(commits)].sort((a, b) => a - b))
      await keys.chain.secret(commit).then(
        (secret) => secrets.set(commit, secret),
        (error: unknown) => {
          // A former member can no longer fetch the commits.
          if (getReason(error) === 'NOT_A_MEMBER' || getReason(error) === 'CONVERSATION_UNKNOWN')
            secrets.set(commit, undefined);
          else this.#retryLater(id);
        },
      );
    if (opened.account.account === undefined) this.#waiting.add(id);
    else void this.#repairs.run(id, keys);
    const sources = { ...opened, id, client: this.#getClient(), chain: keys.chain };
    const bodies = await Promise.all(
      // A commit whose search failed must stay pending, because its notice may report a changed key.
      rows.map(async (row, i) => {
        const commit = commits[i] ?? 0;
        return secrets.has(commit) ? decryptRow(row, secrets.get(commit), sources) : undefined;
      }),
    );
    if (!this.#keepsStorage && own !== undefined && rows.length > 0) {
      this.#keepsStorage = true;
      sources.client.host.keepStorage?.();
    }
    if (opened.account.renewal.isEnabled)
      this.#runDetached(() => opened.forward.secrets.recordRows(id, rows, bodies));
    const failed = rows.filter(
      ({ sealed }, i) =>
        sealed.countable && !sealed.lost && !bodies[i] && secrets.has(commits[i] ?? 0),
    );
    if (onLost === undefined || own === undefined || failed.length === 0) return bodies;
    const published = await opened.account.fetchPublished([]).then(
      (found) => found.get(own.userId),
      () => this.#retryLater(id),
    );
    if (published?.accountKey === toBase64(own.publicKey))
      for (const { sequence, timeMs = 0 } of failed)
        onLost(sequence, timeMs < (published.sinceTimeMs ?? 0) ? 'reset' : 'no-key');
    // If a restore has lost the key, the check publishes it again.
    else if (published === undefined) this.#retryLater(id);
    // Another device has reset the keys, so the check will lock this one.
    else this.#scheduleCheck(0);
    return bodies;
  }

  isStarting(): boolean {
    return this.#state.get().phase === 'starting';
  }

  isLocked(): boolean {
    return this.#state.get().phase === 'locked';
  }

  async findLost(id: ConversationId, rows: readonly SealedRow[]): Promise<readonly number[]> {
    const opened = await this.#open();
    if (opened?.account.account === undefined) return [];
    const lost: number[] = [];
    const unmarked = rows.map((row) => {
      const { lost: _lost, ...sealed } = row.sealed;
      return { ...row, sealed };
    });
    await this.open(id, unmarked, (sequence) => lost.push(sequence));
    // Sending the report would re-create the group without the repair's random delay.
    if (lost.length > 0) await this.#repairs.run(id, this.#getKeys(id, opened));
    return lost;
  }

  repair(id: ConversationId): void {
    this.#runDetached(async () => {
      const opened = await this.#open();
      if (opened !== undefined) await this.#repairs.run(id, this.#getKeys(id, opened));
    });
  }

  async syncGroupInfo(id: ConversationId, known: GroupInfo): Promise<GroupInfo> {
    const opened = await this.#open();
    if (opened?.account.account === undefined) return {};
    return this.#getKeys(id, opened).chain.syncInfo(known);
  }

  wasSealed(id: ConversationId): boolean {
    return this.#encrypted.has(id);
  }

  markEncrypted(id: ConversationId): void {
    // Load the local state first, to avoid a vault request if the conversation is already recorded.
    if (this.#opened !== undefined) this.#encrypted.add(id);
    else this.#runDetached(() => this.#open().then(() => this.#encrypted.add(id)));
  }

  async isEncrypted(id: ConversationId): Promise<boolean> {
    await this.#open();
    return !this.#isKnownPlain(id) && this.#encrypted.check(id);
  }

  async readers(id: ConversationId): Promise<Readers | undefined> {
    const opened = await this.#open();
    return opened && this.#getKeys(id, opened).chain.getReaders();
  }

  online(): void {
    this.#stopped = this.#stopped.signal.aborted ? new AbortController() : this.#stopped;
    this.#runDetached(() => this.#check());
  }

  /** Does not wait for in-flight work, since every step has to be safe to interrupt anyway in case of a crash. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    this.#cancelCheck();
  }

  async unlockIfUnused(): Promise<void> {
    if (this.#delegate) return this.#delegate.unlockIfUnused();
    if (this.isStarting()) await this.#open();
    if (!this.#replacesUnusedKeys || !this.#getClient().isReady()) return;
    const { account } = await this.#requireOpen();
    await account.check();
    await account.replaceUnused('always');
  }

  async enable(id: ConversationId): Promise<void> {
    if (this.#delegate) return this.#delegate.enable(id);
    await this.unlockIfUnused();
    const opened = await this.#requireOpen();
    const keys = this.#getKeys(id, opened);
    await enableEncryption({ client: this.#getClient(), account: opened.account, keys });
    opened.sealed.add(id);
  }

  async waitingDevices(code?: string): Promise<readonly string[]> {
    if (this.#delegate) return this.#delegate.waitingDevices(code);
    const { account, groups } = await this.#requireOpen();
    // The device that is about to be linked must not replace the keys when it signs in.
    if (code !== undefined) await account.beginUse();
    return listWaitingDevices(this.#getClient(), groups.suite, code);
  }

  async safetyNumber(user: UserId, id?: ConversationId): Promise<SafetyNumber | undefined> {
    if (this.#delegate) return this.#delegate.safetyNumber(user, id);
    return getSafetyNumber(user, await this.#safetySources(user, id));
  }

  async setVerified(user: UserId, isVerified: boolean, id?: ConversationId): Promise<void> {
    if (this.#delegate) return this.#delegate.setVerified(user, isVerified, id);
    await markVerified(user, isVerified, await this.#safetySources(user, id));
  }

  async newRecoveryCode(): Promise<string> {
    if (this.#delegate) return this.#delegate.newRecoveryCode();
    const { account } = await this.#requireOpen();
    const code = await account.recoveryActions.create().catch((error: unknown) => {
      // The server may have stored the new key. The check retires it and reports the problem.
      this.online();
      throw error;
    });
    if (account.isRotationDue) this.online();
    return code;
  }

  async confirmRecoveryCode(code: string): Promise<void> {
    if (this.#delegate) return this.#delegate.confirmRecoveryCode(code);
    if (this.isLocked()) return this.recover(code);
    await (await this.#requireOpen()).account.recoveryActions.confirm(code);
  }

  async wouldInvalidateRecovery(removed: readonly DeviceId[] | 'others'): Promise<boolean> {
    if (this.#delegate) return this.#delegate.wouldInvalidateRecovery(removed);
    const wasLocked = this.isLocked();
    const { account } = await this.#requireOpen();
    const result = await account.recoveryActions.wouldInvalidate(removed);
    if (wasLocked && !this.isLocked()) this.#unlock();
    return result;
  }

  async recover(code: string): Promise<void> {
    if (this.#delegate) return this.#delegate.recover(code);
    this.#setReset(false);
    await (await this.#requireOpen()).account.recover(code);
    this.#unlock();
  }

  async link(scanned?: string): ReturnType<EndToEnd['link']> {
    if (this.#delegate) return this.#delegate.link(scanned);
    const { account } = await this.#requireOpen();
    this.#setReset(false);
    const code = await this.#entryWrites.run(() => account.show(scanned));
    const linked = this.#waitForApproval(account);
    // Avoid an unhandled rejection if the caller does not await the promise.
    linked.catch(() => undefined);
    return { code, linked };
  }

  async approve(code: string): Promise<void> {
    if (this.#delegate) return this.#delegate.approve(code);
    await (await this.#requireOpen()).account.approve(code);
  }

  async beginAnew(): Promise<void> {
    if (this.#delegate) return this.#delegate.beginAnew();
    const opened = await this.#requireOpen();
    this.#setReset(true);
    await opened.renewals.scheduleAround(() => opened.account.beginAnew('always'));
    await opened.renewals.run();
    this.#unlock();
  }

  async changeKeys(removed: readonly DeviceId[] = []): Promise<void> {
    if (this.#delegate) return this.#delegate.changeKeys(removed);
    await this.unlockIfUnused();
    const opened = await this.#requireOpen();
    await opened.account.revoke(removed);
    await opened.verified.keepThrough(() => rotateKeys(opened, 'always'));
  }

  async keyHolders(which?: 'current'): Promise<readonly DeviceId[]> {
    if (this.#delegate) return this.#delegate.keyHolders(which);
    const { account, groups } = await this.#requireOpen();
    if (which !== 'current') return listKeyHolders(this.#getClient(), account);
    const wasLocked = this.isLocked();
    await account.check();
    if (wasLocked && !this.isLocked()) this.#unlock();
    return listCurrentKeyHolders(this.#getClient(), account, groups.suite);
  }

  async removeOtherDevices(): Promise<void> {
    if (this.#delegate) return this.#delegate.removeOtherDevices();
    await this.unlockIfUnused();
    const opened = await this.#requireOpen();
    await removeOtherKeyHolders(this.#getClient(), opened.account);
    await opened.verified.keepThrough(() => rotateKeys(opened, 'alone'));
  }

  get #delegate(): KeysDelegate | undefined {
    return this.#context?.getKeysDelegate?.();
  }

  get #replacesUnusedKeys(): boolean {
    return this.#options.replaceUnusedKeys === true && this.#getClient().isOffered() === true;
  }

  #setReset(isReset: boolean): void {
    const { wasReset = false, ...state } = this.#state.get();
    if (wasReset !== isReset) this.#state.set(isReset ? { ...state, wasReset: true } : state);
  }

  #isKnownPlain(id: ConversationId): boolean {
    if (this.#opened === undefined || this.#encrypted.has(id)) return false;
    const hasNoVault =
      this.#getClient().isOffered() === false && this.#opened.account.keyNumber === 0;
    return hasNoVault || this.#encrypted.isCheckedPlain(id);
  }

  async #encrypt(id: ConversationId, body: Body, sealing: EncryptOptions): Promise<Body> {
    const client = this.#getClient();
    const opened = await this.#open();
    // If this device cannot create a group, check whether one already exists.
    if (opened?.account.account === undefined && client.conversation(id) === undefined)
      await client.refresh(id);
    if (client.conversation(id)?.encryption === 'mls') this.#encrypted.add(id);
    const isSealed = await this.isEncrypted(id);
    if (opened === undefined) {
      if (isSealed) throw new ClientError('FEATURE_DISABLED', 'this platform cannot encrypt');
      return body;
    }
    if (isSealed) await this.#waitForKeys(opened.account, sealing.onWait);
    const keys = this.#getKeys(id, opened);
    const isOutdated = isSealed && client.conversation(id)?.encryption !== 'mls';
    const wasLocked = this.isLocked();
    const sealer = await keys.getSecretFor(body, sealing, isOutdated).catch((error: unknown) => {
      if (wasLocked || !this.isLocked()) throw error;
      return 'locked' as const;
    });
    // The device has just found that its keys were replaced, so the message waits like those of any locked device.
    if (sealer === 'locked') return this.#encrypt(id, body, sealing);
    const own = opened.account.account;
    if (sealer === undefined || own === undefined) {
      // Never fall back to plaintext, regardless of what the server reports.
      if (opened.sealed.has(id))
        throw new ClientError('ENCRYPTION_MISMATCH', 'this conversation requires encryption');
      return body;
    }
    opened.sealed.add(id);
    const { commit, secret } = sealer;
    const envelope = {
      conversationId: id,
      commit,
      senderUserId: client.me(),
      clientMessageId: sealing.key,
    };
    const { privateKey } = own;
    const listed =
      client.acceptsMentions?.() === true && client.peerOf(id) === undefined
        ? await listMentions(body, async () => {
            const { current = [] } = (await keys.chain.getReaders()) ?? {};
            return current.filter((user) => user !== own.userId);
          })
        : undefined;
    const content = listed ? { ...body, areMentionsListed: true } : body;
    const ciphertext = toBase64(await opened.seal.seal(content, envelope, { secret, privateKey }));
    const fields = { ...getEnvelopeFields(body), ...listed };
    return { sealed: { ...ENVELOPE, mlsEpoch: commit, ciphertext, ...fields } };
  }

  /** Decrypts the conversation's waiting rows again after a request has failed. */
  #retryLater(id: ConversationId, ms = RETRY_MS): undefined {
    this.#waiting.add(id);
    this.#scheduleCheck(ms);
  }

  async #check(): Promise<void> {
    const opened = await this.#open();
    if (opened === undefined) {
      this.#state.set({ phase: 'off', hasRecovery: false });
      return;
    }
    let nextMs = CHECK_MS;
    try {
      const wasLocked = this.#state.get().phase === 'locked';
      await this.#checkAccount(opened.account);
      if (opened.account.isRotationDue)
        await opened.renewals.scheduleAround(() =>
          opened.verified.keepThrough(() => opened.account.changeKeys('if-due')),
        );
      // This also encrypts the marks with a new scheduled key, before `forward` deletes the old one.
      if (!(await opened.verified.sync())) nextMs = RETRY_MS;
      this.#isApproved ||= wasLocked && opened.account.account !== undefined;
      if (this.#isApproved)
        for (const id of await listEncrypted(this.#getClient())) this.#waiting.add(id);
      this.#isApproved = false;
      this.#runDetached(() => opened.forward.run());
      if (opened.account.account !== undefined) await opened.renewals.run();
      if (this.#getClient().isOffered() === true) await this.#encrypted.share();
    } catch (error) {
      nextMs = getRetryMs(error);
    }
    this.#cancelCheck();
    this.#scheduleCheck(nextMs);
    this.#notifyWaiting();
  }

  async #checkAccount(account: AccountKeys): Promise<void> {
    await account.check();
    // The later checks can then reuse the client's list instead of fetching every conversation again.
    await this.#getClient().waitForList?.();
    if (this.#replacesUnusedKeys)
      await account.replaceUnused('if-due').catch((error: unknown) => {
        // A rejected replacement must not keep the other checks from running.
        if (!isPermanentError(error)) throw error;
      });
    // The user may unlock this device while the server answers.
    if (await areKeysAbandoned(this.#getClient(), this.#state.get(), this.#encrypted))
      await account.beginAnew('if-locked');
    if (this.#replacesUnusedKeys) await account.offerUnused();
    if (this.isLocked())
      await this.#entryWrites.run(async () => {
        if (account.keyNumber === 0) await deleteFormerEntry(this.#getClient());
      });
  }

  /** Schedules a check, unless one is already due earlier. */
  #scheduleCheck(ms: number): void {
    const { host } = this.#getClient();
    const atMs = host.monotonicMs() + ms;
    if (this.#stopped.signal.aborted || atMs >= this.#checkAtMs) return;
    this.#cancelCheck();
    this.#checkAtMs = atMs;
    const cancel = host.after(ms, () => {
      this.#cancelCheck();
      this.online();
    });
    this.#cancelCheck = () => {
      this.#checkAtMs = Infinity;
      cancel();
    };
  }

  /** Retries decryption of the messages that this device displayed as undecryptable. */
  #unlock(): void {
    this.#isApproved = true;
    this.online();
  }

  #notifyWaiting(): void {
    const ids = [...this.#waiting];
    this.#waiting.clear();
    for (const id of ids) {
      const keys = this.#keys.get(id);
      keys?.chain.allowRetry();
      if (keys !== undefined) void this.#repairs.run(id, keys);
      this.#getClient().keysCame(id);
    }
  }

  /** Polls until another device has approved this one. */
  async #waitForApproval(account: AccountKeys): Promise<void> {
    for (let isIn = false; !isIn;) {
      await this.#sleep(POLL_MS);
      try {
        await account.check();
        isIn = account.account !== undefined;
      } catch (error) {
        if (isPermanentError(error)) throw error;
      }
    }
    this.#unlock();
  }

  async #safetySources(user: UserId, id: ConversationId | undefined): Promise<SafetySources> {
    const opened = await this.#requireOpen();
    await opened.account.beginUse();
    const { chain } = this.#getKeys(
      id ?? directConversationId(this.#getClient().me(), user),
      opened,
    );
    return { ...opened, chain, nowMs: this.#getClient().host.nowMs() };
  }

  /** Waits until this device has been approved. Its outgoing messages are held until then. */
  async #waitForKeys(account: AccountKeys, onWait: EncryptOptions['onWait']): Promise<void> {
    await account.beginUse();
    while (account.account === undefined) {
      if (this.#state.get().phase === 'off') throw lockedError();
      if (this.isLocked()) onWait?.('FEATURE_DISABLED');
      let end: () => void = () => undefined;
      await waitOrAbort(this.#stopped.signal, (resolve) => {
        end = this.#state.subscribe(resolve);
      }).finally(() => end());
    }
  }

  #sleep(ms: number): Promise<void> {
    return waitOrAbort(
      this.#stopped.signal,
      (resolve) => void this.#getClient().host.after(ms, resolve),
    );
  }

  #getKeys(id: ConversationId, opened: CryptoContext): ConversationKeys {
    const held = this.#keys.get(id);
    const keys = held ?? this.#createKeys(id, opened);
    this.#keys.delete(id);
    this.#keys.set(id, keys);
    for (const [oldId, old] of this.#keys) {
      if (this.#keys.size <= HELD_MAX) break;
      if (old.chain.isFree && old !== keys) this.#keys.delete(oldId);
    }
    return keys;
  }

  #createKeys(
    id: ConversationId,
    { groups, account, shelf: store, known }: CryptoContext,
  ): ConversationKeys {
    return new ConversationKeys({
      id,
      client: this.#getClient(),
      groups,
      account,
      shelf: store,
      onMembers: (keys, sequence, timeMs) =>
        this.#runDetached(() => known.observe(keys, { id, sequence }, timeMs)),
      waitForKeys: (onWait) => this.unlockIfUnused().then(() => this.#waitForKeys(account, onWait)),
      wasEncrypted: () => this.wasSealed(id),
      requireEncryption: async () => {
        const { client, store: own } = this.#context ?? {};
        if (client?.mayWrite())
          await own?.writeOwn(client.outbox.machine.held.requireEncryption(id));
      },
      renew: () =>
        this.#runDetached(() => this.#getKeys(id, this.#opened as CryptoContext).renew()),
    });
  }

  /** Returns undefined if the required crypto APIs are unavailable, for example on a page served without TLS. */
  #open(): Promise<CryptoContext | undefined> {
    this.#opening ??= this.#load().catch((error: unknown) => {
      this.#opening = undefined;
      throw error;
    });
    return this.#opening;
  }

  async #load(): Promise<CryptoContext | undefined> {
    const client = this.#getClient();
    const sealed = this.#encrypted;
    await sealed.load();
    const groups = await Groups.open();
    // Probe for features that older browsers lack.
    const isAble = await groups.createAccount(client.me()).then(
      () => true,
      () => false,
    );
    if (!isAble) return undefined;
    const store = new DeviceStore(client);
    const { packagesMax = PACKAGES_MAX } = this.#options;
    const state = this.#state;
    const account = new AccountKeys({
      client,
      groups,
      shelf: store,
      state,
      packagesMax,
      encrypted: sealed,
      replaceUnusedKeys: this.#options.replaceUnusedKeys,
    });
    const known = new KnownKeys(store);
    await account.load();
    await known.load();
    const seal = new MessageCipher(groups.suite.signature);
    const renewals = new Renewals({
      client,
      shelf: store,
      listKnown: () => sealed.recent,
      renew: (id) => this.#getKeys(id, opened).renew(),
    });
    const places = new ReplayDetector();
    const onSyncError = (): void => this.#scheduleCheck(RETRY_MS);
    const verified = new VerifiedMarks({ client, account, known, onSyncError });
    const shared = { shelf: store, account, seal, renewals, verified };
    const getKeys = (id: ConversationId): ConversationKeys => this.#getKeys(id, opened);
    const forward = new ForwardSecrecy({ ...shared, client, getKeys });
    const opened: CryptoContext = { ...shared, groups, known, places, sealed, forward };
    this.#opened = opened;
    return opened;
  }

  async #requireOpen(): Promise<CryptoContext> {
    const opened = await this.#open();
    if (opened === undefined)
      throw new ClientError('FEATURE_DISABLED', 'this platform cannot encrypt');
    return opened;
  }

  #getClient(): E2eeClient {
    if (this.#client === undefined)
      throw new ClientError('FEATURE_DISABLED', 'pass this to createClient first');
    return this.#client;
  }

  /** Runs work in the background. Failed work is retried on the next connection. */
  #runDetached(what: () => Promise<void>): void {
    what().catch(() => undefined);
  }
}
