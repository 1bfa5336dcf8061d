/** Queries the broker for new activity in conversations, using as many requests as needed. */
import { BoundedMap } from '../../core/collections/bounded-map.ts';
import { NO_ID } from '../../core/commands/command.ts';
import { encodeUuid } from '../../core/ids.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Timers } from '../../core/clock.ts';
import type { Plain } from '../../proto/codec.ts';
import type { Notice, NoticeMember } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Conversation, Message } from '../../proto/gen/parley/v1/types_pb.ts';
import type { ShardChanges } from '../../platform/journal/contract.ts';
import type { Conversations, NoticeQuery } from '../../platform/broker-client/broker-queries.ts';

export interface FetchedNotice {
  /** UUID. */
  readonly conversation: string;
  readonly notice: Plain<Notice>;
  /** The shard's position when this notice was read. */
  readonly epoch: number;
  readonly index: number;
  /** True if the query requested no rows. The head may then include a message that the journal has yet to report. */
  readonly skipsRows?: boolean;
  /** Where the query for new rows started. */
  readonly after?: number;
  /** By user, the older new messages that concern them, oldest first. */
  readonly omitted?: ReadonlyMap<string, readonly FetchedMessage[]>;
}

export interface FetchedMessage {
  readonly found: FetchedNotice;
  readonly message: Plain<Message>;
}

/** The broker scans this many rows for a notice, and leaves no gap among this many of the newest messages. */
export const NOTICE_ROWS = 64;
const NOTICE_MESSAGES = 16;
const QUESTIONS_AT_ONCE = 256;
const REMEMBERED_MAX = 100_000;
/** Time out and retry later, so that a shard without a leader does not block the others. */
const ANSWER_MS_MAX = 2_000;
/** Higher than any real sequence number, so that the query does not return any rows. */
export const NO_ROWS: number = Number.MAX_SAFE_INTEGER;

const memberIndexes = new WeakMap<object, ReadonlyMap<string, Plain<NoticeMember>>>();

export function findMember(
  { notice }: FetchedNotice,
  user: string,
): Plain<NoticeMember> | undefined {
  const index =
    memberIndexes.get(notice) ?? new Map(notice.members.map((one) => [encodeUuid(one.user), one]));
  memberIndexes.set(notice, index);
  return index.get(user);
}

export function findListed(found: FetchedNotice, sequence: number): FetchedMessage | undefined {
  const message = found.notice.messages.find((one) => one.sequence === sequence);
  return message && { found, message };
}

export class NoticeFetcher {
  /** The epoch of the latest response, or 0 before the first. */
  epoch = 0;
  readonly #conversations: Conversations;
  readonly #timers: Timers;
  /** The last row scanned in each conversation. After startup, the journal provides the starting point. */
  readonly #through = new BoundedMap<string, number>(REMEMBERED_MAX);

  constructor(conversations: Conversations, timers: Timers) {
    this.#conversations = conversations;
    this.#timers = timers;
  }

  async fetchChanged(changes: ShardChanges): Promise<readonly FetchedNotice[]> {
    const { shard, since, conversations, firstRows } = changes;
    const questions = conversations.map((conversation, i) => {
      const firstRow = firstRows[i] ?? 0;
      const known = this.#through.get(encodeUuid(conversation));
      const after = known ?? (firstRow === 0 ? NO_ROWS : firstRow - 1);
      return { conversation, after, sinceIndex: since };
    });
    const starts = new Map(questions.map((one) => [encodeUuid(one.conversation), one.after]));
    return (await this.query(shard, questions)).map((one) => {
      const after = starts.get(one.conversation) ?? NO_ROWS;
      return after === NO_ROWS ? { ...one, skipsRows: true } : { ...one, after };
    });
  }

  /**
   * Returns the messages among these rows by sequence number, oldest first, except for deleted and silent ones. Their
   * notices have the threads' markers, but no members.
   */
  async fetchMessages(
    conversation: Uint8Array,
    sequences: Iterable<number>,
  ): Promise<ReadonlyMap<number, FetchedMessage>> {
    const shard = this.#conversations.getShard(conversation);
    const getPage = (sequence: number): number => Math.floor(sequence / NOTICE_MESSAGES);
    const messages = new Map<number, FetchedMessage>();
    for (let left = [...new Set(sequences)]; left.length > 0;) {
      const pages = Map.groupBy(left, getPage);
      const questions = [...pages.values()].map((page) => ({
        conversation,
        after: Math.min(...page) - 1,
        through: Math.max(...page),
        sinceIndex: 0,
      }));
      left = (await this.query(shard, questions, NO_ID)).flatMap((found) => {
        const page: readonly number[] = pages.get(getPage(found.notice.head)) ?? [];
        for (const message of found.notice.messages)
          if (page.includes(message.sequence)) messages.set(message.sequence, { found, message });
        // Large messages can fill a notice early.
        return page.filter((sequence) => sequence <= getLastOmitted(found.notice));
      });
    }
    return new Map([...messages].sort(([a], [b]) => a - b));
  }

  /** Fetches those of the rows that the notice may omit. Its query must have started before them. */
  fetchOmitted(
    { notice }: FetchedNotice,
    sequences: readonly number[],
  ): Promise<ReadonlyMap<number, FetchedMessage>> {
    const listed = new Set(notice.messages.map(({ sequence }) => sequence));
    const omitted = sequences.filter((one) => one <= getLastOmitted(notice) && !listed.has(one));
    return this.fetchMessages(notice.conversation, omitted);
  }

  /** Returns a notice that has no other message. */
  async fetchMessage(
    conversation: Uint8Array,
    sequence: number,
    user?: Uint8Array,
  ): Promise<FetchedNotice | undefined> {
    const question = { conversation, after: sequence - 1, through: sequence, sinceIndex: 0 };
    return (await this.query(this.#conversations.getShard(conversation), [question], user))[0];
  }

  fetchConversation(conversation: Uint8Array, user: Uint8Array): Promise<Plain<Conversation>> {
    return this.#withTimeout(this.#conversations.getConversation(conversation, user));
  }

  /** Unlike a notice, this also finds a row that does not count as a message. */
  fetchRow(conversation: Uint8Array, sequence: number): Promise<Plain<Message> | undefined> {
    return this.#withTimeout(this.#conversations.getRow(conversation, sequence));
  }

  /** Marks these notices as processed, so that their contents are not reported again. */
  markProcessed(found: readonly FetchedNotice[]): void {
    for (const { conversation, notice, skipsRows } of found)
      if (skipsRows !== true) this.#through.set(conversation, notice.head);
  }

  clear(): void {
    this.#through.clear();
  }

  async query(
    shard: number,
    questions: readonly NoticeQuery[],
    user?: Uint8Array,
  ): Promise<readonly FetchedNotice[]> {
    const found: FetchedNotice[] = [];
    for (let at = 0; at < questions.length;) {
      const some = questions.slice(at, at + QUESTIONS_AT_ONCE);
      const { notices, answered, index, epoch } = await this.#withTimeout(
        this.#conversations.queryNotices(shard, some, user),
      );
      this.epoch = epoch;
      for (const notice of notices)
        found.push({ conversation: encodeUuid(notice.conversation), notice, epoch, index });
      at += Math.max(1, answered);
    }
    return found;
  }

  #withTimeout<T>(answer: Promise<T>): Promise<T> {
    return new Promise((done, fail) => {
      const late = this.#timers.after(ANSWER_MS_MAX, () =>
        fail(new ParleyError('SHARD_UNAVAILABLE', 'a shard did not respond')),
      );
      answer.then(done, fail).finally(() => late.cancel());
    });
  }
}

export function listSequences(after: number, through: number): number[] {
  return Array.from({ length: through - after }, (_, i) => after + 1 + i);
}

/** Returns the newest row that may hold a message that is not in the notice. */
export function getLastOmitted({ messages, head }: Plain<Notice>): number {
  const oldest = messages.at(-NOTICE_MESSAGES) ?? messages[0];
  return oldest === undefined ? head - NOTICE_ROWS : oldest.sequence - 1;
}
