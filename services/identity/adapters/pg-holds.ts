/** Stores legal holds in PostgreSQL. The reason and the creator are encrypted. */
import { createHash } from 'node:crypto';
import { readU53, sameBytes, viewOf, writeU53 } from '../../../core/bytes.ts';
import { decodeId, decodeUuid, encodeId, encodeUuid, ID_BYTES } from '../../../core/ids.ts';
import { invariant } from '../../../core/invariant.ts';
import type { HeldIds, HoldingLog, HoldRow, HoldStore } from '../hold-store.ts';
import type { Sealer } from '../../database/sealer.ts';
import type { Database, Row, Statement } from '../../database/database.ts';
import { inTransaction } from '../../database/migrate.ts';
import { bytesIn, textIn, timeIn, uuidOf } from '../../database/rows.ts';

const ADD: Statement = {
  name: 'holds_add',
  text: `insert into holds (held_id, kind, sealed, added_at) values ($1, $2, $3, $4)
    on conflict (held_id) do nothing returning held_id`,
};
const REMOVE: Statement = {
  name: 'holds_remove',
  text: 'delete from holds where held_id = $1 returning held_id, kind, sealed, added_at',
};
const LIST: Statement = {
  name: 'holds_list',
  text: 'select held_id, kind, sealed, added_at from holds order by added_at, held_id',
  isRead: true,
};
const IDS = 'select held_id from holds order by held_id';
const HELD: Statement = { name: 'holds_ids', text: IDS, isRead: true };
const TOLD = 'select shard, digest from hold_shards';
const SHARDS: Statement = { name: 'holds_shards', text: TOLD, isRead: true };
const HOLD_FILES: Statement = {
  name: 'holds_files',
  text: `update media m set held = not held where held <> (m.uploader_id = any($1::uuid[]) or exists (
    select 1 from media_uses u where u.media_id = m.media_id and u.conversation_id = any($2::uuid[])))`,
};

const FREE_FILES: Statement = {
  name: 'holds_free_files',
  text: 'update media set held = false where held',
};

/** An arbitrary lock ID that is not used by any other lock. */
const TELLING_LOCK = 7_237_041_513;

export class PgHolds implements HoldStore {
  readonly #database: Database;
  readonly #sealer: Sealer;

  constructor(database: Database, sealer: Sealer) {
    this.#database = database;
    this.#sealer = sealer;
  }

  async addHold({ heldId, reason, addedBy, addTimeMs }: HoldRow): Promise<boolean> {
    const kind = heldId.slice(0, 3);
    const id = uuidOf(kind === 'usr' ? 'usr' : 'cnv', heldId);
    const sealed = this.#sealer.seal(`hold ${id}`, { reason, addedBy });
    const values = [id, kind, sealed, new Date(addTimeMs)];
    return (await this.#database.query(ADD, values)).length === 1;
  }

  async removeHold(heldId: string): Promise<HoldRow | undefined> {
    const raw = decodeId('usr', heldId) ?? decodeId('cnv', heldId);
    invariant(raw !== undefined, 'holds.id');
    const [row] = await this.#database.query(REMOVE, [encodeUuid(raw)]);
    return row === undefined ? undefined : this.#holdOf(row);
  }

  async listHolds(): Promise<readonly HoldRow[]> {
    return (await this.#database.query(LIST, [])).map((row) => this.#holdOf(row));
  }

  async heldIds(log: HoldingLog): Promise<HeldIds> {
    const [ids, told] = await Promise.all([
      this.#database.query(HELD, []),
      this.#database.query(SHARDS, []),
    ]);
    return heldOf(ids, told, log);
  }

  async tellShards(
    log: HoldingLog,
    tell: (shard: number, held: Uint8Array) => Promise<boolean>,
  ): Promise<void> {
    await this.#database.shortSession((session) =>
      inTransaction(session, async () => {
        await session.run('select pg_advisory_xact_lock($1)', [TELLING_LOCK]);
        const { held, behind } = heldOf(await session.run(IDS), await session.run(TOLD), log);
        const took = await Promise.all(behind.map((shard) => tell(shard, held)));
        for (const shard of behind.filter((_, i) => took[i]))
          await session.run(
            `insert into hold_shards (shard, digest) values ($1, $2)
              on conflict (shard) do update set digest = excluded.digest`,
            [shard, toldOf(held, log.epoch)],
          );
      }),
    );
  }

  async holdFiles(users: readonly string[], conversations: readonly string[]): Promise<void> {
    if (users.length + conversations.length === 0) {
      await this.#database.query(FREE_FILES, []);
      return;
    }
    await this.#database.query(HOLD_FILES, [
      users.map((id) => uuidOf('usr', id)),
      conversations.map((id) => uuidOf('cnv', id)),
    ]);
  }

  #holdOf(row: Row): HoldRow {
    const id = textIn(row, 'held_id');
    // Encrypted values are created only by `addHold`.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    const opened = this.#sealer.open(`hold ${id}`, bytesIn(row, 'sealed')) as Pick<
      HoldRow,
      'reason' | 'addedBy'
    >;
    const prefix = textIn(row, 'kind') === 'usr' ? 'usr' : 'cnv';
    const heldId = encodeId(prefix, decodeUuid(id) ?? new Uint8Array(ID_BYTES));
    return { heldId, ...opened, addTimeMs: timeIn(row, 'added_at') };
  }
}

export function heldOf(
  ids: readonly Row[],
  told: readonly Row[],
  { shards, epoch }: HoldingLog,
): HeldIds {
  const raws = ids.flatMap((row) => decodeUuid(textIn(row, 'held_id')) ?? []);
  const held = new Uint8Array(Buffer.concat(raws));
  const known = new Map(told.map((row) => [Number(row['shard']), bytesIn(row, 'digest')]));
  const wanted = toldOf(held, epoch);
  const behind = Array.from({ length: shards }, (_, shard) => shard).filter((shard) => {
    const last = known.get(shard);
    // A shard that was never notified has no holds.
    if (last === undefined) return held.length > 0;
    const isSame = sameBytes(last.subarray(0, HASH_BYTES), wanted.subarray(0, HASH_BYTES));
    return !isSame || epochIn(last) < epoch;
  });
  return { held, behind };
}

const HASH_BYTES = 32;

/** Builds the record for a notified shard: a hash of the ids, and the epoch of its log. */
export function toldOf(held: Uint8Array, epoch: number): Uint8Array {
  const told = new Uint8Array(HASH_BYTES + 8);
  told.set(createHash('sha256').update(held).digest());
  writeU53(viewOf(told), HASH_BYTES, epoch);
  return told;
}

function epochIn(told: Uint8Array): number {
  return told.length > HASH_BYTES ? readU53(viewOf(told), HASH_BYTES) : 0;
}
