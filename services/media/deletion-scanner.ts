/**
 * Finds deleted messages in the journals, and schedules the check of their files. Retention and expiry run in the broker,
 * which cannot notify this service. A scan is safe to repeat, so nodes share the positions without leases.
 */
import { ignoreReason } from '../../core/errors.ts';
import { decodeUuid, encodeUuid, ID_BYTES, SEQUENCE_MAX, splitRawIds } from '../../core/ids.ts';
import { DAY } from '../../core/units.ts';
import type { BrokerClient } from '../../platform/broker-client/broker-client.ts';
import type { Database, Statement } from '../../platform/database/database.ts';
import { readNumber, readText } from '../../platform/database/rows.ts';
import { runEach } from '../../platform/jobs/run-each.ts';
import type { Job } from '../../platform/jobs/job.ts';
import type { Journal } from '../../platform/journal/contract.ts';

interface DeletionScannerOptions {
  readonly database: Database;
  readonly broker: BrokerClient;
  /** Must report the first changed rows. */
  readonly journal: Journal;
}

type Turn = Pick<Job, 'isStopped' | 'recordProgress'>;
type Position = readonly [epoch: number, index: number];

/** Querying for the changes after this index returns the shard's current position. */
const NOW = Number.MAX_SAFE_INTEGER;
const FIRST_ID = encodeUuid(new Uint8Array(ID_BYTES));

const LIST_POSITIONS: Statement = {
  name: 'media_positions_list',
  text: 'select shard, epoch, position from media_positions',
  isRead: true,
};
const SAVE_POSITION: Statement = {
  name: 'media_positions_save',
  text: `insert into media_positions (shard, epoch, position) values ($1, $2, $3)
    on conflict (shard) do update set epoch = excluded.epoch, position = excluded.position`,
};
const NEXT_WITH_FILES: Statement = {
  name: 'media_next_conversation',
  text: 'select conversation_id as id from media_uses where conversation_id > $1 order by 1 limit 1',
  isRead: true,
};
const FILTER_WITH_FILES: Statement = {
  name: 'media_filter_conversations',
  text: 'select id from unnest($1::uuid[]) id where exists (select from media_uses where conversation_id = id)',
  isRead: true,
};
const SCHEDULE: Statement = {
  name: 'media_schedule_deleted',
  text: `update media_uses set check_at = now() + $4 * interval '1 ms'
    where conversation_id = $1 and sequence > 0 and (sequence < $2 or sequence = any($3::bigint[]))
      and check_at > now() + $4 * interval '1 ms'`,
};

export class DeletionScanner {
  readonly #options: DeletionScannerOptions;

  constructor(options: DeletionScannerOptions) {
    this.#options = options;
  }

  async scan(turn: Turn): Promise<void> {
    const { database, broker, journal } = this.#options;
    if ((await this.#findNext(FIRST_ID)) === undefined) return;
    const saved = new Map<number, Position>();
    for (const row of await database.query(LIST_POSITIONS, []))
      saved.set(readNumber(row, 'shard'), [readNumber(row, 'epoch'), readNumber(row, 'position')]);
    const restarts = new Map<number, Position>();
    const scanShard = async (shard: number): Promise<void> => {
      const position = saved.get(shard);
      if (turn.isStopped || (position && (await this.#follow(shard, position, turn)))) return;
      const { epoch, through } = await journal.readChanges(shard, NOW);
      restarts.set(shard, [epoch, through]);
    };
    const shards = Array.from({ length: broker.shardCount }, (_, shard) => shard);
    try {
      await runEach(shards, (shard) => scanShard(shard).catch(ignoreReason('SHARD_UNAVAILABLE')));
    } finally {
      await this.#restart(restarts, turn);
    }
  }

  /** Returns false if the journal no longer continues from the position. */
  async #follow(shard: number, [epoch, start]: Position, turn: Turn): Promise<boolean> {
    const { database, journal } = this.#options;
    for (let after = start, hasMore = true; hasMore;) {
      const page = await journal.readChanges(shard, after);
      if (page.trimmed || page.epoch !== epoch) return false;
      if (page.through === after) break;
      const firstRows = new Map(
        splitRawIds(page.conversations).map((raw, i) => [encodeUuid(raw), page.firstRows[i] ?? 1]),
      );
      for (const row of await database.query(FILTER_WITH_FILES, [[...firstRows.keys()]])) {
        const id = readText(row, 'id');
        const firstRow = firstRows.get(id) ?? 0;
        if (firstRow > 0) await this.#scanConversation(id, firstRow - 1, turn);
      }
      if (turn.isStopped) break;
      turn.recordProgress();
      await database.query(SAVE_POSITION, [shard, epoch, page.through]);
      ({ through: after, hasMore } = page);
    }
    return true;
  }

  /** Scans every conversation with files in these shards: after an upgrade, a restore, a split or a long outage. */
  async #restart(positions: ReadonlyMap<number, Position>, turn: Turn): Promise<void> {
    const { database, broker } = this.#options;
    if (positions.size === 0) return;
    for (let id = await this.#findNext(FIRST_ID); id !== undefined; id = await this.#findNext(id)) {
      if (positions.has(broker.getShard(toRaw(id)))) await this.#scanConversation(id, 0, turn);
      if (turn.isStopped) return;
    }
    for (const [shard, position] of positions)
      await database.query(SAVE_POSITION, [shard, ...position]);
  }

  async #scanConversation(id: string, after: number, turn: Turn): Promise<void> {
    const { database, broker } = this.#options;
    for (let changesThrough = after, hasMore = true; hasMore && !turn.isStopped;) {
      const page = await broker.journal
        .readState(toRaw(id), { through: SEQUENCE_MAX - 1, changesThrough })
        // An unreadable conversation must not block its shard. Each file's own check retries and reports the error.
        .catch(async () => {
          await database.query(SCHEDULE, [id, SEQUENCE_MAX, [], 0]);
        });
      turn.recordProgress();
      if (page === undefined) return;
      const deleted = page.messages.filter((each) => each.deleted).map((each) => each.sequence);
      // Held files are checked daily, so that they go soon after the hold ends.
      if (page.first > 1 || deleted.length > 0)
        await database.query(SCHEDULE, [id, page.first, deleted, page.held ? DAY : 0]);
      ({ changesThrough, hasMore } = page);
    }
  }

  async #findNext(after: string): Promise<string | undefined> {
    const [row] = await this.#options.database.query(NEXT_WITH_FILES, [after]);
    return row && readText(row, 'id');
  }
}

function toRaw(id: string): Uint8Array {
  return decodeUuid(id) ?? new Uint8Array(ID_BYTES);
}
