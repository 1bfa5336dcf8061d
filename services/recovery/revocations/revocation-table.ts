/** Appends, reads and erases the entries in the table `revocations`. */
import { createHash } from 'node:crypto';
import type { UserId } from '../../../core/ids.ts';
import type { DatabaseSession, Row } from '../../../platform/database/database.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import { omitRefreshes } from './accounts/queued-changes.ts';
import type { NewRevocation, Revocation } from './contract.ts';

const ID_DIGITS = 16;
const ROWS_AT_ONCE = 1_000;

/** A row as `row_to_json` formats it, which is also its form in a backup. */
interface StoredRow {
  readonly revocation_id: string;
  readonly position: number;
  readonly happened_at: string;
  readonly source: Revocation['source'];
  readonly kind: string;
  readonly subject: Revocation['subject'];
  readonly detail: Revocation['detail'];
  readonly user_id: string | null;
  readonly secrets: Revocation['detail'] | null;
  readonly is_undone: boolean;
}

const INSERT = `insert into revocations as r (revocation_id, happened_at, source, kind, subject, detail, user_id, secrets, is_undone)
  select e->>'id', to_timestamp((e->>'timeMs')::float8 / 1000), e->>'source', e->>'kind', e->'subject',
    coalesce(e->'detail', '{}'), (e->>'userId')::uuid, e->'secrets', coalesce((e->>'isUndone')::boolean, false)
  from jsonb_array_elements($1::text::jsonb) with ordinality as given (e, n) order by n`;

export function toRevocationId(source: Revocation['source'], key: string): string {
  return createHash('sha256').update(`${source}\0${key}`).digest('hex').slice(0, ID_DIGITS);
}

/** Skips changes that already have an entry. Triggers insert into the table directly, and get a random ID. */
export async function appendRevocations(
  session: DatabaseSession,
  changes: readonly NewRevocation[],
): Promise<void> {
  const entries = changes.map(({ key, ...one }) => ({
    ...one,
    id: toRevocationId(one.source, key),
  }));
  await insertAll(session, `${INSERT} on conflict do nothing`, entries);
}

/** Adds the entries that a restored table lacks, and marks the undone ones. */
export async function saveRevocations(
  session: DatabaseSession,
  entries: readonly Revocation[],
): Promise<void> {
  const text = `${INSERT} on conflict (revocation_id) do update set is_undone = true, copy_order = null
    where excluded.is_undone and not r.is_undone`;
  await insertAll(session, text, omitRefreshes(entries));
  // The destination keeps the secrets of an erased user until its files expire.
  await session.run(`update revocations r set secrets = null from users u
    where u.user_id = r.user_id and u.kind = 'deleted' and r.secrets is not null`);
}

async function insertAll(
  session: DatabaseSession,
  text: string,
  entries: readonly object[],
): Promise<void> {
  for (let at = 0; at < entries.length; at += ROWS_AT_ONCE)
    await session.run(text, [JSON.stringify(entries.slice(at, at + ROWS_AT_ONCE))]);
}

/** Parses a row from `row_to_json` or a backup. */
export function parseRevocationRow(line: string): Revocation {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  const row = JSON.parse(line) as StoredRow;
  const { position, source, kind, subject, detail, secrets } = row;
  const belowMs = Number(`0.${/\.\d{3}(\d+)/.exec(row.happened_at)?.[1] ?? 0}`);
  return {
    ...{ id: row.revocation_id, timeMs: Date.parse(row.happened_at) + belowMs, position },
    ...{ source, kind, subject, detail, isUndone: row.is_undone },
    ...(row.user_id !== null && { userId: row.user_id }),
    ...(secrets !== null && { secrets }),
  };
}

/** The entries stay, because a restore needs them to erase the user again. */
export async function eraseSecrets(
  session: DatabaseSession,
  userId: UserId,
): Promise<readonly Row[]> {
  await session.run(
    'update revocations set secrets = null where user_id = $1 and secrets is not null',
    [toUuid('usr', userId)],
  );
  return [];
}

/** Returns the union, oldest first. An entry that any copy marks as undone is undone. */
export function mergeRevocations(...copies: readonly Iterable<Revocation>[]): Revocation[] {
  const byId = new Map<string, Revocation>();
  for (const copy of copies)
    for (const entry of copy) {
      const known = byId.get(entry.id);
      if (known === undefined) byId.set(entry.id, entry);
      else if (entry.isUndone && !known.isUndone) byId.set(entry.id, { ...known, isUndone: true });
    }
  return [...byId.values()].toSorted((a, b) => a.timeMs - b.timeMs || a.position - b.position);
}
