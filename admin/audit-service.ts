/** The admin.v1 handlers for the audit log. Entries are returned with the current names of users and groups. */
import { decodeId, decodeUuid, type UserId } from '../core/ids.ts';
import { ParleyError, fieldError } from '../core/errors.ts';
import type { AuditEntry, AuditStore } from '../services/accounts/audit/contract.ts';
import type { Administration } from '../services/accounts/identity/users/administration.ts';
import { listRoutineReads } from './admin-rules.ts';
import type { GroupHandlers } from './groups.ts';
import type { AdminHandlers } from '../platform/service/admin-calls.ts';

interface AuditServiceDependencies {
  /** Both functions reject while the accounts database is unavailable. */
  readonly administration: () => Promise<Administration>;
  readonly log: () => Promise<AuditStore>;
  readonly groups: () => Pick<GroupHandlers, 'getNames'> | undefined;
}

const PAGE_MAX = 500;
/** PostgreSQL supports later dates than JavaScript does. */
const FOREVER_MS = Date.UTC(9999, 0);
const TOKEN = 'token ';

export function auditHandlers({
  administration,
  log,
  groups,
}: AuditServiceDependencies): Pick<AdminHandlers, 'listAudit' | 'verifyAudit'> {
  return {
    listAudit: async (request) => {
      const { by, about, act, sinceTimeMs, untilTimeMs, after, limit } = request;
      if (untilTimeMs > 0 && sinceTimeMs > untilTimeMs)
        throw fieldError('sinceTimeMs', 'sinceTimeMs must not be after untilTimeMs: swap them');
      const accounts = await administration();
      const shown = limit > 0 ? Math.min(limit, PAGE_MAX) : PAGE_MAX;
      const found = await (await log()).list({
        by: await resolveIdentifiers(accounts, by),
        about: await resolveIdentifiers(accounts, about),
        act: act.trim(),
        hiddenActs: request.hideRoutineReads ? listRoutineReads() : [],
        sinceMs: sinceTimeMs,
        untilMs: untilTimeMs === 0 ? FOREVER_MS : untilTimeMs,
        after: parseEntryId(after),
        limit: shown + 1,
      });
      const entries = found.slice(0, shown);
      const names = await resolveNames(
        accounts,
        entries,
        request.groupNames ? groups() : undefined,
      );
      return {
        hasMore: found.length > shown,
        entries: entries.map(({ details, ...entry }) => ({
          ...entry,
          byName: names.get(entry.by) ?? '',
          aboutName: names.get(entry.about) ?? '',
          details: JSON.stringify(details),
          detailNames: JSON.stringify(
            Object.fromEntries(
              Object.entries(details).map(([key, value]) => [key, names.get(String(value))]),
            ),
          ),
        })),
      };
    },
    verifyAudit: async ({ after, holds }) => {
      const store = await log();
      if (holds === '') return store.verify(parseEntryId(after));
      if (!/^[0-9a-f]{32}$/.test(holds))
        throw fieldError(
          'holds',
          'the hash must be 32 hexadecimal digits, as printed by "audit verify"',
        );
      const isThere = await store.holds(holds);
      return { hash: holds, fault: isThere ? '' : 'the entry with this hash no longer exists' };
    },
  };
}

function parseEntryId(after: string): string {
  if (after === '' || decodeUuid(after) !== undefined) return after.toLowerCase();
  throw fieldError('after', 'after is not a valid entry ID');
}

/** Returns every identifier that the audit log may have used for this name. */
async function resolveIdentifiers(
  accounts: Administration,
  named: string,
): Promise<readonly string[]> {
  const name = named.trim();
  if (name === '') return [];
  const found = await accounts.user(name).catch((error: unknown) => {
    if (error instanceof ParleyError && error.retryAfterMs !== undefined) throw error;
    return undefined;
  });
  const tokens = await listTokens(accounts);
  const named_ = tokens.filter((token) => token.name === name).map(({ tokenId }) => tokenId);
  const others = [name, ...named_].map((tokenId) => TOKEN + tokenId);
  return [name, `system ${name}`, ...others, ...(found === undefined ? [] : [found.userId])];
}

async function resolveNames(
  accounts: Administration,
  entries: readonly AuditEntry[],
  groups: ReturnType<AuditServiceDependencies['groups']>,
): Promise<ReadonlyMap<string, string>> {
  const all = new Set(
    entries.flatMap(({ by, about, details }) => [by, about, ...Object.values(details).map(String)]),
  );
  const users = [...all].filter((id): id is UserId => decodeId('usr', id) !== undefined);
  const conversations = [...all].filter((id) => id.startsWith('cnv_'));
  const names = new Map<string, string>([
    ...(await accounts.getNames(users)),
    ...((await groups?.getNames(conversations)) ?? []),
  ]);
  if ([...all].some((id) => id.startsWith(TOKEN)))
    for (const { tokenId, name } of await listTokens(accounts)) names.set(TOKEN + tokenId, name);
  return names;
}

async function listTokens(
  accounts: Administration,
): Promise<readonly { readonly tokenId: string; readonly name: string }[]> {
  return (await accounts.listTokens({ after: '', limit: 0 })).items;
}
