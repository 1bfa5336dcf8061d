/**
 * Records the events that expired before a group committed them, until an operator accepts the loss. A consumer's loss has
 * the position at which its reads fail, and ends when that position moves. The server's own readers continue after a loss,
 * so theirs has no position and ends only with a seek.
 */
import { BUILT_IN, type ApplicationId } from '../../../core/rules/application.ts';
import { formatUtcTime } from '../../../core/clock.ts';
import type { Database } from '../../../platform/database/database.ts';
import { readText, readTime } from '../../../platform/database/rows.ts';
import type { LostPeriod, ShardLoss, SourcePage, StartPosition } from './contract.ts';

export interface GroupLoss extends LostPeriod {
  readonly storedName: string;
  readonly isServerReader: boolean;
  readonly foundMs: number;
}

export interface GroupName {
  readonly topic: string;
  readonly namespace: string | undefined;
  readonly applicationId: ApplicationId;
  readonly group: string;
}

export const LOSSES_SQL = `
  create table parley_events.event_losses (
    name varchar(200) not null,
    shard integer not null,
    position bigint,
    lost_from timestamptz not null,
    lost_until timestamptz not null,
    found_at timestamptz not null default now(),
    primary key (name, shard)
  );
  alter table parley_events.groups add column replay_end bigint, add column replay_until timestamptz,
    add column cursor_at timestamptz;`;

/** The condition for a row `l` that still applies. */
export const IS_OPEN_LOSS = `(l.position is null or exists (select from parley_events.groups g
  where (g.name, g.shard, g.position) = (l.name, l.shard, l.position)))`;

/** Returns an empty list if the events service has not created its tables yet. */
export async function listLosses(database: Pick<Database, 'query'>): Promise<readonly GroupLoss[]> {
  const exists = "select where to_regclass('parley_events.event_losses') is not null";
  const tables = await database.query({ name: 'losses_exist', text: exists, isRead: true }, []);
  if (tables.length === 0) return [];
  const text = `select name, bool_or(position is null) as is_server, min(lost_from) as lost_from,
      max(lost_until) as lost_until, min(found_at) as found_at
    from parley_events.event_losses l where ${IS_OPEN_LOSS} group by name order by name`;
  return (await database.query({ name: 'losses_list', text, isRead: true }, [])).map((row) => ({
    storedName: readText(row, 'name'),
    isServerReader: row['is_server'] === true,
    fromMs: readTime(row, 'lost_from'),
    untilMs: readTime(row, 'lost_until'),
    foundMs: readTime(row, 'found_at'),
  }));
}

/** Returns one loss for each name that operators see. A server reader has one name for all of its topics. */
export function nameLosses(
  losses: readonly GroupLoss[],
  findApplication: (id: ApplicationId) => string | undefined,
): ReadonlyMap<string, LostPeriod & Pick<GroupLoss, 'isServerReader'>> {
  const byName = Map.groupBy(losses, ({ storedName, isServerReader }) => {
    const { topic, applicationId, group } = parseGroupName(storedName);
    if (isServerReader) return group;
    const application = findApplication(applicationId);
    return application && `${application}/${topic}/${group}`;
  });
  return new Map(
    byName.entries().flatMap(([name, all]) => {
      const isServerReader = all.some((one) => one.isServerReader);
      return name ? [[name, { ...mergePeriods(all), isServerReader }] as const] : [];
    }),
  );
}

/** A namespace that is not an application's ID gives the ID NaN. */
export function parseGroupName(storedName: string): GroupName {
  const [, topic = '', namespace, group = ''] = /^(\S+) (?:([^/]+)\/)?(.+)$/.exec(storedName) ?? [];
  return { topic, namespace, applicationId: Number(namespace ?? BUILT_IN), group };
}

/** A reader can start behind its group's committed position, but the group has not lost the events before that position. */
export function findLoss(
  { gap, next }: Pick<SourcePage, 'gap' | 'next'>,
  committed: StartPosition | undefined,
): ShardLoss | undefined {
  const { epoch = 0, position = 0, replayEnd = 0 } = committed ?? {};
  const handled = Math.max(replayEnd, epoch === next.epoch ? position : 0);
  if (gap === undefined || gap.through <= handled) return undefined;
  return { shard: next.shard, position, fromMs: gap.fromMs, untilMs: gap.untilMs };
}

export function mergePeriods(periods: readonly LostPeriod[]): LostPeriod {
  return {
    fromMs: Math.min(...periods.map(({ fromMs }) => fromMs)),
    untilMs: Math.max(...periods.map(({ untilMs }) => untilMs)),
  };
}

export function formatPeriod({ fromMs, untilMs }: LostPeriod): string {
  return `from ${formatUtcTime(fromMs)} to ${formatUtcTime(untilMs)}`;
}
