/**
 * The encryption layer's view of the client: the server's methods, conversations with their latest key state, and
 * storage for its own data.
 */
import type { E2eeClient } from '../e2ee/e2ee-interface.ts';
import { fetchRow } from '../e2ee/fetch-row.ts';
import type { HostPort } from '../host.ts';
import type {
  ConversationId,
  ConversationResource,
  Message,
  Sequence,
  UserId,
} from '../protocol/contract.ts';
import { ClientError, getReason } from '../protocol/errors.ts';
import { type OwnTable, type StoredPair, type StorePut, under } from '../storage/store-port.ts';
import { expectResource } from '../sync/expect-resource.ts';
import type { EncryptedList } from '../sync/sync.ts';
import { isEncryptionOptional } from './plaintext-reasons.ts';
import type { EncryptionContext } from './encryption-interface.ts';
import type { SealedRecords } from './sealed-records.ts';
import type { Method } from '../protocol/server-calls.ts';
import type { MethodRequests, MethodResponses } from '../protocol/methods.ts';

type EncryptionClientHooks = Pick<E2eeClient, 'keysCame' | 'encryptionChanged'>;

export class EncryptionClient implements E2eeClient {
  readonly url: string;
  readonly host: HostPort;
  readonly #context: EncryptionContext;
  readonly #records: SealedRecords;
  readonly #hooks: EncryptionClientHooks;
  /** Server responses that the sync engine has not processed yet. */
  readonly #responses = new Map<ConversationId, ConversationResource>();
  readonly #waiting = new Set<(error: ClientError | undefined) => void>();
  #isStopped = false;

  constructor(context: EncryptionContext, records: SealedRecords, hooks: EncryptionClientHooks) {
    this.#context = context;
    this.#records = records;
    this.#hooks = hooks;
    this.url = context.client.url;
    this.host = context.client.host;
  }

  onOnline(): void {
    for (const goOn of [...this.#waiting]) goOn(undefined);
  }

  /** Fails all calls that are waiting for the connection. */
  stop(): void {
    this.#isStopped = true;
    for (const goOn of [...this.#waiting]) goOn(stoppedError());
  }

  me(): UserId {
    return this.#context.client.me();
  }

  deviceId(): string {
    return this.#context.client.account.deviceId;
  }

  isReady(): boolean {
    return this.#context.client.isReady();
  }

  isOffered(): boolean | undefined {
    const features = this.#context.client.account.features.get();
    return features && (features.has('encryption') || features.has('optionalEncryption'));
  }

  isOptional(): boolean {
    return isEncryptionOptional(this.#context.client.account.features.get());
  }

  hasForwardSecrecy(): boolean {
    return this.#context.client.account.features.get()?.has('forwardSecrecy') === true;
  }

  acceptsMentions(): boolean {
    return this.#context.client.account.features.get()?.has('encryptedMentions') === true;
  }

  hasStorageFailed(): boolean {
    return !this.#context.store.isSaved;
  }

  async call<M extends Method>(method: M, request: MethodRequests[M]): Promise<MethodResponses[M]> {
    while (!this.isReady()) await this.#waitForConnection();
    return this.#context.client.call(method, request);
  }

  waitForList(): Promise<void> {
    return this.#context.sync().waitForList();
  }

  getEncryptedList(): EncryptedList | undefined {
    return this.#context.sync().encryptedList;
  }

  conversation(id: ConversationId): ConversationResource | undefined {
    const known = this.#context.client.getLog(id)?.resource;
    const answered = this.#responses.get(id);
    const isNewer = answered !== undefined && (answered.head ?? 0) >= (known?.head ?? 0);
    if (!isNewer) this.#responses.delete(id);
    const resource = isNewer ? answered : known;
    if (resource === undefined || (resource.head ?? 0) + (resource.createTimeMs ?? 0) === 0)
      return undefined;
    const { mlsEpoch = 0, mlsCommit = 0, encryptedFrom = 0, epoch } = this.#records.peek(id) ?? {};
    // If the user has already been shown that encryption is on, treat it as on no matter what the resource says.
    const wasEnabled = encryptedFrom > 0 && epoch === resource.epoch;
    return {
      ...resource,
      // Use the conversation kind that is shown to the user, not the one in the server's latest response.
      ...(known?.kind === undefined ? {} : { kind: known.kind }),
      ...(wasEnabled ? { encryption: 'mls' } : {}),
      mlsEpoch: Math.max(mlsEpoch, resource.mlsEpoch ?? 0),
      mlsCommit: Math.max(mlsCommit, resource.mlsCommit ?? 0),
    };
  }

  async refresh(id: ConversationId): Promise<ConversationResource | undefined> {
    const onResponse = expectResource(() => this.#context.sync());
    try {
      const resource = await this.call('Conversations.Get', {
        conversationId: id,
      });
      this.#responses.set(id, resource);
      onResponse({ ...resource });
      return this.conversation(id);
    } catch (error) {
      if (getReason(error) === 'CONVERSATION_UNKNOWN') return undefined;
      throw error;
    }
  }

  peerOf(id: ConversationId): UserId | undefined {
    return this.#context.client.getLog(id)?.resource.peerUserId;
  }

  async row(id: ConversationId, sequence: Sequence): Promise<Message | undefined> {
    const range = { from: [id, sequence], through: [id, sequence] };
    const [held] = await this.#context.store.readCache('messages', range);
    const message = held?.value as Message | undefined;
    if (message?.content?.sealed?.ciphertext !== undefined) return message;
    return fetchRow(this, id, sequence);
  }

  keysCame(id: ConversationId): void {
    this.#hooks.keysCame(id);
  }

  encryptionChanged(id: ConversationId): void {
    this.#hooks.encryptionChanged(id);
  }

  read(key: readonly (string | number)[]): Promise<readonly StoredPair[]> {
    return this.#context.store.readOwn('meta', under(...key));
  }

  write(puts: readonly StorePut<OwnTable>[]): Promise<void> {
    // The fence does not stop leftover work once this client has taken over again.
    if (this.#isStopped) return Promise.reject(stoppedError());
    return this.#context.store.writeOwn(puts);
  }

  #waitForConnection(): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#isStopped) return reject(stoppedError());
      const goOn = (error: ClientError | undefined): void => {
        this.#waiting.delete(goOn);
        if (error === undefined) resolve();
        else reject(error);
      };
      this.#waiting.add(goOn);
    });
  }
}

function stoppedError(): ClientError {
  return new ClientError('CANCELED', 'the client was stopped');
}
