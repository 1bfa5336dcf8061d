/** Queries the broker for new activity in conversations, using as many requests as needed. */
import { BoundedMap } from '../../core/bounded-map.ts';
import { encodeUuid } from '../../core/ids.ts';
import { ParleyError, toParleyError } from '../../core/errors.ts';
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
  /** Where the query started, if this worker has not scanned the conversation before. */
  readonly replaysAfter?: number;
  /** By user, an older message that still notifies. */
  readonly omitted?: ReadonlyMap<string, FetchedMessage>;
}

export interface FetchedMessage {
  readonly found: FetchedNotice;
  readonly message: Plain<Message>;
}

/** The broker scans this many rows for a notice, and leaves no gap among this many of the newest messages. */
const NOTICE_ROWS = 64;
const NOTICE_MESSAGES = 16;
/** Bounds a replay after an outage or import. Waits are among its oldest rows, because they last at most a minute. */
const REPLAYED_ROWS_MAX = 16_384;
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
      if (after === NO_ROWS) return { ...one, skipsRows: true };
      return this.#through.get(one.conversation) === undefined
        ? { ...one, replaysAfter: after }
        : one;
    });
  }

  /** Yields the messages above `after` that the notice may omit, newest page first. */
  async *fetchOlder({ notice }: FetchedNotice, after: number): AsyncGenerator<FetchedNotice> {
    const { conversation } = notice;
    const shard = this.#conversations.getShard(conversation);
    let through = Math.min(getLastOmitted(notice), after + REPLAYED_ROWS_MAX);
    while (through > after) {
      const range = { after: Math.max(after, through - NOTICE_ROWS), through };
      const [page] = await this.query(shard, [{ conversation, ...range, sinceIndex: 0 }]).catch(
        (thrown: unknown) => {
          // A 0.2.0 broker rejects `through`.
          if (toParleyError(thrown).reason === 'UNKNOWN_FIELD') return [];
          throw thrown;
        },
      );
      if (page === undefined) return;
      if (page.notice.messages.length > 0) yield page;
      through = getLastOmitted(page.notice);
    }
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
    for (let at = 0; at < questions.length; ) {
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

/** Returns the newest row that may hold a message that is not in the notice. */
function getLastOmitted({ messages, head }: Plain<Notice>): number {
  const oldest = messages.at(-NOTICE_MESSAGES) ?? messages[0];
  return oldest === undefined ? head - NOTICE_ROWS : oldest.sequence - 1;
}
