/** Limits and deletes the consumer groups of named applications. Each is stored as `TOPIC APPLICATION/GROUP`. */
import type { ApplicationId } from '../../../core/rules/application.ts';
import { BoundedMap } from '../../../core/collections/bounded-map.ts';
import type { Clock } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import * as consumers from '../../../platform/journal/shared-positions.ts';
import type { Database, DatabaseSession } from '../../../platform/database/database.ts';
import { migrate, runShortTransaction } from '../../../platform/database/migrate.ts';
import { readText } from '../../../platform/database/rows.ts';
import { SCHEMA, type EventTables } from './event-tables.ts';
import { deleteConsumers, pruneOtherWorkers } from '../../../platform/journal/consumer-workers.ts';

interface ApplicationGroupsOptions {
  readonly database: Database;
  readonly tables: Pick<EventTables, 'prepare'>;
  readonly clock: Clock;
}

const GROUPS_MAX = 10;
const MEMBERS_MAX = 64;
const ADMITTED_MAX = 10_000;
const ADMITTED_MS = 60_000;

export class ApplicationGroups {
  readonly #options: ApplicationGroupsOptions;
  readonly #admittedMs = new BoundedMap<string, number>(ADMITTED_MAX);
  #isPrepared = false;

  constructor(options: ApplicationGroupsOptions) {
    this.#options = options;
  }

  /** Rejects with QUOTA_EXCEEDED if the group or its member is new and over the limit. Concurrent first reads can exceed it. */
  async admit(name: string, member: string): Promise<void> {
    const key = `${name} ${member}`;
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - (this.#admittedMs.get(key) ?? -Infinity) < ADMITTED_MS) return;
    const problem = await this.#transact(
      async (session) =>
        (await checkGroups(session, name)) ??
        (member === '' ? undefined : checkMembers(session, name, member)),
    );
    if (problem !== undefined) throw new ParleyError('QUOTA_EXCEEDED', problem);
    this.#admittedMs.set(key, nowMs);
  }

  async removeAll(application: ApplicationId): Promise<void> {
    await this.#transact((session) => deleteGroups(session, 'like', `% ${application}/%`));
  }

  async #transact<T>(work: (session: DatabaseSession) => Promise<T>): Promise<T> {
    const { database, tables } = this.#options;
    await tables.prepare();
    if (!this.#isPrepared)
      await migrate(database, consumers.MIGRATIONS, undefined, consumers.SCHEMA);
    this.#isPrepared = true;
    return runShortTransaction(database, work);
  }
}

/** At the limit, a new group replaces an abandoned group. `read_at` can be a day behind, and events are kept for seven. */
async function checkGroups(session: DatabaseSession, name: string): Promise<string | undefined> {
  const own = await session.run(`select from ${SCHEMA}.groups where name = $1 limit 1`, [name]);
  if (own.length > 0) return undefined;
  const others = await session.run(
    `select name, max(read_at) < now() - interval '8 days' as is_abandoned from ${SCHEMA}.groups
     where name like split_part($1, '/', 1) || '/%' group by name`,
    [name],
  );
  if (others.length < GROUPS_MAX) return undefined;
  const abandoned = others.find((row) => row['is_abandoned'] === true);
  if (abandoned === undefined) {
    const names = others.map((row) => readText(row, 'name').split('/')[1]).join(', ');
    return `an application can have ${GROUPS_MAX} consumer groups per topic: reuse one (${names}), or leave one unread for eight days`;
  }
  await deleteGroups(session, '=', readText(abandoned, 'name'));
  return undefined;
}

async function checkMembers(
  session: DatabaseSession,
  name: string,
  member: string,
): Promise<string | undefined> {
  if ((await pruneOtherWorkers(session, `events ${name}`, member)) < MEMBERS_MAX) return undefined;
  return `a consumer group can have ${MEMBERS_MAX} active members: stop a consumer, or reuse its name`;
}

async function deleteGroups(
  session: DatabaseSession,
  operator: '=' | 'like',
  name: string,
): Promise<void> {
  await session.run(`delete from ${SCHEMA}.groups where name ${operator} $1`, [name]);
  await deleteConsumers(session, operator, `events ${name}`);
}
