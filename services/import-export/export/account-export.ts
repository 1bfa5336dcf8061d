/** The data that the server stores about a user, for that user's own export. Conversations are exported separately. */
import type { AuditEntry, AuditStore } from '../../accounts/audit/contract.ts';
import type { Caller, Contact, Device, Session, User } from '../../accounts/identity/contract.ts';
import { readAllTimePages } from '../../../core/paging/time-pages.ts';
import { getDeviceList, getSessionList } from '../../accounts/identity/sessions/account-lists.ts';
import type { IdentityService } from '../../accounts/identity/identity.ts';

export interface AccountExport {
  readonly user: User;
  /** The application's ID for the user, if an application manages the account. */
  readonly externalId?: string | undefined;
  readonly devices: readonly Device[];
  readonly sessions: readonly Session[];
  readonly contacts: readonly Contact[];
  /** Newest first. */
  readonly log: readonly ExportedAuditEntry[];
}

export interface ExportedAuditEntry {
  readonly timeMs: number;
  readonly act: string;
  readonly outcome: string;
  /** Set for actions that the user performed: the originating address or device, and the target. */
  readonly from?: string;
  readonly about?: string;
}

const PAGE = 1_000;
/** PostgreSQL dates have a wider range than JavaScript dates. */
const FOREVER_MS = Date.UTC(9999, 0);
/** These actions are hidden from users: holds on their data, and exports requested by someone else. */
const HIDDEN_ACTIONS: ReadonlySet<string> = new Set([
  'admin.add-hold',
  'admin.remove-hold',
  'admin.start-export',
]);

export async function exportAccount(
  identity: IdentityService,
  audit: Pick<AuditStore, 'list'>,
  caller: Caller,
): Promise<AccountExport> {
  return {
    user: await identity.getUser(caller, 'me'),
    externalId: await identity.getExternalId(caller),
    devices: await readAllTimePages(getDeviceList(identity, caller)),
    sessions: await readAllTimePages(getSessionList(identity, caller)),
    contacts: await listContacts(identity, caller),
    log: await readAuditLog(audit, caller.userId),
  };
}

async function listContacts(
  identity: IdentityService,
  caller: Caller,
): Promise<readonly Contact[]> {
  const contacts: Contact[] = [];
  for (let pageToken = ''; ;) {
    const page = await identity.listContacts(caller, { since: '', pageSize: 200, pageToken });
    contacts.push(...page.contacts);
    pageToken = page.nextPageToken;
    if (pageToken === '') return contacts;
  }
}

async function readAuditLog(
  audit: Pick<AuditStore, 'list'>,
  userId: string,
): Promise<readonly ExportedAuditEntry[]> {
  const by = await listAuditEntries(audit, { by: [userId], about: [] });
  const about = await listAuditEntries(audit, { by: [], about: [userId] });
  const others = about.filter((entry) => entry.by !== userId && !HIDDEN_ACTIONS.has(entry.act));
  return [
    ...by.map(({ timeMs, act, outcome, from, about: whom }) => {
      return { timeMs, act, outcome, from, about: whom };
    }),
    ...others.map(({ timeMs, act, outcome }) => ({ timeMs, act, outcome })),
  ].sort((a, b) => b.timeMs - a.timeMs);
}

async function listAuditEntries(
  audit: Pick<AuditStore, 'list'>,
  of: { readonly by: readonly string[]; readonly about: readonly string[] },
): Promise<readonly AuditEntry[]> {
  const entries: AuditEntry[] = [];
  for (let after = ''; ; after = entries.at(-1)?.entryId ?? '') {
    const range = { act: '', sinceMs: 0, untilMs: FOREVER_MS, after, limit: PAGE };
    const page = await audit.list({ ...of, ...range });
    entries.push(...page);
    if (page.length < PAGE) return entries;
  }
}
