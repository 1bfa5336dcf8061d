/** Stores the invitations of imported accounts in PostgreSQL. Addresses are encrypted at rest. */
import type { UserId } from '../../../../core/ids.ts';
import type { Database, Row, Statement, Value } from '../../../../platform/database/database.ts';
import type { FieldCipher } from '../../../../platform/database/field-cipher.ts';
import { runShortTransaction } from '../../../../platform/database/migrate.ts';
import {
  readNumber,
  readOptionalTime,
  readText,
  readUserId,
  toUuid,
} from '../../../../platform/database/rows.ts';
import { normalizeEmail, type MailError } from '../sign-in/email.ts';
import { readNames } from './name-columns.ts';

/** See `Claim` in claims.proto. */
export interface ClaimRecord {
  readonly userId: UserId;
  readonly username: string;
  readonly displayName: string;
  readonly email: string;
  readonly state: 'arrived' | 'failed' | 'mailed' | 'linked' | 'revoked' | 'new';
  readonly mailTimeMs: number | undefined;
  readonly mailError: string;
  readonly mailExplanation: string;
  readonly queued: boolean;
  readonly confirmed: boolean;
}

/** See `ListClaimsResponse` in claims.proto. */
export type ClaimCounts = Readonly<Record<'total' | 'arrived' | 'queued' | 'failed', number>>;

export interface MailWording {
  readonly language: string;
  /** Lets the recipients recognize the sender. Empty if the workspace has no name. */
  readonly workspaceName: string;
}

export interface ClaimCode {
  readonly userId: UserId;
  readonly codeHash: Uint8Array;
  readonly timeMs: number;
}

/** The IDs of imported accounts have the timestamp 0. */
export const HAS_IMPORTED_ID = `users.user_id < '00000000-0001-0000-0000-000000000000'`;
const CAN_SIGN_IN = `kind = 'person' and suspended_at is null and external_key is null`;
const HAS_ARRIVED = `(password_hash <> ''
  or exists (select from provider_accounts p where p.user_id = users.user_id))`;
/** A condition on `users`. */
export const IS_UNCLAIMED: string = `(${HAS_IMPORTED_ID} and ${CAN_SIGN_IN} and not ${HAS_ARRIVED})`;

/** Accounts that older versions imported have no row in `account_claims`. */
const INVITEES = `users left join account_claims c using (user_id) where ${CAN_SIGN_IN} and user_id in
  (select user_id from users where ${HAS_IMPORTED_ID} union select user_id from account_claims)`;
export const FAILED_INVITEES: string = `${INVITEES} and mail_error <> '' and not ${HAS_ARRIVED}`;
const COLUMNS = `user_id, username, display_name, profile_pic_url, status_text, sealed,
  encrypted_email, mailed_at, mail_error, revoked_at, ${HAS_ARRIVED} as has_arrived,
  mail_explanation, mail_due_at, is_confirmed,
  exists (select from signup_codes s
    where s.user_id = users.user_id and uses_left > 0 and s.revoked_at is null) as has_code`;
/** Repeated downloads must not grow the table without limit. Emailed codes are counted separately. */
const CODES_MAX = 10;
/** Longer than an SMTP session can take. */
export const SENDING_MS = 30_000;
/** An email that the mail server defers is retried this often, 15 minutes apart, and then daily. */
const DEFERRALS_MAX = 4;
export const DUE_INVITATIONS = 'account_claims where mail_due_at <= now()';
/** A condition on `account_claims c`. */
const IS_ADDRESSABLE = `length(encrypted_email) > 0 and exists
  (select from users where users.user_id = c.user_id and ${CAN_SIGN_IN} and not ${HAS_ARRIVED})`;
/** Unlike null, this value keeps a later import from restoring an address that an admin removed. */
const REMOVED_EMAIL = Buffer.alloc(0);

const COUNT: Statement = {
  name: 'claims_count',
  text: `select count(*) as total, count(*) filter (where ${HAS_ARRIVED}) as arrived,
    count(mail_due_at) as queued, count(*) filter (where mail_error <> '' and not ${HAS_ARRIVED}) as failed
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
const STORE_CODE = `pruned as (delete from signup_codes where code_hash in (
    select code_hash from signup_codes where user_id in (select user_id from target)
      and is_mailed = (select is_mailed from target) order by created_at desc offset ${CODES_MAX - 1})),
  stored as (insert into signup_codes (code_hash, uses_left, uses, created_at, user_id, is_mailed)
    select $2, 1, 1, $3, user_id, is_mailed from target)`;
const ADD_CODE: Statement = {
  name: 'claims_add_code',
  text: `with target as (select user_id, false as is_mailed from users
      where user_id = $1 and ${CAN_SIGN_IN} and not ${HAS_ARRIVED}),
    ${STORE_CODE} select user_id from target`,
};
const BEGIN_MAIL: Statement = {
  name: 'claims_begin_mail',
  text: `with target as (update account_claims set sending_until = $4
      where user_id = $1 and length(encrypted_email) > 0
        and case when $5::timestamptz is null then mail_due_at is not null
          else mailed_at is null or mailed_at < $5 end
        and (sending_until is null or sending_until < $3)
      returning user_id, encrypted_email, true as is_mailed),
    ${STORE_CODE} select encrypted_email from target`,
};
/** The code is gone if the invitation was revoked while the email was being sent. */
const END_MAIL: Statement = {
  name: 'claims_end_mail',
  text: `with failed as (delete from signup_codes where code_hash = $2 and $4::text <> '')
    update account_claims set sending_until = null, ${buildMailResult('$4', '$5', '$6')},
      mailed_at = case when $4 = '' then $3 else mailed_at end
    where user_id = $1 and exists (select from signup_codes where code_hash = $2)`,
};
const ENQUEUE: Statement = {
  name: 'claims_enqueue',
  text: `update account_claims c set mail_due_at = now(), mail_deferrals = 0, mail_error = '',
      mail_language = $3, mail_workspace = $4
    where user_id = any($1::uuid[]) and ${IS_ADDRESSABLE} and (mailed_at is null or mailed_at < $2)
    returning user_id`,
};
/** If this node fails, the email becomes due again. */
const TAKE_QUEUED: Statement = {
  name: 'claims_take_queued',
  text: `update account_claims c
    set mail_due_at = case when ${IS_ADDRESSABLE} then now() + interval '${SENDING_MS} ms' end
    where user_id = (select user_id from ${DUE_INVITATIONS} order by mail_due_at limit 1 for update skip locked)
    returning user_id, mail_language, mail_workspace`,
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
    cleared as (update account_claims set encrypted_email = null where user_id = $1)
    select encrypted_email from account_claims
    where user_id = $1 and exists (select from codes where code_hash = $2 and is_mailed)`,
};
const RESET = `update account_claims set mailed_at = null, mail_error = '', sending_until = null,
  old_codes_ended = true, mail_due_at = null, is_confirmed = false`;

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

  /**
   * Stores the code and returns the address to send it to. Returns undefined if there is no address, if another call is
   * sending, or if an email was sent after `mailedBeforeMs`. Without that time, the email must still be queued.
   */
  async beginMail(code: ClaimCode, mailedBeforeMs?: number): Promise<string | undefined> {
    const times = [
      new Date(code.timeMs + SENDING_MS),
      mailedBeforeMs === undefined ? null : new Date(mailedBeforeMs),
    ];
    const [row] = await this.#database.query(BEGIN_MAIL, [...toValues(code), ...times]);
    return decryptClaimEmail(this.#cipher, code.userId, row);
  }

  /** An error deletes the code. After an outage, a queued email goes to the back of the queue. */
  async endMail(code: ClaimCode, error: MailError | undefined): Promise<void> {
    await this.#database.query(END_MAIL, [...toValues(code), ...toMailResult(error)]);
  }

  /** Returns the number of queued emails. Skips the users who were emailed after `mailedBeforeMs`. */
  async enqueue(
    userIds: readonly UserId[],
    mailedBeforeMs: number,
    { language, workspaceName }: MailWording,
  ): Promise<number> {
    const ids = userIds.map((id) => toUuid('usr', id));
    const values = [ids, new Date(mailedBeforeMs), language, workspaceName];
    return (await this.#database.query(ENQUEUE, values)).length;
  }

  /** Leases the email that has waited longest, or drops it if its user can no longer be invited. */
  async takeQueued(): Promise<(MailWording & { readonly userId: UserId }) | undefined> {
    const [row] = await this.#database.query(TAKE_QUEUED, []);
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

  /** The update waits for a concurrent `beginMail`, so the separate delete also sees that call's code. */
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
    return {
      ...{ userId, username, displayName, state },
      email: state === 'arrived' ? '' : (decryptClaimEmail(this.#cipher, userId, row) ?? ''),
      mailTimeMs: readOptionalTime(row, 'mailed_at'),
      mailError: state === 'failed' ? readText(row, 'mail_error') : '',
      mailExplanation: state === 'failed' ? readText(row, 'mail_explanation') : '',
      queued: state !== 'arrived' && row['mail_due_at'] !== null,
      confirmed: state !== 'arrived' && row['is_confirmed'] === true,
    };
  }

  #encrypt(userId: UserId, email: string): Uint8Array | null {
    return email === '' ? null : this.#cipher.seal(`claim email ${userId}`, email);
  }

  #hash(email: string): Uint8Array | null {
    return email === '' ? null : hashEmail(this.#cipher, email);
  }
}

/** Returns the assignments that record an attempt and schedule the next. The arguments are the placeholders of `toMailResult`. */
export function buildMailResult(outcome: string, failure: string, explanation: string): string {
  return `mail_error = ${outcome}::text, mail_explanation = ${explanation},
    mail_deferrals = mail_deferrals + (${failure}::text = 'deferred')::integer,
    mail_due_at = case when mail_due_at is null then null when ${outcome} = 'unavailable' then now()
      when ${failure} = 'deferred' and mail_deferrals < ${DEFERRALS_MAX} then now() + interval '15 minutes'
      when ${failure} = 'deferred' then now() + interval '1 day' end`;
}

export function toMailResult(error: MailError | undefined): readonly string[] {
  return error ? [error.outcome, error.failure, error.explanation] : ['', '', ''];
}

export function decryptClaimEmail(
  cipher: FieldCipher,
  userId: UserId,
  row: Row | undefined,
): string | undefined {
  const bytes = row?.['encrypted_email'];
  if (!(bytes instanceof Uint8Array) || bytes.length === 0) return undefined;
  return String(cipher.open(`claim email ${userId}`, bytes));
}

export function hashEmail(cipher: FieldCipher, email: string): Uint8Array {
  return cipher.hash('email', normalizeEmail(email));
}

function toValues({ userId, codeHash, timeMs }: ClaimCode): Value[] {
  return [toUuid('usr', userId), codeHash, new Date(timeMs)];
}

function getState(row: Row): ClaimRecord['state'] {
  if (row['has_arrived'] === true) return 'arrived';
  if (row['mail_error']) return 'failed';
  if (row['has_code'] === true) return row['mailed_at'] === null ? 'linked' : 'mailed';
  return row['revoked_at'] === null ? 'new' : 'revoked';
}
