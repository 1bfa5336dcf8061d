/** End-to-end encryption for a client: `createClient({ e2ee: endToEnd() })`. Only applications that use it load this module. */
import { toBase64 } from '../media/bytes.ts';
import type { Sealing } from '../protocol/content-port.ts';
import type { Body, ConversationId, DeviceId, UserId } from '../protocol/contract.ts';
import { ClientError, isRefusedForGood, reasonOf } from '../protocol/errors.ts';
import { directConversationId } from '../protocol/ids.ts';
import { sealedConversations } from '../sealed/sealed-conversations.ts';
import { Cell, type Store } from '../store.ts';
import { AccountKeys, locked } from './account-keys.ts';
import { newLink } from './codes.ts';
import { ConversationKeys } from './conversation-keys.ts';
import { DeviceShelf } from './device-shelf.ts';
import type {
  E2eeClient,
  EncryptionState,
  EndToEnd,
  Readers,
  SafetyNumber,
  SealedRow,
  SealingPort,
} from './e2ee-interface.ts';
import { EncryptedSet } from './encrypted-set.ts';
import { OUTSIDE, outsideOf } from './envelope.ts';
import { Groups } from './group.ts';
import { listKeyHolders, removeOtherKeyHolders, rotateKeys } from './key-holders.ts';
import { KnownKeys } from './known-keys.ts';
import { MessageSeal } from './message-seal.ts';
import { areKeysAbandoned, enableEncryption, listWaitingDevices } from './on-request.ts';
import { openRow } from './open-row.ts';
import { PACKAGES_MAX } from './own-packages.ts';
import { Places } from './places.ts';
import { encryptedOf, Renewals } from './renewals.ts';
import { markVerified, safetyNumberOf, type SafetySources } from './safety-numbers.ts';
import type { Bytes } from './suite.ts';
import { unlessStopped } from './unless-stopped.ts';
import type { Call } from './vault.ts';

/** The components that require the platform's cryptography and the device's storage. */
interface Opened {
  readonly groups: Groups;
  readonly shelf: DeviceShelf;
  readonly account: AccountKeys;
  readonly known: KnownKeys;
  readonly seal: MessageSeal;
  readonly places: Places;
  readonly renewals: Renewals;
  /** Conversations that have ever been encrypted, regardless of what the server reports. */
  readonly sealed: EncryptedSet;
}

export interface EndToEndOptions {
  /** The number of key packages to keep on the server so that others can add this account. Defaults to 100. */
  readonly packagesMax?: number;
}

/** The maximum number of conversations whose keys are cached. */
const HELD_MAX = 200;
const CHECK_MS = 3_600_000;
const RETRY_MS = 15_000;
/** The maximum random delay, per member, before restarting a group whose commits can no longer be processed. */
const HEAL_MS = 100;
/** The polling interval of a device that is waiting for approval. */
const LOOK_MS = 2_000;

export function endToEnd(options: EndToEndOptions = {}): EndToEnd {
  return new Encryption(options);
}

class Encryption implements EndToEnd, SealingPort {
  readonly conversations: EndToEnd['conversations'] = sealedConversations;
  readonly newLinkCode = newLink;
  readonly #options: EndToEndOptions;
  readonly #state = new Cell<EncryptionState>({ phase: 'starting', hasRecovery: false });
  readonly #held = new Map<ConversationId, ConversationKeys>();
  /** Conversations with rows that could not be decrypted because keys or a connection were missing. */
  readonly #waiting = new Set<ConversationId>();
  readonly #healing = new Set<ConversationId>();
  readonly #sealed = new EncryptedSet({
    client: () => this.#own(),
    decrypt: async (entry) => this.#opened?.account.decrypt(entry),
    shareFailed: () => this.#checkIn(RETRY_MS),
  });
  #client: E2eeClient | undefined;
  #opening: Promise<Opened | undefined> | undefined;
  #opened: Opened | undefined;
  /** True if this device has been approved since it last tried to decrypt its rows. */
  #isLetIn = false;
  #checkAtMs = Infinity;
  #cancelCheck: () => void = () => undefined;
  #stopped = new AbortController();

  constructor(options: EndToEndOptions) {
    this.#options = options;
  }

  get state(): Store<EncryptionState> {
    return this.#state;
  }

  connect(client: E2eeClient): SealingPort {
    this.#client = client;
    return this;
  }

  seal(id: ConversationId, body: Body, sealing: Sealing): Body | Promise<Body> {
    // Deletes are not encrypted, because the server must know which message to erase.
    if (body.delete !== undefined) return body;
    const known = this.#own().conversation(id);
    if (known?.encryption === 'mls') this.#sealed.add(id);
    const isPlain = known !== undefined && this.#isSurelyPlain(id);
    if (isPlain && sealing.refusal === undefined) return body;
    return this.#seal(id, body, sealing);
  }

  async open(
    id: ConversationId,
    rows: readonly SealedRow[],
  ): Promise<readonly (Body | undefined)[]> {
    const opened = await this.#open();
    if (rows.length > 0) this.#sealed.add(id);
    if (opened === undefined) return rows.map(() => undefined);
    const keys = this.#keysOf(id, opened);
    const commits = rows.map(({ sequence, sealed }) =>
      sealed.kind === 'commit' ? sequence : (sealed.mlsEpoch ?? 0),
    );
    keys.chain.show(rows.filter(({ sealed }) => sealed.kind === 'commit'));
    const secrets = new Map<number, Bytes | undefined>();
    // Process the oldest commit first, because newer commits are derived from it.
    for (const commit of [...new Set(commits)].sort((a, b) => a - b))
      secrets.set(commit, await this.#secret(id, keys, commit));
    if (opened.account.account === undefined) this.#waiting.add(id);
    else this.#heal(id, keys);
    const sources = { ...opened, id, client: this.#own(), chain: keys.chain };
    return Promise.all(rows.map((row, i) => openRow(row, secrets.get(commits[i] ?? 0), sources)));
  }

  wasSealed(id: ConversationId): boolean {
    return this.#sealed.has(id);
  }

  markEncrypted(id: ConversationId): void {
    // Loading first avoids a vault request for a conversation that is already recorded.
    if (this.#opened !== undefined) this.#sealed.add(id);
    else this.#do(() => this.#open().then(() => this.#sealed.add(id)));
  }

  async isEncrypted(id: ConversationId): Promise<boolean> {
    await this.#open();
    return !this.#isSurelyPlain(id) && this.#sealed.check(id);
  }

  async readers(id: ConversationId): Promise<Readers | undefined> {
    const opened = await this.#open();
    return opened && this.#keysOf(id, opened).chain.readers();
  }

  online(): void {
    this.#stopped = this.#stopped.signal.aborted ? new AbortController() : this.#stopped;
    this.#do(() => this.#check());
  }

  /** Does not wait for in-flight work, which is safe to interrupt at any step, just as in a crash. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    this.#cancelCheck();
  }

  async enable(id: ConversationId): Promise<void> {
    const opened = await this.#needed();
    const keys = this.#keysOf(id, opened);
    await enableEncryption({ client: this.#own(), account: opened.account, keys });
    opened.sealed.add(id);
  }

  async waitingDevices(code?: string): Promise<readonly string[]> {
    return listWaitingDevices(this.#own(), (await this.#needed()).groups.suite, code);
  }

  async safetyNumber(user: UserId, id?: ConversationId): Promise<SafetyNumber | undefined> {
    return safetyNumberOf(user, await this.#safetySources(user, id));
  }

  async setVerified(user: UserId, isVerified: boolean, id?: ConversationId): Promise<void> {
    await markVerified(user, isVerified, await this.#safetySources(user, id));
  }

  async newRecoveryCode(): Promise<string> {
    return (await this.#needed()).account.newRecoveryCode();
  }

  async recover(code: string): Promise<void> {
    await (await this.#needed()).account.recover(code);
    this.#unlock();
  }

  async link(scanned?: string): ReturnType<EndToEnd['link']> {
    const { account } = await this.#needed();
    const code = await account.show(scanned);
    const linked = this.#letIn(account);
    // Avoid an unhandled rejection if the caller does not await the promise.
    linked.catch(() => undefined);
    return { code, linked };
  }

  async approve(code: string): Promise<void> {
    await (await this.#needed()).account.approve(code);
  }

  async beginAnew(): Promise<void> {
    const opened = await this.#needed();
    await opened.renewals.oweAll();
    await opened.account.beginAnew();
    await opened.renewals.run();
    this.#unlock();
  }

  async changeKeys(removed: readonly DeviceId[] = []): Promise<void> {
    const opened = await this.#needed();
    await opened.account.revoke(removed);
    await rotateKeys(opened, 'always');
  }

  async keyHolders(): Promise<readonly DeviceId[]> {
    return listKeyHolders(this.#own(), (await this.#needed()).account);
  }

  async removeOtherDevices(): Promise<void> {
    const opened = await this.#needed();
    await removeOtherKeyHolders(this.#own(), opened.account);
    await rotateKeys(opened, 'alone');
  }

  #isSurelyPlain(id: ConversationId): boolean {
    if (this.#opened === undefined || this.#sealed.has(id)) return false;
    const hasNoVault = this.#own().isOffered() === false && this.#opened.account.keyNumber === 0;
    return hasNoVault || this.#sealed.isCheckedPlain(id);
  }

  async #seal(id: ConversationId, body: Body, sealing: Sealing): Promise<Body> {
    const client = this.#own();
    const opened = await this.#open();
    // A device that cannot create a group needs to check whether one already exists.
    if (opened?.account.account === undefined && client.conversation(id) === undefined)
      await client.refresh(id);
    if (client.conversation(id)?.encryption === 'mls') this.#sealed.add(id);
    const isSealed = await this.isEncrypted(id);
    if (opened === undefined) {
      if (isSealed) throw new ClientError('FEATURE_DISABLED', 'this platform cannot encrypt');
      return body;
    }
    if (isSealed) await this.#hasKeys(opened.account);
    const keys = this.#keysOf(id, opened);
    const isOutdated = isSealed && client.conversation(id)?.encryption !== 'mls';
    const sealer = await keys.sealer(isOutdated || sealing.refusal !== undefined);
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
    const ciphertext = toBase64(await opened.seal.seal(body, envelope, { secret, privateKey }));
    return { sealed: { ...OUTSIDE, mlsEpoch: commit, ciphertext, ...outsideOf(body) } };
  }

  /** Returns undefined if the secret cannot be obtained or the server is currently unreachable. */
  async #secret(
    id: ConversationId,
    keys: ConversationKeys,
    commit: number,
  ): Promise<Bytes | undefined> {
    try {
      return await keys.chain.secret(commit);
    } catch {
      this.#waiting.add(id);
      this.#checkIn(RETRY_MS);
      return undefined;
    }
  }

  /** Restarts the group if this account cannot decrypt the messages that other members send. */
  #heal(id: ConversationId, keys: ConversationKeys): void {
    if (this.#healing.has(id)) return;
    this.#healing.add(id);
    this.#do(async () => {
      try {
        if (!(await keys.isLost())) return;
        // Wait for a random time, because only one member needs to restart the group and each attempt consumes a key
        // package from every member.
        const { memberCount = 0 } = this.#own().conversation(id) ?? {};
        if (memberCount > 2) await this.#pause(this.#own().host.random() * memberCount * HEAL_MS);
        if (await keys.isLost()) await keys.sealer(true);
      } finally {
        this.#healing.delete(id);
      }
    });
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
      await opened.account.check();
      if (await areKeysAbandoned(this.#own(), this.#state.get(), this.#sealed))
        await opened.account.beginAnew();
      if (opened.account.isRotationDue) {
        await opened.renewals.oweAll();
        await opened.account.changeKeys('if-due');
      }
      this.#isLetIn ||= wasLocked && opened.account.account !== undefined;
      if (this.#isLetIn) for (const id of await encryptedOf(this.#call)) this.#waiting.add(id);
      this.#isLetIn = false;
      if (opened.account.account !== undefined) await opened.renewals.run();
      if (this.#own().isOffered() === true) await this.#sealed.share();
    } catch (error) {
      // A user without usable keys is unlikely to have them soon, and each attempt may consume other users' key
      // packages.
      const isLong = isRefusedForGood(error) || reasonOf(error) === 'KEYS_EXHAUSTED';
      if (!isLong) nextMs = RETRY_MS;
    }
    this.#cancelCheck();
    this.#checkIn(nextMs);
    this.#tellWaiting();
  }

  /** Schedules a check, unless one is already due earlier. */
  #checkIn(ms: number): void {
    const { host } = this.#own();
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
    this.#isLetIn = true;
    this.online();
  }

  #tellWaiting(): void {
    const ids = [...this.#waiting];
    this.#waiting.clear();
    for (const id of ids) {
      this.#held.get(id)?.chain.reopen();
      this.#own().keysCame(id);
    }
  }

  /** Polls until another device has approved this one. */
  async #letIn(account: AccountKeys): Promise<void> {
    for (let isIn = false; !isIn; ) {
      await this.#pause(LOOK_MS);
      try {
        await account.check();
        isIn = account.account !== undefined;
      } catch (error) {
        if (isRefusedForGood(error)) throw error;
      }
    }
    this.#unlock();
  }

  async #safetySources(user: UserId, id: ConversationId | undefined): Promise<SafetySources> {
    const opened = await this.#needed();
    const { chain } = this.#keysOf(id ?? directConversationId(this.#own().me(), user), opened);
    return { ...opened, chain };
  }

  /** An unapproved device holds back its messages until it is approved. */
  async #hasKeys(account: AccountKeys): Promise<void> {
    while (account.account === undefined) {
      if (this.#state.get().phase === 'off') throw locked();
      let end: () => void = () => undefined;
      await unlessStopped(this.#stopped.signal, (resolve) => {
        end = this.#state.subscribe(resolve);
      }).finally(() => end());
    }
  }

  #pause(ms: number): Promise<void> {
    return unlessStopped(
      this.#stopped.signal,
      (resolve) => void this.#own().host.after(ms, resolve),
    );
  }

  #keysOf(id: ConversationId, opened: Opened): ConversationKeys {
    const held = this.#held.get(id);
    const keys = held ?? this.#newKeys(id, opened);
    this.#held.delete(id);
    this.#held.set(id, keys);
    for (const [oldId, old] of this.#held) {
      if (this.#held.size <= HELD_MAX) break;
      if (old.chain.isFree && old !== keys) this.#held.delete(oldId);
    }
    return keys;
  }

  #newKeys(id: ConversationId, { groups, account, shelf, known }: Opened): ConversationKeys {
    return new ConversationKeys({
      id,
      client: this.#own(),
      groups,
      account,
      shelf,
      seen: (keys, sequence, timeMs) => this.#do(() => known.see(keys, { id, sequence }, timeMs)),
      renew: () => this.#do(() => this.#keysOf(id, this.#opened as Opened).renew()),
    });
  }

  /** Returns undefined if the platform lacks the required cryptography, as on pages served without TLS. */
  #open(): Promise<Opened | undefined> {
    this.#opening ??= this.#load().catch((error: unknown) => {
      this.#opening = undefined;
      throw error;
    });
    return this.#opening;
  }

  async #load(): Promise<Opened | undefined> {
    const client = this.#own();
    const sealed = this.#sealed;
    await sealed.load();
    const groups = await Groups.open();
    // Probe for features that older browsers lack.
    const isAble = await groups.newAccount(client.me()).then(
      () => true,
      () => false,
    );
    if (!isAble) return undefined;
    const shelf = new DeviceShelf(client);
    const { packagesMax = PACKAGES_MAX } = this.#options;
    const state = this.#state;
    const account = new AccountKeys({
      client,
      groups,
      shelf,
      state,
      packagesMax,
      encrypted: sealed,
    });
    const known = new KnownKeys(shelf);
    await account.load();
    await known.load();
    const seal = new MessageSeal(groups.suite.signature);
    const renewals = new Renewals({
      call: this.#call,
      shelf,
      known: () => sealed.recent,
      renew: (id) => this.#keysOf(id, opened).renew(),
    });
    const places = new Places();
    const opened = { groups, shelf, account, known, seal, places, sealed, renewals };
    this.#opened = opened;
    return opened;
  }

  async #needed(): Promise<Opened> {
    const opened = await this.#open();
    if (opened === undefined)
      throw new ClientError('FEATURE_DISABLED', 'this platform cannot encrypt');
    return opened;
  }

  readonly #call: Call = (method, request) => this.#own().call(method, request);

  #own(): E2eeClient {
    if (this.#client === undefined)
      throw new ClientError('FEATURE_DISABLED', 'pass this to createClient first');
    return this.#client;
  }

  /** Runs work in the background. Failed work is retried on the next connection. */
  #do(what: () => Promise<void>): void {
    what().catch(() => undefined);
  }
}
