/** Restores consumer groups and recorded events. */
import {
  type MergeRule,
  type RestoredLogs,
  merge,
  combine,
  insertMissing,
} from '../../../platform/database/restore-rules.ts';
import type { DatabaseSession } from '../../../platform/database/database.ts';

const GROUPS = 'parley_events.groups';
const SKIPPED_EVENTS_PER_WRITE = 1_000_000;

export const GROUPS_RULE: MergeRule = {
  ...merge((merged) => [
    ...combine(merged, 'true'),
    // A position from after another restore is an index in a different log.
    `delete from ${merged.table} where epoch > ${merged.baseEpoch} and name in (select name from base_groups)`,
    insertMissing(merged),
  ]),
  fitPositions: fitConsumerGroups,
};

export const RECORDED_RULE: MergeRule = {
  ...merge(({ table }) => [
    // Old events expire, so a consumer's position can be above every remaining number.
    `select setval(s, greatest(nextval(s), (select max(position) from parley_events.groups where epoch = 0)))
      from pg_get_serial_sequence('${table}', 'number') s`,
  ]),
  prepare: listFileEvents,
};

/** Fills `file_events`, which the rule of the media service reads. */
async function listFileEvents(session: DatabaseSession): Promise<void> {
  await session.run(`create temp table file_events on commit drop as select subject, type, happened_at
    from (table next_recorded union all table parley_events.recorded) e where topic = 'media-events'`);
  await session.run('analyze file_events');
}

/** Event consumers, webhooks and Kafka continue with the first restored event that they have not committed. */
async function fitConsumerGroups(
  session: DatabaseSession,
  { epoch, shards, starts }: RestoredLogs,
): Promise<void> {
  // A shard continues the indexes of its parent, so the parent resumes from the lowest position among its children.
  await session.run(
    `with children as (delete from ${GROUPS} where shard >= $1 and epoch < $2 returning *)
     update ${GROUPS} g set epoch = c.epoch, position = c.position
     from (select distinct on (1, 2) name, shard % $1 as shard, epoch, position from children order by 1, 2, 3, 4) c
     where (g.name, g.shard) = (c.name, c.shard) and (c.epoch, c.position) < (g.epoch, g.position)`,
    [shards, epoch],
  );
  // Only this node knows where the epoch starts. Another replica would send every event again.
  await session.run(
    `update ${GROUPS} g set epoch = $1, position = least(position, s.start)
     from unnest($2::integer[], $3::bigint[]) as s (shard, start) where g.shard = s.shard and g.epoch not in (0, $1)`,
    [epoch, [...starts.keys()], [...starts.values()]],
  );
}

/** Call this after the database went back in time, because consumers may have seen the numbers of the lost events. */
export async function skipEventNumbers(
  session: DatabaseSession,
  lostWrites: number,
): Promise<void> {
  await session.run(
    `select setval(s, nextval(s) + $1) from pg_get_serial_sequence(to_regclass('parley_events.recorded')::text, 'number') s`,
    [lostWrites * SKIPPED_EVENTS_PER_WRITE],
  );
}
