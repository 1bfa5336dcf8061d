/**
 * Decides which of the stored messages that an export lacks were deleted in the source. Exports also omit messages that
 * still exist, and a deletion cannot be undone, so the operator decides if there is any doubt.
 */
import type { PendingMessage, Row } from '../message-rows.ts';
import type { ParsedHistory } from '../read-history.ts';
import { deriveChangeName } from '../../row-names.ts';
import type { MatchedMessage } from './match-messages.ts';
import {
  countEdits,
  isChangedHere,
  type StoredHistory,
  type StoredMessage,
} from './stored-history.ts';

interface MissingMessage {
  readonly stored: StoredMessage;
  readonly where: string;
  /** Describes such messages, if the operator must decide about them. */
  readonly doubt: string | undefined;
}

/** People delete single messages. A longer gap may be a missing file, or a period between two partial exports. */
const RUN_MAX = 20;
/** Days begin at a quarter of an hour in every time zone, and the shortest day has 23 hours. */
const QUARTER_US = 15 * 60_000_000;
const DAY_QUARTERS_MIN = 92;
const DOUBTS = {
  older: 'in an export that is older than an earlier one',
  changed: 'which someone has changed in Parley',
  damaged: 'in an export that is damaged',
  partial: 'in an export that may be incomplete because a user or a script wrote it',
  unmatched:
    'in a conversation whose earlier messages are not in the export either, so that it may be another one',
  before:
    'from before the export’s first message in their conversation, where a date range, Slack’s free plan or retention may have cut it',
  after: 'from after the export’s last message, where a date range may have cut it',
  skipped: 'which the export lists without their content',
  sameTime: 'which cannot be told apart from another message with the same time',
  run: `more than ${RUN_MAX} in a row, so that part of the export may be missing`,
  day: 'from a whole day without entries in their conversation, so that the file of that day may be missing',
} as const;
const DELETED = 'messages that were deleted in the source (deleted here too)';

export class MissingMessages {
  readonly #history: ParsedHistory;
  readonly #key: string;
  readonly #stored: StoredHistory;
  /** The sequences of the missing messages, in runs that no message of the export interrupts. */
  readonly #runs: number[][] = [];
  /** The sequences of the messages that the export marks as deleted. */
  readonly #marked = new Set<number>();
  readonly #ambiguous = new Set<number>();
  /** The quarters of an hour in which the export has an entry. */
  readonly #quarters: Set<number>;
  /**
   * The lowest sequence that the export has: in all, and since the last missing message. A message that a later import
   * added is no evidence about those before it in the log, or a repeat would delete what the operator chose to keep.
   */
  #firstMatch = Infinity;
  #recentMatch = 0;

  constructor(history: ParsedHistory, key: string, stored: StoredHistory) {
    this.#history = history;
    this.#key = key;
    this.#stored = stored;
    this.#quarters = new Set(history.period.getSkipped(key).values().map(toQuarter));
  }

  /** Call this and `observe` in the order of `matchMessages`. */
  readonly add = ({ state, sequence }: StoredMessage, isAmbiguous: boolean): void => {
    if (state !== 'live') return;
    if (this.#recentMatch < sequence) this.#runs.push([]);
    this.#recentMatch = Infinity;
    this.#runs.at(-1)?.push(sequence);
    if (isAmbiguous) this.#ambiguous.add(sequence);
  };

  observe({ message, stored }: MatchedMessage, senderUserId: string): void {
    this.#quarters.add(toQuarter(message.timeUs));
    if (stored === undefined) return;
    this.#firstMatch = Math.min(this.#firstMatch, stored.sequence);
    this.#recentMatch = Math.min(this.#recentMatch, stored.sequence);
    // A first import stores Slack's notice as a message from Slackbot.
    const isMarked =
      message.isDeleted === true ||
      (message.isTombstone === true && stored.senderUserId !== senderUserId);
    if (isMarked && stored.state === 'live') this.#marked.add(stored.sequence);
  }

  *list(): Generator<MissingMessage> {
    const name = this.#history.conversations.get(this.#key)?.name || this.#key;
    for (const run of [[...this.#marked], ...this.#runs])
      for (const sequence of run) {
        const stored = this.#stored.findBySequence(sequence);
        if (stored === undefined) continue;
        const time = new Date(Math.floor(stored.place.timeUs / 1000)).toISOString();
        const cause = this.#findDoubt(stored, run.length);
        const doubt = cause && `messages that the export no longer has, ${DOUBTS[cause]}`;
        yield { stored, where: `${name}: ${time}`, doubt };
      }
  }

  /** Yields the deletions, and reports the messages that stay. */
  *listDeletions(tag: Uint8Array): Generator<PendingMessage> {
    const { report, missingMessages: choice } = this.#history;
    for (const { stored, where, doubt } of this.list())
      if (doubt === undefined || choice === 'delete') {
        const deletion = doubt === undefined ? DELETED : `${doubt} (deleted, as you chose)`;
        yield { rows: this.#buildRows(stored, tag), files: 0, where, deletion };
      } else if (choice === 'keep')
        report.note(`${doubt} (kept, as you chose)`, where, { isExpected: true, isListed: true });
      else
        report.note(`${doubt} (choose with --missing-messages keep or delete)`, where, {
          isListed: true,
          reason: 'missing-messages',
        });
  }

  #findDoubt(message: StoredMessage, runLength: number): keyof typeof DOUBTS | undefined {
    const [history, key, stored] = [this.#history, this.#key, this.#stored];
    const { sequence, place, parts, inThread, replyTo } = message;
    if (history.isOlderThan(stored)) return 'older';
    if (parts.some((part) => isChangedHere(part) || part.changes.some((c) => !c.isImported)))
      return 'changed';
    if (this.#marked.has(sequence)) return undefined;
    if (history.isDamaged) return 'damaged';
    if (history.mayBePartial) return 'partial';
    // Mattermost omits a whole thread once retention has removed its root.
    const firstUs = inThread ? (stored.findBySequence(replyTo)?.place.timeUs ?? 0) : Infinity;
    if (Math.min(firstUs, place.timeUs) < history.period.getStartUs(key)) return 'before';
    // Only Slack's IDs prove that this is the same conversation.
    if (!history.isSlack && this.#firstMatch > sequence) return 'unmatched';
    if (place.timeUs > history.endTimeUs) return 'after';
    if (history.period.getSkipped(key).has(place.timeUs)) return 'skipped';
    if (this.#ambiguous.has(sequence)) return 'sameTime';
    if (runLength > RUN_MAX) return 'run';
    return history.isSlack && this.#isInEmptyDay(place.timeUs) ? 'day' : undefined;
  }

  /** Slack writes one file for each day with entries, in a time zone that the export does not state. */
  #isInEmptyDay(timeUs: number): boolean {
    const quarter = toQuarter(timeUs);
    let empty = 0;
    for (let at = quarter; empty < DAY_QUARTERS_MIN && !this.#quarters.has(at); at--) empty++;
    if (empty === 0) return false;
    for (let at = quarter + 1; empty < DAY_QUARTERS_MIN && !this.#quarters.has(at); at++) empty++;
    return empty === DAY_QUARTERS_MIN;
  }

  /** The first part goes last, so that an interrupted import still finds the message. */
  #buildRows({ parts, senderUserId, place }: StoredMessage, tag: Uint8Array): readonly Row[] {
    const { head } = this.#stored.conversation;
    return parts
      .filter(({ isDeleted }) => !isDeleted)
      .reverse()
      .map((part) => ({
        shape: {
          clientMessageId: deriveChangeName(tag, `${head} ${part.sequence} delete`),
          ...{ senderUserId, timeMs: Math.floor(place.timeUs / 1000), body: { delete: {} } },
          ...{ targetSequence: part.sequence, editsMax: countEdits(part) },
        },
        ...{ chars: 0, what: 'edits', isRemoval: true },
      }));
  }
}

function toQuarter(timeUs: number): number {
  return Math.floor(timeUs / QUARTER_US);
}
