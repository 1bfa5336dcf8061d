/** Records known losses of data. `parley doctor` fails until the operator accepts each one. */
import { randomUUID } from 'node:crypto';
import type { Database } from '../../../platform/database/database.ts';
import { readText, toUuid } from '../../../platform/database/rows.ts';
import { buildAcceptFiles } from '../../media/lost-files.ts';
import { buildResendHolds } from '../../accounts/identity/erasure/pg-holds.ts';

type Queries = Pick<Database, 'query'>;

export interface Loss {
  /** A loss of the kind `database` also schedules a repair from the log. */
  readonly kind: 'restore' | 'backup' | 'database' | 'files';
  /** A lowercase clause. It is not encrypted, so it must not contain names or content. */
  readonly description: string;
}

interface RecordedLoss {
  readonly lossId: string;
  readonly kind: string;
  readonly description: string;
  readonly recordTimeMs: number;
}

const LISTED_MAX = 100;
const DELETE_SAME =
  'delete from losses where accepted_at is null and kind = $1 and description = $2';

/** Replaces an identical loss that has not been accepted. Returns the new ID. */
export async function recordLoss(database: Queries, { kind, description }: Loss): Promise<string> {
  const text = `with replaced as (${DELETE_SAME})
    insert into losses (kind, description, loss_id, repair_at) values ($1, $2, $3, case when $4 then now() end)`;
  const id = randomUUID();
  await database.query({ name: 'losses_record', text }, [
    kind,
    description,
    id,
    kind === 'database',
  ]);
  return id;
}

/** Call this if the data has returned. */
export async function withdrawLoss(database: Queries, { kind, description }: Loss): Promise<void> {
  await database.query({ name: 'losses_withdraw', text: DELETE_SAME }, [kind, description]);
}

/** Returns the oldest losses that have not been accepted. */
export async function listLosses(database: Queries): Promise<RecordedLoss[]> {
  const text = `select loss_id, kind, description, recorded_at from losses
    where accepted_at is null order by recorded_at limit ${LISTED_MAX}`;
  return (await database.query({ name: 'losses_list', text, isRead: true }, [])).map((row) => ({
    lossId: readText(row, 'loss_id'),
    kind: readText(row, 'kind'),
    description: readText(row, 'description'),
    recordTimeMs: Number(row['recorded_at']),
  }));
}

/** Ignores unknown IDs. A lost file keeps its row in `media`, so it works again if its contents return. */
export async function acceptLosses(
  database: Queries,
  { lossIds, mediaIds }: Readonly<Record<'lossIds' | 'mediaIds', readonly string[]>>,
): Promise<void> {
  // After a rollback, the shards' legal holds are unknown.
  const text = `with files as (${buildAcceptFiles('$2')}),
      accepted as (update losses set accepted_at = now() where accepted_at is null and loss_id = any($1) returning kind)
    ${buildResendHolds("exists (select from accepted where kind = 'database')")}`;
  await database.query({ name: 'losses_accept', text }, [
    lossIds,
    mediaIds.map((id) => toUuid('med', id)),
  ]);
}
