/** Sends the messages of one conversation in batches, and accounts for every message, file, reaction and pin. */
import { compareBytes } from '../../core/bytes.ts';
import { ITEM_KINDS, itemsOf, type ItemKind, type Loss } from './contract.ts';
import { uploadFile, type Upload, type UploadOptions } from './file-upload.ts';
import type { ReadHistory } from './read-history.ts';
import { conversationTag, rowName } from './row-names.ts';
import { rowsOf, type Row } from './rows-of-message.ts';
import type { PlacedMessage } from './spool.ts';

export interface JoiningMember {
  readonly userId: string;
  readonly role: string;
  /** The member can read messages after this time. */
  readonly joinTimeMs: number;
  /** The retention period that the owner sets when joining. */
  readonly keepMs?: number;
}

interface ConversationImportOptions extends UploadOptions {
  readonly history: ReadHistory;
  readonly key: string;
  readonly userIdOf: (person: string) => Promise<string | undefined>;
  readonly progress: (messages: number) => void;
}

interface Destination {
  readonly conversationId: string;
  readonly directUserIds: readonly string[];
}

interface PendingMessage {
  readonly rows: readonly Row[];
  /** The number of uploaded files. */
  readonly files: number;
  readonly where: string;
}

const ROWS_MAX = 500;
const CHARS_MAX = 1_000_000;
/** LIMIT: with a full batch and three bytes per character, a request stays below the server's 16 MiB. */
const MESSAGE_CHARS_MAX = 4_000_000;
const QUOTAS: Readonly<Record<string, string>> = {
  pins: 'over the limit of 50 per conversation',
  reactions: 'over the limit of 20 different reactions per message',
};

export class ConversationImport {
  readonly #options: ConversationImportOptions;
  /** Items that have not been imported or skipped yet. */
  readonly #open: Partial<Record<ItemKind, number>>;
  #batch: PendingMessage[] = [];
  #batchRows = 0;
  #batchChars = 0;

  constructor(options: ConversationImportOptions) {
    this.#options = options;
    this.#open = { ...options.history.spool.itemsOf(options.key) };
  }

  /** Returns the time of the last message. `joining` is sorted by time. */
  async run(
    to: Destination,
    resumeAt: Uint8Array,
    joining: readonly JoiningMember[],
  ): Promise<number> {
    const { history, source, key } = this.#options;
    const tag = conversationTag(source, key);
    const waiting = [...joining];
    let lastMs = 0;
    for (const message of history.spool.messages(key)) {
      lastMs = Math.floor(message.timeUs / 1000);
      const name = rowName(tag, message.place);
      if (message.duplicate !== undefined) this.#skipDuplicate(message);
      else if (resumeAt.length > 0 && compareBytes(name.subarray(8), resumeAt.subarray(8)) < 0) {
        const what =
          'messages that an earlier run processed (counted as imported, not checked again)';
        history.report.note(what, message.where, { isExpected: true });
        this.#imported(itemsOf(message));
      } else {
        await this.#join(to, waiting, lastMs);
        await this.#add(to, await this.#prepare(message, tag));
      }
    }
    await this.#join(to, waiting, Infinity);
    await this.#send(to);
    return lastMs;
  }

  /** Accounts for everything that was not sent, after the server rejected the conversation. */
  skipRest(where: string): void {
    for (const kind of ITEM_KINDS)
      this.#skip(`${kind} in skipped conversations`, where, { kind, count: this.#open[kind] ?? 0 });
  }

  #skipDuplicate(message: PlacedMessage): void {
    const isExpected = message.duplicate === 'same';
    const what = isExpected
      ? 'that the export contains twice (imported once)'
      : 'with the id and time of a different message';
    const items = itemsOf(message);
    for (const kind of ITEM_KINDS) {
      const prefix = kind === 'messages' ? kind : `${kind} of messages`;
      this.#skip(`${prefix} ${what}`, message.where, { kind, count: items[kind] ?? 0, isExpected });
    }
  }

  /** Adds the members who joined before `timeMs`, once all earlier messages are stored. */
  async #join(to: Destination, waiting: JoiningMember[], timeMs: number): Promise<void> {
    while ((waiting[0]?.joinTimeMs ?? Infinity) < timeMs) {
      await this.#send(to);
      const due = waiting.slice(0, ROWS_MAX).filter(({ joinTimeMs }) => joinTimeMs < timeMs);
      const { port, source, key } = this.#options;
      await port.importRows({ ...to, source, key, joined: waiting.splice(0, due.length) });
    }
  }

  async #prepare(message: PlacedMessage, tag: Uint8Array): Promise<PendingMessage> {
    const { userIdOf } = this.#options;
    const { where } = message;
    const sender = (await userIdOf(message.sender)) ?? '';
    const uploads: Upload[] = [];
    for (const file of message.files) {
      const upload = await uploadFile(this.#options, sender, file);
      uploads.push(upload);
      if ('problem' in upload)
        this.#skip(`files ${upload.problem}`, `${where}: ${file.path}`, { kind: 'files' });
    }
    const users = new Map<string, string>();
    const named = message.text.entities.flatMap(({ person }) => person ?? []);
    for (const key of [...named, ...message.reactions.flatMap(({ people }) => people)]) {
      const userId = users.has(key) ? undefined : await userIdOf(key);
      if (userId !== undefined) users.set(key, userId);
    }
    const leftOut = (what: string, loss: Loss): void => this.#skip(what, where, loss);
    const rows = rowsOf(message, { tag, sender, uploads, users, leftOut });
    return { rows, where, files: uploads.filter((upload) => 'mediaId' in upload).length };
  }

  async #add(to: Destination, message: PendingMessage): Promise<void> {
    const { rows } = message;
    const chars = rows.reduce((sum, row) => sum + row.chars, 0);
    // All rows of a message are sent in one request, and a rejected request would abort the import of the whole
    // conversation.
    if (rows.length > ROWS_MAX || chars > MESSAGE_CHARS_MAX)
      return this.#settle(message, new Map(rows.map((row) => [row, 'that are too large'])));
    if (this.#batchRows + rows.length > ROWS_MAX || this.#batchChars > CHARS_MAX)
      await this.#send(to);
    this.#batch.push(message);
    this.#batchRows += rows.length;
    this.#batchChars += chars;
  }

  async #send(to: Destination): Promise<void> {
    const batch = this.#batch;
    if (batch.length === 0) return;
    [this.#batch, this.#batchRows, this.#batchChars] = [[], 0, 0];
    // Send messages first, because a change has to wait for the message that it applies to.
    const all = batch.flatMap(({ rows }) => rows);
    const isMessage = ({ what }: Row): boolean => what === 'messages';
    const rows = [...all.filter(isMessage), ...all.filter((row) => !isMessage(row))];
    const shapes = rows.map(({ shape }) => shape);
    const { refused } = await this.#options.port.importRows({ ...to, rows: shapes });
    const problems = new Map<Row | undefined, string>();
    for (const { row, reason, message } of refused) {
      const quota = reason === 'QUOTA_EXCEEDED' ? QUOTAS[rows[row]?.what ?? ''] : undefined;
      problems.set(rows[row], quota ?? `that were rejected: ${message} (${reason})`);
    }
    for (const message of batch) this.#settle(message, problems);
  }

  #settle(
    { rows, files, where }: PendingMessage,
    problems: ReadonlyMap<Row | undefined, string>,
  ): void {
    const problem = problems.get(
      rows.find((row) => row.what === 'messages' && problems.has(row)) ?? rows[0],
    );
    if (problem === undefined) this.#imported({ messages: 1, files });
    else {
      this.#skip(`messages ${problem}`, where, { kind: 'messages' });
      this.#skip('files of skipped messages', where, { kind: 'files', count: files });
    }
    for (const row of rows) {
      const { what } = row;
      if (what === 'messages') continue;
      const own = problems.get(row);
      const cause = problems.has(rows[0]) ? 'of skipped messages' : own;
      if (own !== undefined)
        this.#skip(`${what} ${cause}`, where, what === 'edits' ? {} : { kind: what });
      else if (what !== 'edits') this.#imported({ [what]: 1 });
    }
  }

  #imported(items: Readonly<Partial<Record<ItemKind, number>>>): void {
    this.#options.history.report.add('imported', items);
    for (const kind of ITEM_KINDS) this.#close(kind, items[kind] ?? 0);
  }

  #skip(what: string, where: string, loss: Loss): void {
    this.#options.history.report.note(what, where, loss);
    if (loss.kind !== undefined) this.#close(loss.kind, loss.count ?? 1);
  }

  #close(kind: ItemKind, count: number): void {
    if (count === 0) return;
    this.#open[kind] = (this.#open[kind] ?? 0) - count;
    if (kind === 'messages') this.#options.progress(count);
  }
}
