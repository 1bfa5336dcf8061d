/**
 * Reads the full history of encrypted conversations, newest first. A device needs every row in order to apply changes
 * to messages and to support search. Reads one small page at a time, with pauses, and resumes after a disconnect or a
 * restart.
 */
import type { ConversationLog } from '../log/conversation-log.ts';
import { addSpan, findHoles, type Ranges, type Span } from '../log/ranges.ts';
import type { ConversationId } from '../protocol/contract.ts';
import type { EncryptionContext } from './encryption-interface.ts';
import type { SealedRecords } from './sealed-records.ts';

const PAGE_ROWS = 100;
const PAUSE_MS = 200;
/** Delay the first read, so that it does not compete with conversations that are still catching up. */
const FIRST_PAUSE_MS = 2_000;

interface UnscannedRange {
  readonly id: ConversationId;
  readonly hole: Span;
}

export class BackgroundReader {
  readonly #context: EncryptionContext;
  readonly #records: SealedRecords;
  /** Conversations whose older rows cannot be read right now. */
  readonly #stuck = new Set<ConversationId>();
  #cancel: (() => void) | undefined;
  #isReading = false;
  #isStopped = true;

  constructor(context: EncryptionContext, records: SealedRecords) {
    this.#context = context;
    this.#records = records;
  }

  /** Called on connect. Retries all conversations. */
  onOnline(): void {
    this.#isStopped = false;
    this.#stuck.clear();
    this.wake(FIRST_PAUSE_MS);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
    this.#cancel = undefined;
  }

  onKeys(id: ConversationId): void {
    this.#stuck.delete(id);
    this.wake();
  }

  /** Called when there may be new rows to scan. */
  wake(ms: number = PAUSE_MS): void {
    if (this.#isStopped || this.#isReading || this.#cancel !== undefined) return;
    this.#cancel = this.#context.client.host.after(ms, () => {
      this.#cancel = undefined;
      this.#isReading = true;
      this.#read()
        .catch(() => false)
        .then((isMore) => {
          this.#isReading = false;
          if (isMore) this.wake();
        })
        .catch(() => undefined);
    });
  }

  async #read(): Promise<boolean> {
    const { client } = this.#context;
    await this.#records.load();
    const next = this.#findNext();
    if (next === undefined || !client.isReady()) return false;
    const { id, hole } = next;
    const limit = Math.min(PAGE_ROWS, hole.through - hole.from + 1);
    try {
      const { messages = [] } = await client.history.readPage(id, {
        before: hole.through + 1,
        limit,
      });
      const oldest = messages[0]?.sequence ?? hole.from;
      const record = this.#records.peek(id);
      // Mark the range as seen here too, because the page may already have been evicted from a full cache.
      if (record !== undefined)
        record.seen = addSpan(record.seen, { from: oldest, through: hole.through });
      // If this device cannot decrypt a page's oldest row, it does not have the keys for earlier rows either.
      if (record?.waiting?.from === oldest) this.#stuck.add(id);
    } catch {
      this.#stuck.add(id);
    }
    const after = this.#findHole(client.getLog(id));
    if (after?.through === hole.through && after.from === hole.from) this.#stuck.add(id);
    return true;
  }

  /** Returns the newest unscanned rows of the most recently active conversation. */
  #findNext(): UnscannedRange | undefined {
    let next: (UnscannedRange & { readonly timeMs: number }) | undefined;
    for (const log of this.#context.sync().machine.logs.values()) {
      const { id, resource, owesSync } = log;
      const timeMs = resource.lastMessage?.timeMs ?? 0;
      const isMeant =
        resource.encryption === 'mls' &&
        resource.me?.role !== '' &&
        !owesSync &&
        !this.#stuck.has(id) &&
        timeMs >= (next?.timeMs ?? 0);
      const hole = isMeant ? this.#findHole(log) : undefined;
      if (hole !== undefined) next = { id, hole, timeMs };
    }
    return next;
  }

  /** Whether the conversation has rows that this device is yet to read. */
  isBehind(log: ConversationLog): boolean {
    const isMember = log.resource.me?.role !== '';
    return isMember && (log.cursor < log.head || this.#findHole(log) !== undefined);
  }

  #findHole(log: ConversationLog | undefined): Span | undefined {
    if (log === undefined) return undefined;
    let seen: Ranges = this.#records.peek(log.id)?.seen ?? [];
    for (const span of log.ranges) seen = addSpan(seen, span);
    // Skip the plaintext history, because the server handles changes and search for those messages.
    const from = Math.max(log.first, log.resource.encryptedFrom ?? 0);
    return findHoles(seen, { from, through: log.cursor }).at(-1);
  }
}
