/**
 * Follows the journals, and stores the DMs and mentions that are still unread after the delay. Until then, only each
 * conversation's range of new rows waits in memory, and the saved position stays before that range.
 */
import { splitIntoChunks } from '../../../core/collections/chunks.ts';
import type { Clock, Timers } from '../../../core/clock.ts';
import { NO_ID } from '../../../core/commands/command.ts';
import { encodeId, encodeUuid } from '../../../core/ids.ts';
import {
  countsAsMention,
  getMentionText,
} from '../../../core/portable/messages/mention-entities.ts';
import { isDirectMessage } from '../../../core/portable/messages/notification-rules.ts';
import type { Conversations } from '../../../platform/broker-client/broker-queries.ts';
import { describeJobError } from '../../../platform/jobs/job.ts';
import type { Consumer, ShardChanges, ShardFailures } from '../../../platform/journal/contract.ts';
import { DEFAULT_SETTINGS } from '../account-settings.ts';
import { toRawId } from '../candidates.ts';
import {
  listSequences,
  NO_ROWS,
  NoticeFetcher,
  type FetchedMessage,
  type FetchedNotice,
} from '../notice-fetcher.ts';
import { hasMentionEntity } from '../relevance.ts';
import type { EmailSettings, EmailStore } from './contract.ts';
import { isMissed } from './email-rule.ts';

interface ScannerOptions {
  readonly config: EmailSettings;
  readonly store: Pick<EmailStore, 'add'>;
  readonly conversations: Conversations;
  /** Above this number of waiting ranges, the oldest are scanned early. */
  readonly rangesMax: number;
  readonly clock: Clock;
  readonly timers: Timers;
}

interface RowRange {
  readonly after: number;
  readonly through: number;
}

/** One shard's new rows in one step of time, by conversation. */
interface Batch {
  readonly since: number;
  readonly endMs: number;
  readonly ranges: Map<string, RowRange>;
}

const STEPS_PER_DELAY = 15;
const POLL_MS = 1_000;
const CONVERSATIONS_AT_ONCE = 16;
const ROWS_AT_ONCE = 64;
const MEMBERS_AT_ONCE = 250;

export class MissedScanner implements Consumer {
  readonly begins = 'new';
  readonly isIdempotent = true;
  readonly #options: ScannerOptions;
  readonly #withMembers: NoticeFetcher;
  readonly #withoutMembers: NoticeFetcher;
  /** Oldest first. After a split, the parent keeps its batches and the child replays them, which adds nothing twice. */
  readonly #batches = new Map<number, Batch[]>();
  #rangeCount = 0;

  constructor(options: ScannerOptions) {
    const { conversations, timers } = options;
    const queryNotices: Conversations['queryNotices'] = (shard, questions) =>
      conversations.queryNotices(shard, questions, NO_ID);
    this.#options = options;
    this.#withMembers = new NoticeFetcher(conversations, timers);
    this.#withoutMembers = new NoticeFetcher({ ...conversations, queryNotices }, timers);
  }

  getDeferredSince(shard: number): number | undefined {
    return this.#batches.get(shard)?.[0]?.since;
  }

  onAcquire(shards: readonly number[]): void {
    const held = new Set(shards);
    for (const shard of this.#batches.keys()) if (!held.has(shard)) this.#discard(shard);
  }

  async onEpochChange(shard: number): Promise<void> {
    this.#discard(shard);
  }

  async onRoundEnd(): Promise<number> {
    return POLL_MS;
  }

  async process(changes: readonly ShardChanges[]): Promise<ShardFailures> {
    const failed = new Map<number, string>();
    for (const change of changes)
      try {
        // Scanning first keeps the memory bounded while scans fail.
        await this.#scanDue(this.#batches.get(change.shard) ?? []);
        await this.#addRanges(change);
      } catch (thrown) {
        failed.set(change.shard, describeJobError(thrown));
      }
    return failed;
  }

  get #stepMs(): number {
    return this.#options.config.mailNotificationDelayMs / STEPS_PER_DELAY;
  }

  #discard(shard: number): void {
    for (const { ranges } of this.#batches.get(shard)?.splice(0) ?? [])
      this.#rangeCount -= ranges.size;
  }

  async #addRanges({ shard, since, conversations, firstRows }: ShardChanges): Promise<void> {
    const starts = new Map(conversations.map((raw, i) => [encodeUuid(raw), firstRows[i] ?? 0]));
    const questions = conversations.flatMap((conversation, i) =>
      firstRows[i] ? { conversation, after: NO_ROWS, sinceIndex: 0 } : [],
    );
    const heads = await this.#withoutMembers.query(shard, questions);
    if (heads.length === 0) return;
    const endMs = Math.ceil(this.#options.clock.monotonicMs() / this.#stepMs) * this.#stepMs;
    const batches = this.#batches.get(shard) ?? [];
    this.#batches.set(shard, batches);
    let batch = batches.at(-1);
    if (batch?.endMs !== endMs) batches.push((batch = { since, endMs, ranges: new Map() }));
    for (const { conversation, notice } of heads) {
      const known = batch.ranges.get(conversation);
      const after = Math.min(known?.after ?? Infinity, (starts.get(conversation) ?? 1) - 1);
      batch.ranges.set(conversation, { after, through: notice.head });
      if (known === undefined) this.#rangeCount++;
    }
  }

  async #scanDue(batches: Batch[]): Promise<void> {
    const { config, clock, rangesMax } = this.#options;
    for (let [batch] = batches; batch !== undefined; [batch] = batches) {
      const leftMs = batch.endMs + config.mailNotificationDelayMs - clock.monotonicMs();
      if (leftMs > 0 && this.#rangeCount <= rangesMax) return;
      // The extra step lets the user's other conversations join the same email.
      const waitMs = Math.max(0, leftMs) + this.#stepMs;
      for (const some of splitIntoChunks([...batch.ranges], CONVERSATIONS_AT_ONCE)) {
        const results = await Promise.allSettled(
          some.map(([id, range]) => this.#scanRange(id, range, waitMs)),
        );
        for (const result of results) if (result.status === 'rejected') throw result.reason;
        if (batches[0] !== batch) return;
        for (const [id] of some) batch.ranges.delete(id);
        this.#rangeCount -= some.length;
      }
      batches.shift();
    }
  }

  /** Scans forward, because the store ignores a message that precedes one that it has. */
  async #scanRange(conversation: string, range: RowRange, waitMs: number): Promise<void> {
    const raw = toRawId(conversation);
    for (let { after } = range; after < range.through; after += ROWS_AT_ONCE) {
      const through = Math.min(range.through, after + ROWS_AT_ONCE);
      const candidates = await this.#fetchCandidates(raw, { after, through });
      const current = candidates[0] && (await this.#withMembers.fetchMessage(raw, through));
      if (current === undefined) continue;
      for (const members of splitIntoChunks(current.notice.members, MEMBERS_AT_ONCE)) {
        const missed = members.flatMap((member) => {
          const sequences = listMissed(candidates, member);
          if (sequences.length === 0) return [];
          return { user: encodeUuid(member.user), conversation, epoch: current.epoch, sequences };
        });
        if (missed.length > 0) await this.#options.store.add(missed, waitMs);
      }
    }
  }

  /** Returns the range's DMs and messages with mentions, oldest first. */
  async #fetchCandidates(conversation: Uint8Array, range: RowRange): Promise<FetchedMessage[]> {
    const messages = await this.#withoutMembers.fetchMessages(
      conversation,
      listSequences(range.after, range.through),
    );
    return [...messages.values()].filter(
      ({ found, message }) => isDirectMessage(found.notice) || hasMentionEntity(message),
    );
  }
}

/** The default settings notify of the most messages. The sender applies the account's own. */
function listMissed(
  candidates: readonly FetchedMessage[],
  member: FetchedNotice['notice']['members'][number],
): number[] {
  const userId = encodeId('usr', member.user);
  return candidates
    .filter(
      ({ found: { notice }, message }) =>
        message.senderUserId !== userId &&
        (isDirectMessage(notice) || countsAsMention(getMentionText(message.content), userId)) &&
        isMissed(notice, message, member, DEFAULT_SETTINGS),
    )
    .map(({ message }) => message.sequence);
}
