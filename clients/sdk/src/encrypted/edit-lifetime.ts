/**
 * Removes encrypted edits along with the message they apply to. The server cannot tell which message an edit belongs
 * to, so each edit carries the message's expiry time, and devices delete the edits when the message is removed.
 */
import type { Key } from '../message-interface.ts';
import type { Body, ConversationId, Message, Sequence } from '../protocol/contract.ts';
import { isPermanentError, getRetryAfterMs } from '../protocol/errors.ts';
import { newUuid } from '../protocol/uuid.ts';
import type { EncryptionContext } from './encryption-interface.ts';
import type { SealedRecords } from './sealed-records.ts';

const EXPIRY_MS_MIN = 1_000;
const RETRY_MS = 5_000;

/** Adds the remaining lifetime of the edited message to an encrypted edit. */
export async function withTargetExpiry(
  context: EncryptionContext,
  edit: { readonly id: ConversationId; readonly key: Key; readonly target: Sequence },
  body: Body,
): Promise<Body> {
  if (body.sealed === undefined) return body;
  const { client } = context;
  const { timeMs = 0, content, expired } = (await findMessage(context, edit.id, edit.target)) ?? {};
  // An edit that was written offline can outlast its message, and no device would delete it.
  if (expired) return { sealed: { ...body.sealed, expireAfterMs: EXPIRY_MS_MIN } };
  const lifetimeMs = content?.message?.expireAfterMs ?? 0;
  if (lifetimeMs === 0) return body;
  // These timestamps are never ahead of the server's clock, so the edit cannot expire before the original message does.
  const nowMs = Math.max(
    timeMs,
    client.outbox.entries.entry(edit.key)?.queuedServerMs ?? 0,
    client.getLog(edit.id)?.resource.lastMessage?.timeMs ?? 0,
  );
  const expireAfterMs = Math.max(EXPIRY_MS_MIN, Math.ceil(timeMs + lifetimeMs - nowMs));
  return { sealed: { ...body.sealed, expireAfterMs } };
}

export async function findMessage(
  context: EncryptionContext,
  id: ConversationId,
  sequence: Sequence,
): Promise<Message | undefined> {
  const { client, store } = context;
  // A message that was just accepted may not have been written to the cache yet.
  await context.sync().settled();
  const range = { from: [id, sequence], through: [id, sequence] };
  const [cached] = await store.readCache('messages', range);
  if (cached !== undefined) return cached.value as Message;
  const { messages = [] } = await client.history.readPage(id, { before: sequence + 1, limit: 1 });
  return messages.find((message) => message.sequence === sequence);
}

/** Deletes the rows in `SealedRecord.orphanedEdits`, one at a time. Deleting a row twice is harmless. */
export class EditCleanup {
  readonly #context: EncryptionContext;
  readonly #records: SealedRecords;
  /** The conversations that are being cleaned up, each mapped to a function that cancels its retry. */
  readonly #running = new Map<ConversationId, () => void>();

  constructor(context: EncryptionContext, records: SealedRecords) {
    this.#context = context;
    this.#records = records;
  }

  run(id: ConversationId): void {
    if (this.#running.has(id)) return;
    const token = (): void => undefined;
    this.#running.set(id, token);
    const isCurrent = (): boolean => this.#running.get(id) === token;
    this.#deleteAll(id, isCurrent).catch((error: unknown) => {
      if (!isCurrent()) return;
      const delayMs = Math.max(RETRY_MS, getRetryAfterMs(error));
      const cancel = this.#context.client.host.after(delayMs, () => {
        this.#running.delete(id);
        this.run(id);
      });
      this.#running.set(id, cancel);
    });
  }

  stop(): void {
    for (const cancel of this.#running.values()) cancel();
    this.#running.clear();
  }

  async #deleteAll(id: ConversationId, isCurrent: () => boolean): Promise<void> {
    const { client } = this.#context;
    await this.#records.load();
    while (isCurrent()) {
      const record = this.#records.peek(id);
      const [sequence] = record?.orphanedEdits ?? [];
      if (record === undefined || sequence === undefined || !client.isReady()) {
        this.#running.delete(id);
        return;
      }
      const body = { delete: { target: { sequence } } };
      await client
        .call('Messages.Send', { to: id, clientMessageId: newUuid(client.host), body })
        .catch((error: unknown) => {
          if (!isPermanentError(error)) throw error;
        });
      record.orphanedEdits = (record.orphanedEdits ?? []).filter((row) => row !== sequence);
    }
  }
}
