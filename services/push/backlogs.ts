/**
 * Spreads the scan of a conversation's long backlog over several rounds, so that other conversations do not wait for it.
 * Only sequence numbers are kept between rounds. The last round fetches those messages again, with the current markers.
 */
import { splitIntoChunks } from '../../core/collections/chunks.ts';
import { encodeUuid } from '../../core/ids.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { Conversations } from '../../platform/broker-client/broker-queries.ts';
import { describeJobError } from '../../platform/jobs/job.ts';
import type { ShardChanges } from '../../platform/journal/contract.ts';
import { toRawId } from './candidates.ts';
import {
  getLastOmitted,
  listSequences,
  NOTICE_ROWS,
  type FetchedNotice,
} from './notice-fetcher.ts';
import { addOmittedMessages, type SearchDependencies } from './omitted-messages.ts';

interface BacklogDependencies extends SearchDependencies {
  readonly conversations: Conversations;
  readonly log: Logger;
}

interface ChangedNotice extends FetchedNotice {
  /** The journal position from which a replay finds the change. */
  readonly since: number;
}

interface Backlog {
  readonly raw: Uint8Array;
  readonly since: number;
  readonly after: number;
  /** The scanned rows that concern a member, oldest first. */
  readonly matches: number[];
  scannedThrough: number;
  head: number;
  hasFailed: boolean;
}

const SCANS_AT_ONCE = 16;
const ROWS_PER_ROUND = 2_048;

export class Backlogs {
  readonly #deps: BacklogDependencies;
  readonly #backlogs = new Map<string, Backlog>();

  constructor(deps: BacklogDependencies) {
    this.#deps = deps;
  }

  /** Returns the notices of the shard's changed conversations whose rows have all been checked. */
  async fetchComplete(changes: ShardChanges): Promise<readonly ChangedNotice[]> {
    const complete: ChangedNotice[] = [];
    const partial: ChangedNotice[] = [];
    for (const found of await this.#fetchNotices(changes))
      (getLastOmitted(found.notice) > (found.after ?? Infinity) ? partial : complete).push(found);
    for (const some of splitIntoChunks(partial, SCANS_AT_ONCE))
      for (const found of await Promise.all(some.map((one) => this.#continueScan(one))))
        if (found !== undefined) complete.push(found);
    return complete;
  }

  markProcessed(found: readonly FetchedNotice[]): void {
    this.#deps.notices.markProcessed(found);
    for (const { conversation } of found) this.#backlogs.delete(conversation);
  }

  getOldestSince(shard: number): number | undefined {
    return this.#list(shard).sort((a, b) => a.since - b.since)[0]?.since;
  }

  /** Discards the backlogs of the other shards. */
  retain(isKept: (shard: number) => boolean): void {
    for (const [id, { raw }] of this.#backlogs)
      if (!isKept(this.#deps.conversations.getShard(raw))) this.#backlogs.delete(id);
  }

  #list(shard: number): Backlog[] {
    return [...this.#backlogs.values()].filter(
      ({ raw }) => this.#deps.conversations.getShard(raw) === shard,
    );
  }

  async #fetchNotices(changes: ShardChanges): Promise<readonly ChangedNotice[]> {
    // After a rewind, the journal reports these conversations again, possibly from an earlier row.
    for (const { raw, since } of this.#list(changes.shard))
      if (since > changes.since) this.#backlogs.delete(encodeUuid(raw));
    const known = this.#list(changes.shard);
    const added = changes.conversations
      .map((raw, i) => ({ raw, since: changes.since, after: (changes.firstRows[i] ?? 0) - 1 }))
      .filter(({ raw }) => known.length === 0 || !this.#backlogs.has(encodeUuid(raw)));
    const requests = [...Map.groupBy([...known, ...added], ({ since }) => since)].map(
      async ([since, own]) => {
        const conversations = own.map(({ raw }) => raw);
        const firstRows = own.map(({ after }) => after + 1);
        const notices = await this.#deps.notices.fetchChanged({
          ...changes,
          since,
          conversations,
          firstRows,
        });
        return notices.map((one) => ({ ...one, since }));
      },
    );
    const found = (await Promise.all(requests)).flat();
    const existing = new Set(found.map(({ conversation }) => conversation));
    for (const id of known.map(({ raw }) => encodeUuid(raw)))
      if (!existing.has(id)) this.#backlogs.delete(id);
    return found;
  }

  async #continueScan(found: ChangedNotice): Promise<ChangedNotice | undefined> {
    const { conversation, notice, since, after = 0 } = found;
    const backlog: Backlog = this.#backlogs.get(conversation) ?? {
      raw: toRawId(conversation),
      since,
      after,
      matches: [],
      scannedThrough: after,
      head: notice.head,
      hasFailed: false,
    };
    this.#backlogs.set(conversation, backlog);
    const { matches, scannedThrough } = backlog;
    // The step includes the growth since the last round, so that the scan of a busy conversation ends.
    const through = scannedThrough + ROWS_PER_ROUND + Math.max(0, notice.head - backlog.head);
    backlog.head = notice.head;
    try {
      // A scan skips the messages that this notice lists, so only the last step may reach them.
      if (through >= notice.head - NOTICE_ROWS) {
        const rows = [...matches, ...listSequences(scannedThrough, getLastOmitted(notice))];
        return { ...(await addOmittedMessages(this.#deps, found, rows)), since };
      }
      const { omitted } = await addOmittedMessages(
        this.#deps,
        found,
        listSequences(scannedThrough, through),
      );
      const sequences = [...(omitted?.values() ?? [])]
        .flat()
        .map(({ message }) => message.sequence);
      for (const sequence of [...new Set(sequences)].sort((a, b) => a - b)) matches.push(sequence);
      backlog.scannedThrough = through;
    } catch (thrown) {
      if (!backlog.hasFailed)
        this.#deps.log.warn(
          'checking a backlog for push notifications failed and will be retried',
          { conversation, cause: describeJobError(thrown) },
        );
      backlog.hasFailed = true;
    }
    return undefined;
  }
}
