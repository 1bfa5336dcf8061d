/** Reads and changes a consumer's workers and leases inside the caller's own statement or transaction. */
import type { DatabaseSession } from '../database/database.ts';
import { SCHEMA } from './shared-positions.ts';

/** Returns the source of the workers whose heartbeat is current. `consumer` is SQL. */
export function buildLiveWorkers(consumer: string): string {
  return `${SCHEMA}.workers where consumer = ${consumer} and seen_until > now()`;
}

/** Returns a statement that renews a worker's heartbeat and leases, if it still holds a shard. The arguments are SQL. */
export function buildLeaseExtension(consumer: string, worker: string, end: string): string {
  const held = `consumer = ${consumer} and holder = ${worker}`;
  return `with seen as (
      update ${SCHEMA}.workers set seen_until = ${end}
      where consumer = ${consumer} and worker = ${worker} and exists (select from ${SCHEMA}.positions where ${held})
      returning 1)
    update ${SCHEMA}.positions set held_until = ${end} where ${held} and exists (select from seen)`;
}

/** Deletes the other workers whose heartbeat has expired, and returns the number that remain. */
export async function pruneOtherWorkers(
  session: DatabaseSession,
  consumer: string,
  worker: string,
): Promise<number> {
  const others = `${SCHEMA}.workers where consumer = $1 and worker <> $2`;
  await session.run(`delete from ${others} and seen_until < now()`, [consumer, worker]);
  return (await session.run(`select from ${others}`, [consumer, worker])).length;
}

/** Deletes the workers and positions of the matching consumers. */
export async function deleteConsumers(
  session: DatabaseSession,
  operator: '=' | 'like',
  name: string,
): Promise<void> {
  for (const table of ['workers', 'positions'])
    await session.run(`delete from ${SCHEMA}.${table} where consumer ${operator} $1`, [name]);
}
