/** The client's logic for end-to-end encrypted conversations. `endToEnd()` passes it to the client. See sealed-interface.ts. */
import type { E2eePort, SealingPort } from '../e2ee/e2ee-interface.ts';
import { isCountable } from '../log/message-merge.ts';
import type { Conversation, MemberList } from '../conversation-interface.ts';
import type { Key } from '../message-interface.ts';
import type { NewGroup } from '../encrypted-interface.ts';
import type { Sealing } from '../protocol/content-port.ts';
import type { Body, ConversationId, Sequence, UserId } from '../protocol/contract.ts';
import { ClientError, isForLater, reasonOf, retryAfterMsOf } from '../protocol/errors.ts';
import type { Reason } from '../protocol/reasons.ts';
import type { CacheTable, StorePut } from '../storage/store-port.ts';
import { Cell } from '../store.ts';
import type { SyncEvent } from '../sync/sync-machine.ts';
import { BackgroundReader } from './background-reader.ts';
import { type MessageChanges, reactorsIn, withLaterReactors } from './changes.ts';
import { EditCleanup, withTargetExpiry } from './edit-lifetime.ts';
import { updateGroup, type UpdateRequest, withFirstKeys, withoutKeys } from './group-about.ts';
import { LocalSearch, type SearchRequest } from './local-search.ts';
import { Opener } from './opener.ts';
import { Newcomers } from './newcomers.ts';
import { ownHistory } from './own-history.ts';
import { isEncryptionOptional, PlainBecause } from './plain-because.ts';
import {
  isPlaintextHistory,
  listPlaintextReactors,
  plaintextThroughOf,
} from './plaintext-history.ts';
import { mergeReaders } from './readers.ts';
import { SealedClient } from './sealed-client.ts';
import type { SealedContext, SealedConversations } from './sealed-interface.ts';
import { SealedRecords } from './sealed-records.ts';
import { type ShownContent, shownContent } from './shown-content.ts';
import { StoredChanges } from './stored-changes.ts';

/** The errors that the server returns for content encrypted with outdated keys. */
const VOID: ReadonlySet<Reason> = new Set<Reason>([
  'STALE_MLS_EPOCH',
  'MLS_EPOCH_CONFLICT',
  'ENCRYPTION_MISMATCH',
]);
/** Keys rarely change. More rejections than this indicate a different problem, which is reported to the sender. */
const REFUSALS_MAX = 5;
/** The maximum number of tracked sends that were rejected once and may still be pending. */
const REFUSED_MAX = 1_000;
/** The maximum number of attempts while connected. */
const TRIES_MAX = 5;
const RETRY_MS = 1_000;
const RETRY_MS_MAX = 30_000;

interface ReactorsRequest {
  readonly conversationId: ConversationId;
  readonly sequence: number;
  readonly emoji: string;
}

interface ReportRequest {
  readonly conversationId: ConversationId;
  readonly sequences: readonly Sequence[];
}

interface Refused {
  readonly reason: Reason;
  readonly count: number;
}

export function sealedConversations(port: E2eePort, context: SealedContext): SealedConversations {
  return new LiveSealed(port, context);
}

class LiveSealed implements SealedConversations {
  readonly inUse: Cell<boolean> = new Cell(false);
  readonly #e2ee: E2eePort;
  readonly #context: SealedContext;
  readonly #records: SealedRecords;
  readonly #opener: Opener;
  readonly #reader: BackgroundReader;
  readonly #search: LocalSearch;
  readonly #plain: PlainBecause;
  readonly #newcomers: Newcomers;
  readonly #editCleanup: EditCleanup;
  readonly #refused = new Map<Key, Refused>();
  readonly #pauses = new Set<() => void>();
  readonly #watchers = new Set<{ readonly id: ConversationId; readonly fn: () => void }>();
  #client: SealedClient | undefined;
  #port: SealingPort | undefined;

  constructor(e2ee: E2eePort, context: SealedContext) {
    this.#e2ee = e2ee;
    this.#context = context;
    this.#records = new SealedRecords(context.store);
    this.#reader = new BackgroundReader(context, this.#records);
    this.#search = new LocalSearch(context);
    this.#plain = new PlainBecause(context);
    this.#newcomers = new Newcomers(context, this.#records);
    this.#editCleanup = new EditCleanup(context, this.#records);
    this.#opener = new Opener(context, this.#records, {
      port: () => this.#port,
      keysCame: (id) => this.#keysCame(id),
      taken: (id) => {
        this.inUse.set(true);
        this.#search.changed(id);
        this.#reader.wake();
        this.#newcomers.look(id);
        this.#editCleanup.run(id);
      },
    });
  }

  start(): void {
    this.#records.reset();
    this.#client = new SealedClient(this.#context, this.#records, {
      keysCame: (id) => this.#keysCame(id),
      encryptionChanged: (id) => this.#encryptionChanged(id),
    });
    this.#port = this.#e2ee.connect(this.#client);
  }

  online(): void {
    this.#client?.online();
    this.#port?.online();
    this.#plain.online();
    this.#reader.online();
    for (const log of this.#context.sync().machine.logs.values())
      if (log.resource.encryption === 'mls') {
        this.inUse.set(true);
        this.#reopen(log.id);
        this.#newcomers.look(log.id);
        this.#editCleanup.run(log.id);
      }
  }

  async stop(): Promise<void> {
    const port = this.#port;
    this.#port = undefined;
    for (const cancel of this.#pauses) cancel();
    this.#pauses.clear();
    this.#reader.stop();
    this.#plain.stop();
    this.#newcomers.stop();
    this.#editCleanup.stop();
    this.#search.stop();
    this.#opener.stop();
    this.#client?.stop();
    await port?.stop();
  }

  open(batch: SyncEvent[], puts: StorePut<CacheTable>[]): Promise<void> | undefined {
    return this.#opener.open(batch, puts);
  }

  info(id: ConversationId): ReturnType<SealedConversations['info']> {
    if (!this.#isSealed(id)) return this.#plain.of(id);
    const plaintextThrough = plaintextThroughOf(this.#context.client.log(id));
    return { encrypted: true, ...(plaintextThrough > 0 ? { plaintextThrough } : {}) };
  }

  seal(id: ConversationId, body: Body, { key }: Sealing): Body | Promise<Body> {
    // Deletes are not encrypted, because the server must know what to erase.
    if (body.delete !== undefined) return body;
    const refusal = this.#refused.get(key)?.reason;
    const sealing = refusal === undefined ? { key } : { key, refusal };
    if (this.#isSealed(id)) this.#port?.markEncrypted(id);
    // The encryption layer decides whether to encrypt, because a server could falsely claim that the conversation is
    // unencrypted.
    const seal = (): Body | Promise<Body> | undefined => {
      const result = this.#port?.seal(id, body, sealing);
      const target = body.edit?.target.sequence;
      if (target === undefined || result === undefined || result === body) return result;
      const edit = { id, key, target };
      return Promise.resolve(result).then((done) => withTargetExpiry(this.#context, edit, done));
    };
    const sealed = seal();
    return sealed === undefined || sealed instanceof Promise
      ? this.#patiently(body, sealed, seal)
      : withBeside(sealed, body);
  }

  isVoid(key: Key, reason: Reason): boolean {
    if (!VOID.has(reason)) return false;
    const count = (this.#refused.get(key)?.count ?? 0) + 1;
    this.#refused.delete(key);
    if (count > REFUSALS_MAX) return false;
    this.#refused.set(key, { reason, count });
    if (this.#refused.size > REFUSED_MAX)
      this.#refused.delete(this.#refused.keys().next().value ?? '');
    return true;
  }

  async isEncrypted(id: ConversationId): Promise<boolean> {
    // If the client has stopped, the state is unknown, so default to true to be safe.
    return this.#isSealed(id) || ((await this.#port?.isEncrypted(id)) ?? true);
  }

  async mustEncryptFiles(id: ConversationId): Promise<boolean> {
    // The first message in a direct conversation may still end up encrypted.
    const { client } = this.#context;
    const isUndecided =
      client.log(id)?.isOnServer !== true && !isEncryptionOptional(client.account.features.get());
    return isUndecided || this.isEncrypted(id);
  }

  async withReaders(id: ConversationId, listed: MemberList): Promise<MemberList> {
    const readers = this.#isSealed(id) ? await this.#port?.readers(id) : undefined;
    if (readers === undefined) return listed;
    return mergeReaders(listed, readers, this.#records.peek(id)?.memberships);
  }

  watchReaders(id: ConversationId, fn: () => void): () => void {
    const watcher = { id, fn };
    this.#watchers.add(watcher);
    return () => this.#watchers.delete(watcher);
  }

  answer<T>(method: string, request: unknown): Promise<T> | undefined {
    const { client } = this.#context;
    const { conversationId = '' } = request as { readonly conversationId?: ConversationId };
    const isHere = this.#isSealed(conversationId);
    const ask = (asked: unknown): Promise<T> => client.connection.ask<T>(method, asked);
    // These requests contain user content, so check the vault before sending them.
    const unlessEncrypted = async (
      encrypted: () => Promise<T>,
      plain = (): Promise<T> => ask(request),
    ): Promise<T> => {
      if (isHere) return encrypted();
      if (conversationId === '') return plain();
      // Wait for the connection first. The check would wait indefinitely, but these calls must fail if the client stays
      // offline.
      await client.connection.untilReady();
      return (await this.isEncrypted(conversationId)) ? encrypted() : plain();
    };
    switch (method) {
      case 'Messages.Search': {
        const search = (isLocal: boolean) => (): Promise<T> =>
          this.#search.search(request as SearchRequest, isLocal) as Promise<T>;
        return unlessEncrypted(search(true), search(false));
      }
      case 'Conversations.AcceptInvite':
        return withFirstKeys(client, () => ask(request));
      case 'Conversations.Update':
        return unlessEncrypted(() => updateGroup<T>(client, request as UpdateRequest));
      case 'Messages.ListReactions':
        return isHere ? (this.#reactors(request as ReactorsRequest) as Promise<T>) : undefined;
      case 'Reports.Create':
        return isHere ? this.#withShown(request as ReportRequest).then(ask) : undefined;
      case 'Bots.Press':
      case 'Bots.Run':
        return unlessEncrypted(() => Promise.reject(wouldBeRead()));
      default:
        return undefined;
    }
  }

  prepareSearch(): void {
    // Anything that fails to load now is loaded by the search itself.
    this.#search.prepare().catch(() => undefined);
  }

  withoutKeys(users: readonly UserId[]): Promise<readonly UserId[]> {
    return withoutKeys(this.#context.client.connection, users);
  }

  createGroup(group: NewGroup): Conversation {
    const made = this.#context.client.createGroup({ ...group, encryption: 'mls' });
    this.#port?.markEncrypted(made.id);
    // If the name cannot be sent, messages cannot be sent either, so the error surfaces there.
    made.update({ name: group.name }).catch(() => undefined);
    return made;
  }

  history(): AsyncIterable<string> {
    return ownHistory(this.#context);
  }

  #encryptionChanged(id: ConversationId): void {
    for (const watcher of this.#watchers) if (watcher.id === id) watcher.fn();
    const log = this.#context.client.log(id);
    if (log === undefined || log.resource.encryption === 'mls' || !this.#isSealed(id)) return;
    // This no-op event makes the views rebuild `info`.
    this.#context.sync().push({ is: 'read', conversationId: id, sequence: 0 });
  }

  /**
   * Also checks local history. Otherwise, a server that later reported the conversation as unencrypted would receive
   * files and names in plaintext.
   */
  #isSealed(id: ConversationId): boolean {
    const { encryption } = this.#context.client.log(id)?.resource ?? {};
    return encryption === 'mls' || this.#port?.wasSealed(id) === true;
  }

  /** Retries through disconnects instead of failing. After a stop, no caller is waiting and the promise never settles. */
  async #patiently(
    body: Body,
    begun: Promise<Body> | undefined,
    again: () => Body | Promise<Body> | undefined,
  ): Promise<Body> {
    let sealing: Body | Promise<Body> | undefined = begun;
    for (let tries = 0; ; tries++) {
      try {
        const sealed = await sealing;
        if (sealed !== undefined) return withBeside(sealed, body);
      } catch (error) {
        const mayPass = isForLater(reasonOf(error)) && (tries < TRIES_MAX || !this.#isOnline);
        if (this.#port !== undefined && !mayPass) throw error;
        await this.#pause(Math.max(retryAfterMsOf(error), RETRY_MS * 2 ** tries));
      }
      if (this.#port === undefined) await this.#pause(0);
      sealing = again();
    }
  }

  get #isOnline(): boolean {
    return this.#context.client.isReady();
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.#port === undefined) return;
      const cancel = this.#context.client.host.after(Math.min(ms, RETRY_MS_MAX), () => {
        this.#pauses.delete(cancel);
        resolve();
      });
      this.#pauses.add(cancel);
    });
  }

  #keysCame(id: ConversationId): void {
    this.#reopen(id);
    this.#reader.keysCame(id);
  }

  #reopen(id: ConversationId): void {
    // On failure, decryption is retried on the next connection.
    this.#opener.reopen(id).catch(() => undefined);
  }

  async #reactors(request: ReactorsRequest): Promise<object> {
    const { conversationId: id, sequence, emoji } = request;
    const changes = await this.#changesOf(id, sequence);
    if (!isPlaintextHistory(this.#records.peek(id), sequence))
      return { reactors: reactorsIn(changes, emoji) };
    const listed = await listPlaintextReactors(this.#context.client.connection, request);
    return { reactors: withLaterReactors(listed, changes, emoji) };
  }

  async #changesOf(id: ConversationId, sequence: Sequence): Promise<MessageChanges> {
    const changes = new StoredChanges(this.#context.store, id);
    await changes.load([{ from: sequence, through: sequence }]);
    return changes.of(sequence);
  }

  /** The server cannot read the reported messages, so this device discloses their content. */
  async #withShown(request: ReportRequest): Promise<object> {
    const client = this.#client;
    const { conversationId: id, sequences } = request;
    if (client === undefined) return request;
    const shown: ShownContent[] = [];
    for (const sequence of sequences) {
      const { senderUserId = '' } = (await client.row(id, sequence)) ?? {};
      const row = (await this.#changesOf(id, sequence)).get(senderUserId)?.edit?.row ?? sequence;
      const content = await shownContent(client, id, { sequence, row });
      if (content !== undefined) shown.push(content);
    }
    return { ...request, shown };
  }
}

/** Button presses and hidden commands would be visible to the server on their way to a bot, so they are never sent. */
function wouldBeRead(): ClientError {
  return new ClientError('ENCRYPTION_MISMATCH', 'this cannot be encrypted: send a message instead');
}

/** Adds the plaintext fields that the server needs alongside the ciphertext. */
function withBeside({ sealed, ...plain }: Body, body: Body): Body {
  const { attachments = [], card } = body.message ?? body.edit?.message ?? {};
  // An edit keeps the expiry that it inherited from its message.
  const expireAfterMs = body.message?.expireAfterMs;
  const files = [...attachments, ...(card?.picture === undefined ? [] : [card.picture])];
  if (sealed === undefined) return plain;
  const beside = {
    countable: isCountable(body),
    ...(files.length === 0 ? {} : { mediaIds: files.map(({ mediaId }) => mediaId) }),
    ...(expireAfterMs === undefined ? {} : { expireAfterMs }),
  };
  return { sealed: { ...sealed, ...beside } };
}
