/**
 * PostgreSQL queries for the admin commands. List methods return up to `limit` items following the key `after` ('' to
 * start from the beginning).
 */
import { BUILT_IN, BUILT_IN_NAME } from '../../../../core/rules/application.ts';
import type { SessionId, UserId } from '../../../../core/ids.ts';
import { respellName } from '../../../../core/portable/search/name-search.ts';
import { LOCKED_LINKS } from './account-state.ts';
import { runGuarded, type AdminGuard } from './last-admin.ts';
import { UserDirectory, type DirectoryEntry } from './user-directory.ts';
import type { AppReference } from '../app-users/app-user-rules.ts';
import type { ServiceToken, UserKind, UserRole } from '../contract.ts';
import type { ListedSession, OnDisabled } from '../ports.ts';
import type { FieldCipher } from '../../../../platform/database/field-cipher.ts';
import type { Database, Row, Statement } from '../../../../platform/database/database.ts';
import {
  readExternal,
  readNames,
  hashExternalId,
  hashQuery,
  hashUsername,
} from './name-columns.ts';
import { IS_UNCLAIMED } from '../invitations/pg-claims.ts';
import {
  CLEAR_MAIL,
  DELIVERY_COLUMNS,
  hashEmail,
  INVITE_ID,
  IS_OPEN,
  IS_PENDING,
  IS_SUSPENDED,
  readDelivery,
  toOptionalUuid,
  type InviteDelivery,
} from '../invitations/pg-invite-queue.ts';
import { LOCK_CAUSES, type LockCause } from '../sign-in/sso/pg-provider-links.ts';
import { toServiceToken, TOKEN_COLUMNS } from '../service-tokens/pg-service-tokens.ts';
import { toListedSession } from '../sessions/pg-sessions.ts';
import { matchesName } from '../profiles/pg-user-words.ts';
import {
  readId,
  readNumber,
  readEnum,
  readOptionalTime,
  readText,
  readTime,
  readUserId,
  toUuid,
} from '../../../../platform/database/rows.ts';
import { readStorageUsage, writeQuota, type StorageUsage } from '../../../media/quota.ts';
import { APPLICATION_BY_NAME } from '../../applications/application-table.ts';

interface Page {
  readonly after: string;
  readonly limit: number;
}

export interface UserPage {
  /** Start after this user, or from the beginning if undefined. */
  readonly after: UserId | undefined;
  readonly limit: number;
  /** Part of a name, folded with `foldName`. An empty string matches all users. */
  readonly search: string;
  /** Also lists the users with this address. */
  readonly email?: string | undefined;
  readonly disabledOnly: boolean;
  readonly unclaimedOnly?: boolean;
  readonly lockedOnly?: boolean;
  /** Ignored if there are too many names to decrypt. */
  readonly sortByName?: boolean;
}

type UserSelector = { userId: UserId } | { username: string } | AppReference;

/** The operator's view of a user. */
export interface UserRecord {
  readonly userId: UserId;
  readonly kind: UserKind;
  readonly username: string;
  readonly displayName: string;
  readonly createTimeMs: number;
  readonly lastSeenTimeMs: number | undefined;
  readonly disableTimeMs: number | undefined;
  readonly role: UserRole;
  /** Present only if an application manages the account. */
  readonly externalId?: string;
  /** Present only for an active imported account that has not been claimed. */
  readonly unclaimed?: boolean;
  readonly pictureMediaId?: string;
  /** Present only while SSO locks an account that is not disabled. */
  readonly lockTimeMs?: number;
  readonly lockCause?: LockCause;
}

/** An invite for PARLEY_SIGNUP=invite, without its code. */
export interface InviteRecord extends InviteDelivery {
  /** A prefix of the code's hash, which identifies the code without revealing it. */
  readonly inviteId: string;
  /** Undefined if the invite was created by a version that did not record this. */
  readonly uses: number | undefined;
  readonly usesLeft: number;
  readonly createTimeMs: number;
  readonly revokeTimeMs: number | undefined;
  readonly expireTimeMs: number | undefined;
  readonly creatorId: UserId | undefined;
  readonly suspended: boolean;
  readonly mailed: boolean;
  /** True if the invite has not ended, and creates accounts instead of opening an imported one. */
  readonly isOpenSignup: boolean;
}

/** See `ListInvitesRequest` in admin.proto. */
export interface InviteFilter {
  readonly withoutClaims?: boolean;
  readonly hasEmail?: boolean | undefined;
  readonly openOnly?: boolean;
  readonly withoutEndedEmails?: boolean;
}

const COUNT: Statement = {
  name: 'admin_users_count',
  text: "select count(*) as total, count(suspended_at) as disabled from users where kind <> 'deleted'",
  isRead: true,
};

const OWN_LOCK = `from ${LOCKED_LINKS} and p.user_id = users.user_id limit 1`;
/** Version 0.6.0 records no cause. */
const LOCK_CAUSE = `coalesce(lock_cause, case when limited_since is null then 'revoked' else 'expired' end)`;
const USER_COLUMNS = `user_id, kind, username, display_name, profile_pic_url, status_text, sealed, created_at,
  last_seen_at, suspended_at, role, external_sealed, picture_media_id, ${IS_UNCLAIMED} as is_unclaimed,
  (select coalesce(locked_at, now()) ${OWN_LOCK}) as locked_at, (select ${LOCK_CAUSE} ${OWN_LOCK}) as lock_cause`;
const BY_ID: Statement = {
  name: 'admin_user_by_id',
  text: `select ${USER_COLUMNS} from users where user_id = $1 and kind <> 'deleted'`,
  isRead: true,
};
const BY_IDS: Statement = {
  name: 'admin_users_by_ids',
  text: `select ${USER_COLUMNS} from unnest($1::uuid[]) with ordinality as wanted (user_id, place)
    join users using (user_id)
    where (not $2::boolean or suspended_at is not null) and kind <> 'deleted' order by place`,
  isRead: true,
};
const BY_USERNAME: Statement = {
  name: 'admin_user_by_username',
  text: `select ${USER_COLUMNS} from users
    where (username = $1 or username_key = $2) and kind <> 'deleted'`,
  isRead: true,
};
const BY_EXTERNAL_ID: Statement = {
  name: 'admin_user_by_external_id',
  text: `select ${USER_COLUMNS} from users where external_key = $1`,
  isRead: true,
};
/** An imported account has only the address of its invitation until its user claims it. */
const BY_EMAIL: Statement = {
  name: 'admin_users_by_email',
  text: `select ${USER_COLUMNS} from users where kind <> 'deleted' and user_id in (
    select user_id from user_mails where address_hash = $1
    union select user_id from account_claims where email_hash = $1 and encrypted_email is not null)`,
  isRead: true,
};
const LIST_USERS: Statement = {
  name: 'admin_users_list',
  text: `select ${USER_COLUMNS} from users
    where user_id > $1 and (not $2::boolean or suspended_at is not null) and kind <> 'deleted'
    order by user_id limit $3`,
  isRead: true,
};
/** Names that are not encrypted yet do not have hashes. */
const LIST_BEGUN: Statement = {
  name: 'admin_users_begun',
  text: `select ${USER_COLUMNS} from users
    where user_id > $1 and (not $2::boolean or suspended_at is not null) and kind <> 'deleted'
      and (sealed is null or beginnings @> $4::bigint[] or beginnings @> $5::bigint[])
    order by user_id limit $3`,
  isRead: true,
};
/** Limitation: if there are more accounts than this, a search only matches at the start of a name part, and as it is spelled. */
const OPENED_MAX = 10_000;
const ARE_MANY: Statement = {
  name: 'admin_users_many',
  text: `select 1 from users offset ${OPENED_MAX} limit 1`,
  isRead: true,
};
/** Leaves `updated_at` unchanged, because a point-in-time restore would otherwise undo earlier profile edits. */
const DISABLE: Statement = {
  name: 'admin_user_disable',
  text: `update users set suspended_at = $2, version = version + 1
    where user_id = $1 and suspended_at is null returning user_id`,
};
const ENABLE: Statement = {
  name: 'admin_user_enable',
  text: `update users set suspended_at = null, enabled_at = now(), version = version + 1
    where user_id = $1 and suspended_at is not null returning user_id`,
};
/** The user's devices are notified, just like for any other profile change. */
const SET_ROLE: Statement = {
  name: 'admin_user_role',
  // Setup links must stay invalid even if this admin is later demoted or erased.
  text: `with ended as (delete from setup_codes where $2::text = 'admin')
    update users set role = $2, updated_at = $3, version = version + 1
    where user_id = $1 and role <> $2 and ($2 = '' or kind = 'person') returning user_id`,
};

/** Ids start with a timestamp, so the newest sign-in has the highest id. */
const LIST_SESSIONS: Statement = {
  name: 'admin_sessions_list',
  text: `select s.session_id, s.user_id, s.device_id, s.refresh_count, s.rotated_at,
    s.refresh_expires_at, s.expires_at, s.created_at, s.last_seen_at, s.revoked_at,
    d.name, d.platform, d.sealed from sessions s left join devices d on d.device_id = s.device_id
    where s.user_id = $1 and s.revoked_at is null and s.refresh_expires_at > $2 and s.expires_at > $2
      and ($3::uuid is null or s.session_id < $3)
    order by s.session_id desc limit $4`,
  isRead: true,
};

const INVITE_COLUMNS = `${INVITE_ID} as invite_id, uses, uses_left, created_at, revoked_at, expires_at, created_by,
  ${IS_SUSPENDED} as is_suspended, is_mailed, user_id is null and ${IS_OPEN} as is_open_signup, ${DELIVERY_COLUMNS}`;
const FIND_INVITE: Statement = {
  name: 'admin_invites_find',
  text: `select ${INVITE_COLUMNS} from signup_codes where ${INVITE_ID} = $1`,
  isRead: true,
};
const LIST_INVITES: Statement = {
  name: 'admin_invites_list',
  text: `select ${INVITE_COLUMNS} from signup_codes
    where not ($3::boolean and user_id is not null) and ($1 = '' or (created_at, code_hash) <
      (select created_at, code_hash from signup_codes where ${INVITE_ID} = $1))
      and ($4::boolean is null or $4 = ${IS_PENDING})
      and ($5::uuid is null or created_by = $5) and (not ($6::boolean or ($7::boolean and is_mailed)) or ${IS_OPEN})
    order by created_at desc, code_hash desc limit $2`,
  isRead: true,
};
const REVOKE_INVITE: Statement = {
  name: 'admin_invites_revoke',
  text: `update signup_codes set revoked_at = $2, ${CLEAR_MAIL} where ${INVITE_ID} = $1 and revoked_at is null
    returning code_hash`,
};

const LIST_TOKENS: Statement = {
  name: 'admin_tokens_list',
  text: `select ${TOKEN_COLUMNS} from service_tokens where $1::uuid is null or token_id > $1
    order by token_id limit $2`,
  isRead: true,
};

/** The batch size for scanning names. The scan runs here because only this process can decrypt them. */
const USERS_READ = 1_000;
const FIRST_ID = '00000000-0000-0000-0000-000000000000';

export class PgAdministration {
  readonly #database: Database;
  readonly #sealer: FieldCipher;
  readonly #directory: UserDirectory;
  readonly #onDisabled: OnDisabled | undefined;

  constructor(database: Database, sealer: FieldCipher, onDisabled?: OnDisabled) {
    this.#onDisabled = onDisabled;
    this.#database = database;
    this.#sealer = sealer;
    this.#directory = new UserDirectory(database, sealer);
  }

  async countUsers(): Promise<{ readonly total: number; readonly disabled: number }> {
    const [row = {}] = await this.#database.query(COUNT, []);
    return { total: readNumber(row, 'total'), disabled: readNumber(row, 'disabled') };
  }

  async findUser(by: UserSelector): Promise<UserRecord | undefined> {
    const [row] =
      'userId' in by
        ? await this.#database.query(BY_ID, [toUuid('usr', by.userId)])
        : 'externalId' in by
          ? await this.#findByExternalId(by)
          : await this.#database.query(BY_USERNAME, [
              by.username,
              hashUsername(this.#sealer, by.username),
            ]);
    return row === undefined ? undefined : toUserRecord(row, this.#sealer);
  }

  async #findByExternalId({ application, externalId }: AppReference): Promise<readonly Row[]> {
    let id = BUILT_IN;
    if (application !== BUILT_IN_NAME) {
      const [row] = await this.#database.query(APPLICATION_BY_NAME, [application]);
      if (row === undefined) return [];
      id = readNumber(row, 'application_id');
    }
    return this.#database.query(BY_EXTERNAL_ID, [hashExternalId(this.#sealer, id, externalId)]);
  }

  /** Lists users in sign-up order by default. */
  async listUsers(page: UserPage): Promise<readonly UserRecord[]> {
    const needsNames = page.sortByName === true || page.search !== '';
    if (!needsNames || (await this.#database.query(ARE_MANY, [])).length > 0)
      return (await this.#findUsers(page)).slice(0, page.limit);
    const uuids = await this.#searchDirectory(page);
    const found: UserRecord[] = [];
    // The first batch fills the page, unless a filter drops some users.
    for (let size = page.limit; uuids.length > 0 && found.length < page.limit; size = USERS_READ) {
      const rows = await this.#database.query(BY_IDS, [uuids.splice(0, size), page.disabledOnly]);
      const users = rows.map((row) => toUserRecord(row, this.#sealer));
      found.push(...users.filter((user) => matchesFilters(user, page)));
    }
    return found.slice(0, page.limit);
  }

  /** Returns the users after the page's cursor who match its search or address, in the page's order. */
  async #searchDirectory({ after, search, email, sortByName }: UserPage): Promise<string[]> {
    const spellings = respellName(search);
    const addressed = new Set((await this.#findByEmail(email)).map((row) => row['user_id']));
    const isMatch = ({ uuid, searchTexts }: DirectoryEntry): boolean =>
      addressed.has(uuid) ||
      searchTexts.some((text) => spellings.some((spelling) => text.includes(spelling)));
    const last = after === undefined ? FIRST_ID : toUuid('usr', after);
    const all = await this.#directory.list();
    const rest = sortByName
      ? all.slice(all.findIndex(({ uuid }) => uuid === last) + 1)
      : all.filter(({ uuid }) => uuid > last);
    const uuids = rest.filter(isMatch).map(({ uuid }) => uuid);
    return sortByName ? uuids : uuids.sort();
  }

  async #findByEmail(email: string | undefined): Promise<readonly Row[]> {
    if (email === undefined) return [];
    return this.#database.query(BY_EMAIL, [hashEmail(this.#sealer, email)]);
  }

  /** In sign-up order. The result can exceed the page's limit. */
  async #findUsers(page: UserPage): Promise<readonly UserRecord[]> {
    const named = await this.#scanUsers(page);
    if (page.email === undefined) return named;
    const after = page.after === undefined ? FIRST_ID : toUuid('usr', page.after);
    const addressed = (await this.#findByEmail(page.email))
      .filter((row) => readText(row, 'user_id') > after)
      .map((row) => toUserRecord(row, this.#sealer))
      .filter((user) => matchesFilters(user, page));
    const byId = new Map([...named, ...addressed].map((one) => [toUuid('usr', one.userId), one]));
    return [...byId].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, user]) => user);
  }

  async #scanUsers(page: UserPage): Promise<readonly UserRecord[]> {
    const { after, search, disabledOnly, limit } = page;
    const spellings = respellName(search);
    const found: UserRecord[] = [];
    let behind = after === undefined ? FIRST_ID : toUuid('usr', after);
    const { username, words = username } = hashQuery(this.#sealer, search);
    const [list, hashes] = search === '' ? [LIST_USERS, []] : [LIST_BEGUN, [username, words]];
    for (;;) {
      const rows = await this.#database.query(list, [behind, disabledOnly, USERS_READ, ...hashes]);
      for (const row of rows) {
        const user = toUserRecord(row, this.#sealer);
        const isNamed = spellings.some((spelling) => matchesName(user, spelling));
        if (isNamed && matchesFilters(user, page)) found.push(user);
        if (found.length === limit) return found;
      }
      if (rows.length < USERS_READ) return found;
      behind = readText(rows.at(-1) ?? {}, 'user_id');
    }
  }

  /** Disables the account as of `timeMs`, or enables it if undefined. Returns false if nothing changed. */
  async setDisabled(
    userId: UserId,
    timeMs: number | undefined,
    guard?: AdminGuard,
  ): Promise<boolean> {
    const user = toUuid('usr', userId);
    const changed =
      timeMs === undefined
        ? await this.#database.query(ENABLE, [user])
        : await runGuarded(this.#database, userId, guard, (queries) =>
            queries.query(DISABLE, [user, new Date(timeMs)]),
          );
    if (timeMs !== undefined) await this.#onDisabled?.([userId]);
    return changed.length === 1;
  }

  /** Returns false if the user already had this role. */
  async setRole(
    userId: UserId,
    role: UserRole,
    timeMs: number,
    guard?: AdminGuard,
  ): Promise<boolean> {
    const values = [toUuid('usr', userId), role, new Date(timeMs)];
    const rows = await runGuarded(this.#database, userId, guard, (queries) =>
      queries.query(SET_ROLE, values),
    );
    return rows.length === 1;
  }

  getStorageUsage(userId: UserId): Promise<StorageUsage> {
    return readStorageUsage(this.#database, userId);
  }

  /** An undefined value restores the default quota. */
  setQuota(userId: UserId, bytesMax: number | undefined): Promise<void> {
    return writeQuota(this.#database, userId, bytesMax);
  }

  /** Lists active sessions, most recent sign-in first. */
  async listSessions(
    userId: UserId,
    { after, limit }: { readonly after: SessionId | undefined; readonly limit: number },
    timeMs: number,
  ): Promise<readonly ListedSession[]> {
    const behind = after === undefined ? null : toUuid('ses', after);
    const values = [toUuid('usr', userId), new Date(timeMs), behind, limit];
    return (await this.#database.query(LIST_SESSIONS, values)).map((row) =>
      toListedSession(row, this.#sealer),
    );
  }

  /** Newest first. */
  async listInvites(
    page: Page & InviteFilter & { readonly creatorId: UserId | undefined },
  ): Promise<readonly InviteRecord[]> {
    const values = [
      page.after,
      page.limit,
      page.withoutClaims === true,
      page.hasEmail ?? null,
      toOptionalUuid(page.creatorId),
      page.openOnly === true,
      page.withoutEndedEmails === true,
    ];
    return (await this.#database.query(LIST_INVITES, values)).map((row) =>
      toInviteRecord(this.#sealer, row),
    );
  }

  async findInvite(inviteId: string): Promise<InviteRecord | undefined> {
    const [row] = await this.#database.query(FIND_INVITE, [inviteId]);
    return row === undefined ? undefined : toInviteRecord(this.#sealer, row);
  }

  /** Returns false if the invite was already revoked or does not exist. */
  async revokeInvite(inviteId: string, timeMs: number): Promise<boolean> {
    const revoked = await this.#database.query(REVOKE_INVITE, [inviteId, new Date(timeMs)]);
    return revoked.length > 0;
  }

  /** Oldest first. */
  async listServiceTokens({ after, limit }: Page): Promise<readonly ServiceToken[]> {
    const values = [after === '' ? null : after, limit];
    return (await this.#database.query(LIST_TOKENS, values)).map(toServiceToken);
  }
}

function toUserRecord(row: Row, sealer: FieldCipher): UserRecord {
  const { username, displayName } = readNames(sealer, row);
  const external = readExternal(sealer, row);
  return {
    userId: readUserId(row),
    kind: readEnum(row, 'kind', ['person', 'guest', 'bot', 'service', 'deleted']),
    username,
    displayName,
    createTimeMs: readTime(row, 'created_at'),
    lastSeenTimeMs: readOptionalTime(row, 'last_seen_at'),
    disableTimeMs: readOptionalTime(row, 'suspended_at'),
    role: readEnum(row, 'role', ['', 'admin']),
    ...(external && { externalId: external.id }),
    ...(row['locked_at'] !== null && {
      lockTimeMs: readTime(row, 'locked_at'),
      lockCause: readEnum(row, 'lock_cause', LOCK_CAUSES),
    }),
    ...(row['is_unclaimed'] === true && { unclaimed: true }),
    ...(typeof row['picture_media_id'] === 'string' && {
      pictureMediaId: readId('med', row, 'picture_media_id'),
    }),
  };
}

export function matchesFilters(user: UserRecord, page: Omit<UserPage, 'after'>): boolean {
  return (
    (!page.disabledOnly || user.disableTimeMs !== undefined) &&
    (page.unclaimedOnly !== true || user.unclaimed === true) &&
    (page.lockedOnly !== true || user.lockTimeMs !== undefined)
  );
}

function toInviteRecord(cipher: FieldCipher, row: Row): InviteRecord {
  return {
    ...readDelivery(cipher, row),
    inviteId: readText(row, 'invite_id'),
    uses: row['uses'] === null ? undefined : readNumber(row, 'uses'),
    usesLeft: readNumber(row, 'uses_left'),
    createTimeMs: readTime(row, 'created_at'),
    revokeTimeMs: readOptionalTime(row, 'revoked_at'),
    expireTimeMs: readOptionalTime(row, 'expires_at'),
    suspended: row['is_suspended'] === true,
    mailed: row['is_mailed'] === true,
    isOpenSignup: row['is_open_signup'] === true,
    creatorId: row['created_by'] === null ? undefined : readUserId({ user_id: row['created_by'] }),
  };
}
