/**
 * Restores what a conversation lacks on this device, without the user opening it: the keys for later messages, the
 * sender's knowledge of lost messages, and the group's name.
 */
import type { EncryptionPort } from '../e2ee/e2ee-interface.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import type { ConversationId, Sequence } from '../protocol/contract.ts';
import {
  getOrigin,
  type GroupInfo,
  INFO_FIELDS,
  mergeGroupInfo,
} from '../protocol/group-info-versions.ts';
import type { EncryptionContext } from './encryption-interface.ts';
import { canSendUpdate, sendUpdateOnce } from './group-info.ts';
import type { ReadGate } from './read-gate.ts';
import { getLocalFields, type SealedRecord, type SealedRecords } from './sealed-records.ts';

interface ChatUpkeepDependencies {
  readonly records: SealedRecords;
  readonly readGate: ReadGate;
  readonly getPort: () => EncryptionPort | undefined;
  /** Called when the vault has supplied the group's name or description. */
  readonly onInfo: (id: ConversationId) => void;
}

/** Lets one check cover a burst of rows. */
const DELAY_MS = 1_000;
/** The name usually arrives with the history, or from the member who added this user. */
const REQUEST_DELAY_MS = 15_000;
const REQUEST_PAUSE_MS = 86_400_000;

export class ChatUpkeep {
  readonly #context: EncryptionContext;
  readonly #deps: ChatUpkeepDependencies;
  readonly #timers = new Map<string, () => void>();

  constructor(context: EncryptionContext, deps: ChatUpkeepDependencies) {
    this.#context = context;
    this.#deps = deps;
  }

  /** Called after new rows, on connect, and when keys arrive. The next call retries any step that fails. */
  check(id: ConversationId): void {
    this.#schedule(id, DELAY_MS, async (log, record, port) => {
      const { mlsCommit = 0, kind } = log.resource;
      // No visible row may reveal that the latest commit is unreachable, and the next message would then be lost.
      if (mlsCommit > 0 && mlsCommit < log.first) port.repair?.(id);
      if (record.waiting) this.#deps.readGate.reportLost(id, record.waiting.through);
      if (kind === 'group' && !log.resource.groupDm) await this.#syncInfo(log, record, port);
    });
  }

  stop(): void {
    for (const cancel of this.#timers.values()) cancel();
    this.#timers.clear();
  }

  #schedule(
    id: ConversationId,
    ms: number,
    step: (log: ConversationLog, record: SealedRecord, port: EncryptionPort) => Promise<void>,
  ): void {
    const { client } = this.#context;
    const { records, getPort } = this.#deps;
    const key = `${id} ${ms}`;
    if (this.#timers.has(key) || getPort() === undefined) return;
    const run = async (): Promise<void> => {
      this.#timers.delete(key);
      await records.load();
      const [log, record, port] = [client.getLog(id), records.peek(id), getPort()];
      if (log && record && port && client.isReady() && client.mayWrite() && !port.isLocked?.())
        await step(log, record, port);
    };
    this.#timers.set(
      key,
      client.host.after(ms, () => void run().catch(() => undefined)),
    );
  }

  /** The name's row can be cleared or deleted, so the account keeps a copy in its vault. */
  async #syncInfo(log: ConversationLog, record: SealedRecord, port: EncryptionPort): Promise<void> {
    const { id, resource } = log;
    const erased = { row: log.head + 1, text: '' };
    const known: GroupInfo = {};
    mergeGroupInfo(known, resource.deleted ? { name: erased, description: erased } : record);
    const through = Math.max(0, ...Object.values(known).map(getOrigin));
    if (known.name !== undefined && through === record.infoSavedThrough) return;
    const saved = (await port.syncGroupInfo?.(id, known)) ?? {};
    const current = this.#context.client.getLog(id);
    // The conversation may have been restored or deleted in the meantime.
    if (current !== log || this.#deps.records.peek(id) !== record) return;
    const restored = resource.deleted
      ? []
      : mergeGroupInfo(record, omitFutureRows(saved, log.head));
    if (restored.length > 0) {
      log.resource = { ...log.resource, ...getLocalFields(record) };
      // This no-op event stores the resource, and makes the views rebuild `info`.
      this.#context.sync().push({ is: 'read', conversationId: id, sequence: 0 });
      this.#deps.onInfo(id);
    }
    const isSaved = saved.name !== undefined && through !== record.infoSavedThrough;
    if (isSaved) record.infoSavedThrough = through;
    if (isSaved || restored.length > 0) await this.#store(id);
    if (this.#shouldRequest(log, record))
      this.#schedule(id, REQUEST_DELAY_MS, (...args) => this.#requestInfo(args[0], args[1]));
  }

  #shouldRequest({ resource, first }: ConversationLog, record: SealedRecord): boolean {
    const { name, mlsEpoch, mlsCommit } = resource;
    // A group whose rows are all readable simply has no name.
    const hasMissedRows = first > 1 || record.waiting !== undefined;
    // After a membership change, the request would need a commit. The members resend the name anyway if someone joined.
    const isCommitted = Math.max(record.mlsCommit, mlsCommit ?? 0) >= (mlsEpoch ?? 0);
    const pausedMs = this.#context.client.host.nowMs() - (record.infoRequestedAtMs ?? 0);
    return (
      !name &&
      hasMissedRows &&
      isCommitted &&
      canSendUpdate(resource) &&
      Math.abs(pausedMs) >= REQUEST_PAUSE_MS
    );
  }

  async #requestInfo(log: ConversationLog, record: SealedRecord): Promise<void> {
    if (!this.#shouldRequest(log, record)) return;
    const { client } = this.#context;
    record.infoRequestedAtMs = client.host.nowMs();
    sendUpdateOnce(client, log.id, { fields: [], needsInfo: true });
    await this.#store(log.id);
  }

  #store(id: ConversationId): Promise<void> {
    return this.#context.store.writeCache([this.#deps.records.toPut(id)]);
  }
}

/** A stolen device could otherwise save a value that outranks every later rename. */
function omitFutureRows(saved: GroupInfo, head: Sequence): GroupInfo {
  const past: GroupInfo = {};
  for (const field of INFO_FIELDS) {
    const value = saved[field];
    if (value !== undefined && value.row <= head && getOrigin(value) <= head) past[field] = value;
  }
  return past;
}
