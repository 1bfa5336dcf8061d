/** The admin.v1 handlers for the audit log. Entries are returned with users' current names. */
import { decodeId, decodeUuid, type UserId } from '../../core/ids.ts';
import { ParleyError } from '../../core/errors.ts';
import type { AuditEntry, AuditStore } from '../../services/audit/contract.ts';
import type { Administration } from '../../services/identity/administration.ts';
import type { AdminHandlers } from '../../services/admin/admin-calls.ts';

interface AuditServiceParts {
  /** Both reject while the accounts are unavailable. */
  readonly administration: () => Promise<Administration>;
  readonly log: () => Promise<AuditStore>;
}

const PAGE_MAX = 500;
/** PostgreSQL's dates extend further than JavaScript's. */
const FOREVER_MS = Date.UTC(9999, 0);
const TOKEN = 'token ';

export function auditHandlers({
  administration,
  log,
}: AuditServiceParts): Pick<AdminHandlers, 'listAudit' | 'verifyAudit'> {
  return {
    listAudit: async ({ by, about, act, sinceTimeMs, untilTimeMs, after, limit }) => {
      const accounts = await administration();
      const shown = limit > 0 ? Math.min(limit, PAGE_MAX) : PAGE_MAX;
      const found = await (await log()).list({
        by: await meantBy(accounts, by),
        about: await meantBy(accounts, about),
        act: act.trim(),
        sinceMs: sinceTimeMs,
        untilMs: untilTimeMs === 0 ? FOREVER_MS : untilTimeMs,
        after: entryIdOf(after),
        limit: shown + 1,
      });
      const entries = found.slice(0, shown);
      const names = await namesIn(accounts, entries);
      return {
        hasMore: found.length > shown,
        entries: entries.map(({ details, ...entry }) => ({
          ...entry,
          byName: names.get(entry.by) ?? '',
          aboutName: names.get(entry.about) ?? '',
          details: JSON.stringify(details),
        })),
      };
    },
    verifyAudit: async ({ after, holds }) => {
      const store = await log();
      if (holds === '') return store.verify(entryIdOf(after));
      if (!/^[0-9a-f]{32}$/.test(holds))
        throw new ParleyError(
          'BAD_FIELD',
          'the hash must be 32 hexadecimal digits, as printed by "audit verify"',
          {
            field: 'holds',
          },
        );
      const isThere = await store.holds(holds);
      return { hash: holds, fault: isThere ? '' : 'the entry with this hash no longer exists' };
    },
  };
}

function entryIdOf(after: string): string {
  if (after === '' || decodeUuid(after) !== undefined) return after.toLowerCase();
  throw new ParleyError('BAD_FIELD', 'after is not a valid entry ID', { field: 'after' });
}

/** Returns all identifiers under which the log may have recorded this name. */
async function meantBy(accounts: Administration, named: string): Promise<readonly string[]> {
  const name = named.trim();
  if (name === '') return [];
  const found = await accounts.user(name).catch((error: unknown) => {
    if (error instanceof ParleyError && error.retryAfterMs !== undefined) throw error;
    return undefined;
  });
  const tokens = await tokensOf(accounts);
  const named_ = tokens.filter((token) => token.name === name).map(({ tokenId }) => tokenId);
  const others = [name, ...named_].map((tokenId) => TOKEN + tokenId);
  return [name, `system ${name}`, ...others, ...(found === undefined ? [] : [found.userId])];
}

async function namesIn(
  accounts: Administration,
  entries: readonly AuditEntry[],
): Promise<ReadonlyMap<string, string>> {
  const all = new Set(entries.flatMap(({ by, about }) => [by, about]));
  const users = [...all].filter((id): id is UserId => decodeId('usr', id) !== undefined);
  const names = new Map(await accounts.namesOf(users));
  if ([...all].some((id) => id.startsWith(TOKEN)))
    for (const { tokenId, name } of await tokensOf(accounts)) names.set(TOKEN + tokenId, name);
  return names;
}

async function tokensOf(
  accounts: Administration,
): Promise<readonly { readonly tokenId: string; readonly name: string }[]> {
  return (await accounts.listTokens({ after: '', limit: 0 })).items;
}
