/** Reports the outcome of each message, file, reaction and pin of one conversation. */
import {
  ITEM_KINDS,
  countItems,
  type ItemKind,
  type SkipInfo,
  type SourceMessage,
} from '../contract.ts';
import type { ImportReport, StoredOutcome } from './import-report.ts';
import type { PendingMessage, Row } from './message-rows.ts';

type Items = Readonly<Partial<Record<ItemKind, number>>>;

/** A difference between the export and the server that remains after the import. */
export const DIFFERENCE = { isExpected: true, isListed: true } as const;
export const NOT_UPDATED = 'files of messages that were not updated';
export const OVER_LIMIT: Readonly<Record<string, string>> = {
  pins: 'over the limit of 50 per conversation',
  reactions: 'over the limit of 20 different reactions per message',
};

export class ConversationTally {
  readonly #report: ImportReport;
  readonly #onProgress: (messages: number) => void;
  /** Items that have not been imported or skipped yet. */
  readonly #remaining: Partial<Record<ItemKind, number>>;

  constructor(report: ImportReport, items: Items, onProgress: (messages: number) => void) {
    this.#report = report;
    this.#onProgress = onProgress;
    this.#remaining = { ...items };
  }

  record(outcome: StoredOutcome, items: Items): void {
    this.#report.record(outcome, items);
    for (const kind of ITEM_KINDS) this.#markDone(kind, items[kind] ?? 0);
  }

  note(what: string, where: string, loss: SkipInfo): void {
    this.#report.note(what, where, loss);
    if (loss.kind !== undefined) this.#markDone(loss.kind, loss.count ?? 1);
  }

  /** Skips a message with its files, reactions and pin. */
  skipMessage(what: string, message: SourceMessage, isExpected = true): void {
    this.note(what, message.where, { kind: 'messages', isExpected, isListed: true });
    this.skipItems(message, isExpected);
  }

  /** Skips a message's files, reactions and pin. */
  skipItems(message: SourceMessage, isExpected = true): void {
    const { where } = message;
    const items = countItems(message);
    for (const kind of ['files', 'reactions', 'pins'] as const)
      this.note(`${kind} of skipped messages${isExpected ? ' (see their warnings)' : ''}`, where, {
        ...{ kind, isExpected },
        count: items[kind] ?? 0,
      });
  }

  skipDuplicate(message: SourceMessage, isSame: boolean): void {
    const what = isSame
      ? 'that the export contains twice (imported once)'
      : 'with the id and time of a different message';
    const items = countItems(message);
    for (const kind of ITEM_KINDS) {
      const prefix = kind === 'messages' ? kind : `${kind} of messages`;
      const loss = { kind, count: items[kind] ?? 0, isExpected: isSame };
      this.note(`${prefix} ${what}`, message.where, loss);
    }
  }

  /** Marks all unsent items as skipped. */
  skipRest(where: string, isExpected = false): void {
    for (const kind of ITEM_KINDS) {
      const what = `${kind} in skipped conversations${isExpected ? ' (see their warnings)' : ''}`;
      this.note(what, where, { kind, count: this.#remaining[kind] ?? 0, isExpected });
    }
  }

  /** Counts the rows that the server has stored, or rejected with one of `problems`. */
  settle(message: PendingMessage, problems: ReadonlyMap<Row | undefined, string>): void {
    const { rows, where, update, deletion } = message;
    if (deletion !== undefined) {
      const problem = problems.get(rows.find((row) => problems.has(row)));
      if (problem !== undefined) return this.note(`deletions of messages ${problem}`, where, {});
      this.#report.changes.messages.removed++;
      return this.note(deletion, where, DIFFERENCE);
    }
    const isNew = update === undefined && rows[0]?.what === 'messages';
    if (isNew) this.#settleNew(message, problems);
    else if (update !== undefined) this.#settleUpdate(message, problems);
    for (const row of rows) {
      const { what, isRemoval = false } = row;
      if (what === 'messages' || (what === 'edits' && !isNew)) continue;
      const own = problems.get(row);
      const cause = isNew && problems.has(rows[0]) ? 'of skipped messages' : own;
      if (what === 'edits' || isRemoval) {
        if (own !== undefined)
          this.note(`${isRemoval ? 'removals of ' : ''}${what} ${cause}`, where, {});
        else if (what !== 'edits') this.#report.changes[what].removed++;
      } else if (own === undefined) this.record('added', { [what]: 1 });
      else this.note(`${what} ${cause}`, where, { kind: what });
    }
  }

  #settleNew(
    { rows, files, where, notes = [] }: PendingMessage,
    problems: ReadonlyMap<Row | undefined, string>,
  ): void {
    const problem = problems.get(rows.find((row) => row.what === 'messages' && problems.has(row)));
    if (problem === undefined) {
      for (const what of notes) this.note(what, where, DIFFERENCE);
      return this.record('added', { messages: 1, files });
    }
    this.note(`messages ${problem}`, where, { kind: 'messages' });
    this.note('files of skipped messages', where, { kind: 'files', count: files });
  }

  #settleUpdate(
    { rows, files, removedFiles = 0, where, notes = [] }: PendingMessage,
    problems: ReadonlyMap<Row | undefined, string>,
  ): void {
    const content = rows.filter(({ what }) => what === 'messages' || what === 'edits');
    const problem = problems.get(content.find((row) => problems.has(row)));
    if (problem === undefined) {
      for (const what of notes) this.note(what, where, DIFFERENCE);
      this.record('updated', { messages: 1 });
      this.#report.changes.files.removed += removedFiles;
      return this.record('added', { files });
    }
    this.record('unchanged', { messages: 1 });
    this.note(`edits ${problem}`, where, {});
    this.note(NOT_UPDATED, where, { kind: 'files', count: files });
  }

  #markDone(kind: ItemKind, count: number): void {
    if (count === 0) return;
    this.#remaining[kind] = (this.#remaining[kind] ?? 0) - count;
    if (kind === 'messages') this.#onProgress(count);
  }
}
