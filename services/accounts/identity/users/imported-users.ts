/**
 * Creates accounts for imported users. An account does not have a password until someone claims it. Its ID is derived
 * from the user's identity in the source system, so running the import again finds the same account even if it has been
 * renamed.
 */
import { createHash } from 'node:crypto';
import { text, utf8 } from '../../../../core/bytes.ts';
import type { Clock } from '../../../../core/clock.ts';
import { ParleyError, fieldError } from '../../../../core/errors.ts';
import { encodeId, type UserId } from '../../../../core/ids.ts';
import { truncateLine } from '../../../../core/truncate-line.ts';
import { normalizeUnicode } from '../../../../core/portable/text/normalize-unicode.ts';
import type { Plain } from '../../../../proto/codec.ts';
import type {
  ImportedMatch,
  MatchImportedPeopleResponse,
} from '../../../../proto/gen/parley/admin/v1/import_access_pb.ts';
import { buildAccountRow } from './accounts.ts';
import type { PgAccounts } from './pg-accounts.ts';
import type { PgAdministration } from './pg-administration.ts';
import type { PgClaims } from '../invitations/pg-claims.ts';
import {
  fillProfile,
  needsPhoto,
  toProfileDetails,
  type ImportedProfile,
} from '../profiles/imported-profile.ts';
import { parseUserId } from '../new-ids.ts';
import type { AccountRow } from '../ports.ts';
import { isEmail } from '../sign-in/email.ts';

export interface ImportedUser extends ImportedProfile {
  /** A stable identifier for the user in the source system. */
  readonly key: string;
  readonly username: string;
  readonly displayName: string;
  /** Unverified. */
  readonly email?: string;
  readonly bot: boolean;
  /** True if nobody is ever going to sign in to this account. */
  readonly gone: boolean;
  /** True if an account with the same username belongs to someone else. */
  readonly distinct?: boolean;
}

export interface ImportRequest {
  readonly source: string;
  readonly people: readonly ImportedUser[];
  /**
   * How to handle usernames that already exist on this server: treat them as the same user (`same`) or as a new user
   * (`new`). If empty, nobody is imported and the response lists the conflicts.
   */
  readonly existing: string;
}

export interface MatchRequest extends Omit<ImportRequest, 'existing'> {
  readonly accountsAfter?: string | undefined;
}

export interface ImportUsersResult {
  readonly accounts: readonly ImportedAccount[];
  readonly taken: readonly string[];
  /** The number of users that an earlier import created. Set only if nobody is imported and there are some. */
  readonly known?: number;
}

interface ImportedAccount {
  readonly userId: UserId;
  readonly username: string;
  /** False if the account already existed. */
  readonly made: boolean;
  readonly needsPhoto?: boolean;
}

interface ImportDependencies {
  readonly accounts: PgAccounts;
  readonly administration: PgAdministration;
  readonly claims: Pick<PgClaims, 'register' | 'setSource'>;
  readonly clock: Clock;
}

const USERS_MAX = 500;
const USERNAME_MIN = 3;
const USERNAME_MAX = 50;
const DISPLAY_NAME_MAX = 100;
/** The maximum number of imported users that can share a username. A numeric suffix is added to tell them apart. */
const NAMESAKES_MAX = 1000;
const EXISTING = ['', 'same', 'new'];

export async function importUsers(
  deps: ImportDependencies,
  { source, people: users, existing }: ImportRequest,
): Promise<ImportUsersResult> {
  if (users.length > USERS_MAX)
    throw fieldError('people', `people has more than ${USERS_MAX} entries`);
  if (!EXISTING.includes(existing)) throw fieldError('existing', 'existing must be same or new');
  const ids = users.map(({ key }) => deriveImportedUserId(source, key));
  const known = new Map((await deps.accounts.findAccounts(ids)).map((row) => [row.userId, row]));
  const accounts: ImportedAccount[] = [];
  const taken: string[] = [];
  for (const [i, user] of users.entries()) {
    const userId = ids[i] ?? deriveImportedUserId(source, user.key);
    const before = known.get(userId) ?? (await findMatchingAccount(deps, user));
    const isSurelyKnown = known.has(userId);
    if (existing === '') {
      if (before !== undefined && !isSurelyKnown) taken.push(user.username);
      continue;
    }
    const account =
      before !== undefined && (isSurelyKnown || existing === 'same')
        ? { userId: before.userId, username: before.username, made: false }
        : await createAccount(deps, userId, user);
    const [row] = await deps.accounts.findAccounts([account.userId]);
    // After claiming the account, the user may have removed a title or photo that an earlier import set.
    const isFillable =
      row !== undefined && row.kind !== 'deleted' && (row.userId !== userId || isUnclaimed(row));
    if (isFillable) await fillProfile(deps, row, user);
    // An export must not choose who can claim an account that it did not create.
    const email = account.userId === userId ? (user.email?.trim() ?? '') : '';
    await deps.claims.register(account.userId, isEmail(email) ? email : '');
    accounts.push({ ...account, needsPhoto: isFillable && needsPhoto(row) });
  }
  if (existing !== '') await deps.claims.setSource(ids, source);
  return { accounts, taken, ...(existing === '' && known.size > 0 && { known: known.size }) };
}

/** Changes nothing. */
export async function matchUsers(
  deps: { readonly accounts: PgAccounts; readonly claims: PgClaims },
  { source, people: users, accountsAfter }: MatchRequest,
): Promise<Plain<MatchImportedPeopleResponse>> {
  if (users.length > USERS_MAX)
    throw fieldError('people', `people has more than ${USERS_MAX} entries`);
  const ids = users.map(({ key }) => deriveImportedUserId(source, key));
  const rows = await deps.accounts.findAccounts(ids);
  const matches: Plain<ImportedMatch>[] = [];
  for (const [i, user] of users.entries()) {
    const row = rows.find(({ userId }) => userId === ids[i]);
    const active = row?.kind === 'person' && !row.isSuspended;
    const email = user.email?.trim() ?? '';
    const namesake = await findMatchingAccount(deps, user);
    matches.push({
      userId: row?.userId ?? '',
      active,
      emailDiffers:
        active && isEmail(email) && (await deps.claims.hasOtherEmail(row.userId, email)),
      erased: (row ?? namesake)?.kind === 'deleted',
      profileDiffers: row !== undefined && hasOtherProfile(row, user),
      namesakeUserId: namesake?.userId ?? '',
      namesakeSource:
        namesake && !row ? await deps.claims.compareSource(namesake.userId, source) : '',
    });
  }
  if (accountsAfter === undefined) return { matches, activeUserIds: [] };
  const after = accountsAfter === '' ? undefined : parseUserId(accountsAfter, 'accountsAfter');
  return { matches, activeUserIds: await deps.claims.listBySource(source, after, USERS_MAX) };
}

function isUnclaimed({ passwordHash, lastSeenTimeMs }: AccountRow): boolean {
  return passwordHash === '' && lastSeenTimeMs === undefined;
}

/** Ignores the empty fields that an import will fill, and the number that distinguishes namesakes. */
function hasOtherProfile(row: AccountRow, user: ImportedUser): boolean {
  const given = toProfileDetails(user);
  const username = deriveUsername(user.username);
  return (
    (row.username !== username && row.username.replace(/-\d+$/, '') !== username) ||
    row.displayName !==
      buildAccountRow({ ...row, displayName: toDisplayName(user) }, 0).displayName ||
    (['title', 'timeZone'] as const).some((field) =>
      row.details[field]
        ? row.details[field] !== given[field]
        : given[field] !== undefined && !isUnclaimed(row),
    )
  );
}

function toDisplayName({ displayName }: ImportedUser): string {
  return truncateLine(text(utf8(displayName)), DISPLAY_NAME_MAX);
}

/** Returns a version 7 UUID with a timestamp of 0, which is only used for imported accounts. */
export function deriveImportedUserId(source: string, key: string): UserId {
  const hash = createHash('sha256').update(`parley.import.person.v1\0${source}\0${key}`).digest();
  const raw = new Uint8Array(hash.subarray(0, 16));
  raw.fill(0, 0, 6);
  raw[6] = ((raw[6] ?? 0) & 15) | 0x70;
  raw[8] = ((raw[8] ?? 0) & 63) | 0x80;
  return parseUserId(encodeId('usr', raw), 'key');
}

/** Returns the existing account with exactly this username. Bots and deleted users never match an existing account. */
async function findMatchingAccount(
  { accounts }: Pick<ImportDependencies, 'accounts'>,
  { username, bot, gone, distinct }: ImportedUser,
): Promise<AccountRow | undefined> {
  if (bot || gone || distinct === true || deriveUsername(username) !== username) return undefined;
  const found = await accounts.findByUsername(username);
  // An earlier import may have merged the person with an account that was erased since.
  return found?.kind === 'person' || found?.kind === 'deleted' ? found : undefined;
}

async function createAccount(
  { accounts, administration, clock }: ImportDependencies,
  userId: UserId,
  user: ImportedUser,
): Promise<ImportedAccount> {
  const name = deriveUsername(user.username);
  const displayName = toDisplayName(user);
  for (let i = 1; i <= NAMESAKES_MAX; i++) {
    const username = i === 1 ? name : `${name.slice(0, USERNAME_MAX - `-${i}`.length)}-${i}`;
    const given = { username, displayName, passwordHash: '' };
    const row = { ...buildAccountRow(given, clock.nowMs()), userId };
    const outcome = await accounts.insertAccount(
      user.bot ? { ...row, kind: 'bot' } : row,
      undefined,
    );
    if (outcome === 'made') {
      if (user.gone) await administration.setDisabled(userId, clock.nowMs());
      return { userId, username, made: true };
    }
    const [raced] = await accounts.findAccounts([userId]);
    if (raced !== undefined) return { userId, username: raced.username, made: false };
  }
  throw new ParleyError('USERNAME_TAKEN', `cannot find an available username for ${name}`);
}

/** Returns the closest valid username. */
export function deriveUsername(given: string): string {
  const plain = normalizeUnicode(given, 'NFKD').replace(/\p{M}/gu, '').toLowerCase();
  const name = plain.replace(/[^a-z0-9._-]+/g, '-').replace(/^-+|-+$/g, '');
  if (name === '') return 'user';
  return name.length < USERNAME_MIN ? `user-${name}` : name.slice(0, USERNAME_MAX);
}
