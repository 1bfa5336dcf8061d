/** Stores the invitations of imported accounts in PostgreSQL. Addresses are encrypted at rest. */
import type { UserId } from '../../../../core/ids.ts';
import { DAY } from '../../../../core/units.ts';
import type { Database, Row, Statement, Value } from '../../../../platform/database/database.ts';
import type { FieldCipher } from '../../../../platform/database/field-cipher.ts';
import { runShortTransaction } from '../../../../platform/database/migrate.ts';
import {
  readBytes,
  readNumber,
  readOptionalTime,
  readText,
  readUserId,
  toUuid,
} from '../../../../platform/database/rows.ts';
import { readNames } from '../users/name-columns.ts';
import {
  buildClaimableCheck,
  buildCreatorCheck,
  buildJoinUpdate,
  CAN_SIGN_IN,
  encryptContent,
  HAS_ARRIVED,
  hashEmail,
  IS_SUSPENDED,
  IS_USABLE,
  LEASE_END,
  MAIL_LEASE,
  toOptionalUuid,
  type InviteEmail,
} from './pg-invite-queue.ts';
import { CONTEXTS } from '../cipher-contexts.ts';
import { buildLeaseRecords, recordLeases } from '../../../../platform/jobs/lease-records.ts';

/** See `Claim` in claims.proto. */
export interface ClaimRecord {
  readonly userId: UserId;
  readonly username: string;
  readonly displayName: string;
  readonly email: string;
  readonly state: 'arrived' | 'failed' | (typeof LINK_STATES)[number] | 'revoked' | 'new';
  readonly mailTimeMs: number | undefined;
  readonly mailError: string;
  readonly mailExplanation: string;
  readonly queued: boolean;
  readonly confirmed: boolean;
}

/** See `ListClaimsResponse` in claims.proto. */
export type ClaimCounts = Readonly<Record<'total' | 'arrived' | 'queued' | 'failed', number>>;

interface Recipient {
  readonly username: string;
  readonly email: string;
  /** Lets `enqueue` detect that the address has changed. */
  readonly encryptedEmail: Uint8Array;
}

export interface QueueOptions {
  /** Skips a user who has a valid link that was emailed at this time or later. */
  readonly mailedBeforeMs: number;
  /** True if the caller sends the email itself. */
  readonly isLeased: boolean;
}

interface OldQueueEntry {
  readonly userId: UserId;
  readonly language: string;
  readonly workspaceName: string;
}

export interface ClaimCode {
  readonly userId: UserId;
  readonly codeHash: Uint8Array;
  readonly timeMs: number;
  readonly creatorId: UserId | undefined;
}

const LINK_STATES = ['mailed', 'linked', 'suspended', 'expired'] as const;
export const CLAIM_TTL_MS: number = 30 * DAY;
const EXPIRY = `now() + interval '${CLAIM_TTL_MS / 1000} s'`;

/** The IDs of imported accounts have the timestamp 0. */
export const HAS_IMPORTED_ID = `users.user_id < '00000000-0001-0000-0000-000000000000'`;
/** A condition on `users`. */
export const IS_UNCLAIMED: string = `(${HAS_IMPORTED_ID} and ${CAN_SIGN_IN} and not ${HAS_ARRIVED})`;

const IS_DELIVERED = `${IS_USABLE} and mail_due_at is null and coalesce(mail_error, '') = ''`;
const IS_UNUSED = 'uses_left > 0 and revoked_at is null';
/** Accounts that older versions imported have no row in `account_claims`. `q` is the queued or failed email. */
const INVITEES = `users left join account_claims c using (user_id)
  left join lateral (select mail_due_at, mail_error, mail_explanation from signup_codes s
    where s.user_id = users.user_id and ${IS_UNUSED}
      and case when mail_due_at is null then mail_error <> '' else ${IS_USABLE} end limit 1) q on true
  where ${CAN_SIGN_IN} and user_id in
    (select user_id from users where ${HAS_IMPORTED_ID} union select user_id from account_claims)`;
/** Version 0.5.0 queues emails and records their errors in `account_claims`. */
const MAIL_ERROR = 'coalesce(q.mail_error, c.mail_error)';
const MAIL_DUE_AT = 'coalesce(q.mail_due_at, c.mail_due_at)';
export const DUE_IN_OLD_QUEUE = 'account_claims where mail_due_at <= now()';
export const FAILED_INVITEES: string = `${INVITEES} and ${MAIL_ERROR} <> '' and not ${HAS_ARRIVED}`;
const COLUMNS = `user_id, username, display_name, profile_pic_url, status_text, sealed,
  encrypted_email, mailed_at, ${MAIL_ERROR} as mail_error, revoked_at, ${HAS_ARRIVED} as has_arrived,
  coalesce(q.mail_explanation, c.mail_explanation) as mail_explanation, ${MAIL_DUE_AT} as mail_due_at, is_confirmed,
  (select case when bool_or(is_mailed and ${IS_DELIVERED}) then 'mailed' when bool_or(${IS_DELIVERED}) then 'linked'
      when bool_or(${IS_SUSPENDED}) then 'suspended' when bool_or(expires_at <= now()) then 'expired' end
    from signup_codes s where s.user_id = users.user_id and ${IS_UNUSED}) as link_state`;
/** Repeated downloads must not grow the table without limit. Emailed codes are counted separately. */
const CODES_MAX = 10;
/** A condition on `account_claims c`. */
const IS_ADDRESSABLE = `length(encrypted_email) > 0 and ${buildClaimableCheck('c.user_id')}`;
/** Unlike null, this value keeps a later import from restoring an address that an admin removed. */
const REMOVED_EMAIL = Buffer.alloc(0);

const COUNT: Statement = {
  name: 'claims_count',
  text: `select count(*) as total, count(*) filter (where ${HAS_ARRIVED}) as arrived,
    count(${MAIL_DUE_AT}) as queued, count(*) filter (where ${MAIL_ERROR} <> '' and not ${HAS_ARRIVED}) as failed
    from ${INVITEES}`,
  isRead: true,
};
const AWAITED = `users left join account_claims using (user_id) where ${IS_UNCLAIMED} and revoked_at is null`;
const HAS_AWAITED: Statement = {
  name: 'claims_has_awaited',
  text: `select 1 from ${AWAITED} limit 1`,
  isRead: true,
};
/** User IDs sort by creation time, below the IDs of applications' users. */
const LIST_NEWCOMERS: Statement = {
  name: 'claims_newcomers',
  text: `select * from (select user_id, username, display_name, profile_pic_url, status_text, sealed, created_at from users
      where ${CAN_SIGN_IN} and not ${HAS_IMPORTED_ID} and user_id < 'a0000000-0000-0000-0000-000000000000'
      order by user_id desc limit 20) newest
    where created_at >= (select min(created_at) from ${AWAITED}) order by user_id desc`,
  isRead: true,
};
const LIST: Statement = {
  name: 'claims_list',
  text: `select ${COLUMNS} from ${INVITEES} and ($1::uuid is null or user_id > $1)
    order by user_id limit $2`,
  isRead: true,
};
const FIND: Statement = {
  name: 'claims_find',
  text: `select ${COLUMNS} from ${INVITEES} and user_id = $1`,
  isRead: true,
};
const HAS_OTHER_EMAIL: Statement = {
  name: 'claims_has_other_email',
  text: 'select 1 from account_claims where user_id = $1 and email_hash <> $2',
  isRead: true,
};
/** The row lock ensures that no write follows an erasure. */
const REGISTER: Statement = {
  name: 'claims_register',
  text: `insert into account_claims as c (user_id, encrypted_email, email_hash)
    select user_id, case when not ${HAS_ARRIVED} then $2::bytea end, $3::bytea
    from users where user_id = $1 and kind = 'person' for share
    on conflict (user_id) do update set encrypted_email = excluded.encrypted_email,
      email_hash = coalesce(excluded.email_hash, c.email_hash), is_confirmed = false
      where c.encrypted_email is null`,
};
const SET_SOURCE: Statement = {
  name: 'claims_set_source',
  text: 'update account_claims set source_hash = sha256($2) where user_id = any($1::uuid[]) and source_hash is null',
};
const LIST_BY_SOURCE: Statement = {
  name: 'claims_by_source',
  text: `select user_id from account_claims join users using (user_id)
    where source_hash = sha256($1) and ${CAN_SIGN_IN} and ($2::uuid is null or user_id > $2)
    order by user_id limit $3`,
  isRead: true,
};
const COMPARE_SOURCE: Statement = {
  name: 'claims_compare_source',
  text: `select case when source_hash = sha256($2) then 'same' else 'other' end as source
    from account_claims where user_id = $1 and source_hash is not null`,
  isRead: true,
};
const OLDEST_CODES = `select code_hash from signup_codes join target using (user_id, is_mailed)
  where mail_due_at is null order by created_at desc offset ${CODES_MAX - 1}`;
const ADD_CODE: Statement = {
  name: 'claims_add_code',
  text: `with target as (select $1::uuid as user_id, false as is_mailed
      where ${buildClaimableCheck('$1')} and ${buildCreatorCheck('$4')}),
    pruned as (delete from signup_codes where code_hash in (${OLDEST_CODES}))
    insert into signup_codes (code_hash, uses_left, uses, created_at, created_by, user_id, expires_at)
    select $2, 1, 1, $3, $4, user_id, ${EXPIRY} from target returning user_id`,
};
const FIND_RECIPIENT: Statement = {
  name: 'claims_find_recipient',
  text: `select user_id, username, display_name, profile_pic_url, status_text, sealed, encrypted_email
    from users join account_claims using (user_id) where user_id = $1`,
  isRead: true,
};
/** Replaces a failed, suspended or expired email, and keeps a queued one. The insert reads `pruned`, so that the delete runs first. */
const buildEnqueue = (): Statement => ({
  name: 'claims_enqueue',
  text: `with target as (update account_claims c set mail_due_at = null, mail_error = ''
      where user_id = $1 and encrypted_email = $5 and ${IS_ADDRESSABLE} and ${buildCreatorCheck('$4')}
        and not exists (select from signup_codes s where s.user_id = $1 and is_mailed and ${IS_DELIVERED}
          and coalesce(c.mailed_at, s.created_at) >= $7)
      returning user_id, true as is_mailed),
    pruned as (delete from signup_codes where user_id in (select user_id from target)
      and (mail_error <> '' or revoked_at is not null or (mail_due_at is not null and not ${IS_USABLE})
        or code_hash in (${OLDEST_CODES})) returning 1),
    stored as (insert into signup_codes (code_hash, uses_left, uses, created_at, created_by, user_id, is_mailed,
        encrypted_content, mail_due_at, mail_deferrals, mail_error, mail_explanation, expires_at)
      select $2, 1, 1, $3, $4, user_id, true, $6, case when $8::boolean then ${LEASE_END} else now() end, 0, '', '', ${EXPIRY}
      from target, (select count(*) from pruned) p
      on conflict (user_id) where mail_due_at is not null do nothing
      returning case when $8 then mail_due_at end as lease_time)${buildLeaseRecords('stored', MAIL_LEASE)}
    select from target where not $8 or exists (select from stored)`,
});
/** If this node fails, the entry becomes due again. */
const TAKE_OLD_ENTRY: Statement = {
  name: 'claims_take_queued',
  text: `update account_claims c set mail_due_at = case when ${IS_ADDRESSABLE} then ${LEASE_END} end
    where user_id = (select user_id from ${DUE_IN_OLD_QUEUE} order by mail_due_at limit 1 for update skip locked)
    returning user_id, mail_language, mail_workspace, mail_due_at as lease_time`,
};
const CONFIRM: Statement = {
  name: 'claims_confirm',
  text: `update account_claims c set is_confirmed = true, revoked_at = null
    where user_id = any($1::uuid[]) and ${IS_ADDRESSABLE} returning user_id`,
};
const FIND_CONFIRMED: Statement = {
  name: 'claims_find_confirmed',
  text: `select encrypted_email from account_claims c where user_id = $1 and is_confirmed and ${IS_ADDRESSABLE}`,
  isRead: true,
};
const FINISH: Statement = {
  name: 'claims_finish',
  text: `with codes as (delete from signup_codes where user_id = $1 returning code_hash, is_mailed),
    joined as (${buildJoinUpdate('(select email_hash from account_claims where user_id = $1)')}),
    cleared as (update account_claims set encrypted_email = null where user_id = $1)
    select encrypted_email from account_claims
    where user_id = $1 and exists (select from codes where code_hash = $2 and is_mailed)`,
};
const RESET = `update account_claims set mailed_at = null, mail_error = '', sending_until = null,
  old_codes_ended = true, mail_due_at = null, is_confirmed = false`;
/** Returns the SQL condition that `user` was imported with an email address that has been confirmed. */
export const buildHasConfirmedEmail = (user: string): string => `exists (
  select from account_claims c where c.user_id = ${user} and is_confirmed and length(encrypted_email) > 0)`;

export class PgClaims {
  readonly #database: Database;
  readonly #cipher: FieldCipher;

  constructor(database: Database, cipher: FieldCipher) {
    this.#database = database;
    this.#cipher = cipher;
  }

  /** Records that an import included the account. The address is stored only if the account is unclaimed and has none. */
  async register(userId: UserId, email: string): Promise<void> {
    const values = [toUuid('usr', userId), this.#encrypt(userId, email), this.#hash(email)];
    await this.#database.query(REGISTER, values);
  }

  async setSource(userIds: readonly UserId[], source: string): Promise<void> {
    const ids = userIds.map((id) => toUuid('usr', id));
    await this.#database.query(SET_SOURCE, [ids, Buffer.from(source)]);
  }

  /** Lists the active accounts that imports of this source created. */
  async listBySource(source: string, after: UserId | undefined, limit: number): Promise<UserId[]> {
    const values = [Buffer.from(source), toOptionalUuid(after), limit];
    return (await this.#database.query(LIST_BY_SOURCE, values)).map((row) => readUserId(row));
  }

  /** Returns `same`, `other`, or '' if no source is recorded, as after an import by an earlier release. */
  async compareSource(userId: UserId, source: string): Promise<string> {
    const values = [toUuid('usr', userId), Buffer.from(source)];
    const [row] = await this.#database.query(COMPARE_SOURCE, values);
    return row === undefined ? '' : readText(row, 'source');
  }

  async hasOtherEmail(userId: UserId, email: string): Promise<boolean> {
    const values = [toUuid('usr', userId), this.#hash(email)];
    return (await this.#database.query(HAS_OTHER_EMAIL, values)).length > 0;
  }

  async count(): Promise<ClaimCounts> {
    const [row = {}] = await this.#database.query(COUNT, []);
    return {
      total: readNumber(row, 'total'),
      arrived: readNumber(row, 'arrived'),
      queued: readNumber(row, 'queued'),
      failed: readNumber(row, 'failed'),
    };
  }

  /** Whether an imported account is unclaimed, and its invitation has not been revoked. */
  async hasAwaited(): Promise<boolean> {
    return (await this.#database.query(HAS_AWAITED, [])).length > 0;
  }

  /** See `ListClaimsResponse.newcomers` in claims.proto. */
  async listNewcomers(): Promise<readonly string[]> {
    return (await this.#database.query(LIST_NEWCOMERS, [])).map((row) => {
      const { username, displayName } = readNames(this.#cipher, row);
      return displayName === '' ? username : `${displayName} (${username})`;
    });
  }

  async list(after: UserId | undefined, limit: number): Promise<readonly ClaimRecord[]> {
    const values = [after === undefined ? null : toUuid('usr', after), limit];
    return (await this.#database.query(LIST, values)).map((row) => this.#toRecord(row));
  }

  async find(userId: UserId): Promise<ClaimRecord | undefined> {
    const [row] = await this.#database.query(FIND, [toUuid('usr', userId)]);
    return row && this.#toRecord(row);
  }

  /** Returns false if the account has a password, uses single sign-on, or cannot sign in. */
  async addCode(code: ClaimCode): Promise<boolean> {
    return (await this.#database.query(ADD_CODE, toValues(code))).length === 1;
  }

  async findRecipient(userId: UserId): Promise<Recipient | undefined> {
    const [row] = await this.#database.query(FIND_RECIPIENT, [toUuid('usr', userId)]);
    const email = decryptClaimEmail(this.#cipher, userId, row);
    if (row === undefined || email === undefined) return undefined;
    const { username } = readNames(this.#cipher, row);
    return { username, email, encryptedEmail: readBytes(row, 'encrypted_email') };
  }

  /** Returns false if the user was skipped, or if a lease was requested and another email is queued. */
  async enqueue(
    invite: ClaimCode & InviteEmail,
    { encryptedEmail }: Recipient,
    { mailedBeforeMs, isLeased }: QueueOptions,
  ): Promise<boolean> {
    const content = encryptContent(this.#cipher, invite);
    const values = [
      ...toValues(invite),
      encryptedEmail,
      content,
      new Date(mailedBeforeMs),
      isLeased,
    ];
    return (await this.#database.query(buildEnqueue(), values)).length === 1;
  }

  /** Leases an email that version 0.5.0 queued, or drops it if its user can no longer be invited. */
  async takeOldEntry(): Promise<OldQueueEntry | undefined> {
    const text = recordLeases(TAKE_OLD_ENTRY.text, { ...MAIL_LEASE, table: 'account_claims' });
    const [row] = await this.#database.query({ ...TAKE_OLD_ENTRY, text }, []);
    if (row === undefined) return undefined;
    return {
      userId: readUserId(row),
      language: readText(row, 'mail_language'),
      workspaceName: readText(row, 'mail_workspace'),
    };
  }

  /** Returns the number of these users who now have a confirmed address. */
  async confirm(userIds: readonly UserId[]): Promise<number> {
    return (await this.#database.query(CONFIRM, [userIds.map((id) => toUuid('usr', id))])).length;
  }

  /** Returns the address of an enabled, unclaimed account, if an admin has confirmed it. */
  async findConfirmedEmail(userId: UserId): Promise<string | undefined> {
    const [row] = await this.#database.query(FIND_CONFIRMED, [toUuid('usr', userId)]);
    return decryptClaimEmail(this.#cipher, userId, row);
  }

  /** Invalidates all of the account's codes. */
  revoke(userId: UserId, timeMs: number): Promise<void> {
    return this.#reset(userId, 'revoked_at = $2', new Date(timeMs));
  }

  /** Also invalidates all of the account's codes. */
  setEmail(userId: UserId, email: string): Promise<void> {
    const assignments = 'encrypted_email = $2, email_hash = $3, revoked_at = null';
    return this.#reset(
      userId,
      assignments,
      this.#encrypt(userId, email) ?? REMOVED_EMAIL,
      this.#hash(email),
    );
  }

  /** Deletes the address and the codes. Returns the address if the code that claimed the account was sent there. */
  async finish(userId: UserId, codeHash: Uint8Array): Promise<string | undefined> {
    const [row] = await this.#database.query(FINISH, [toUuid('usr', userId), codeHash]);
    return decryptClaimEmail(this.#cipher, userId, row);
  }

  /** The update waits for a concurrent `enqueue`, so the separate delete also sees that call's code. */
  async #reset(userId: UserId, assignments: string, ...values: Value[]): Promise<void> {
    const id = toUuid('usr', userId);
    await this.register(userId, '');
    await runShortTransaction(this.#database, async (session) => {
      await session.run(`${RESET}, ${assignments} where user_id = $1`, [id, ...values]);
      await session.run('delete from signup_codes where user_id = $1', [id]);
    });
  }

  #toRecord(row: Row): ClaimRecord {
    const userId = readUserId(row);
    const { username, displayName } = readNames(this.#cipher, row);
    const state = getState(row);
    const hasMail = state === 'arrived' || row['link_state'] === 'mailed';
    return {
      ...{ userId, username, displayName, state },
      email: state === 'arrived' ? '' : (decryptClaimEmail(this.#cipher, userId, row) ?? ''),
      mailTimeMs: hasMail ? readOptionalTime(row, 'mailed_at') : undefined,
      mailError: state === 'failed' ? readText(row, 'mail_error') : '',
      mailExplanation: state === 'failed' ? readText(row, 'mail_explanation') : '',
      queued: state !== 'arrived' && row['mail_due_at'] !== null,
      confirmed: state !== 'arrived' && row['is_confirmed'] === true,
    };
  }

  #encrypt(userId: UserId, email: string): Uint8Array | null {
    return email === '' ? null : this.#cipher.seal(CONTEXTS.claimEmail(userId), email);
  }

  #hash(email: string): Uint8Array | null {
    return email === '' ? null : hashEmail(this.#cipher, email);
  }
}

export function decryptClaimEmail(
  cipher: FieldCipher,
  userId: UserId,
  row: Row | undefined,
): string | undefined {
  const bytes = row?.['encrypted_email'];
  if (!(bytes instanceof Uint8Array) || bytes.length === 0) return undefined;
  return String(cipher.open(CONTEXTS.claimEmail(userId), bytes));
}

function toValues({ userId, codeHash, timeMs, creatorId }: ClaimCode): Value[] {
  return [toUuid('usr', userId), codeHash, new Date(timeMs), toOptionalUuid(creatorId)];
}

function getState(row: Row): ClaimRecord['state'] {
  if (row['has_arrived'] === true) return 'arrived';
  if (row['mail_error']) return 'failed';
  const linkState = LINK_STATES.find((state) => state === row['link_state']);
  return linkState ?? (row['revoked_at'] === null ? 'new' : 'revoked');
}
