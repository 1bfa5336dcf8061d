/**
 * Stores invitations, and queues their emails on the same rows. A row with a `user_id` opens an imported account, and
 * any other row creates accounts. Addresses and emails are encrypted at rest.
 */
import type { UserId } from '../../../../core/ids.ts';
import type { Database, Row, Statement, Value } from '../../../../platform/database/database.ts';
import type { FieldCipher } from '../../../../platform/database/field-cipher.ts';
import { runShortTransaction } from '../../../../platform/database/migrate.ts';
import { readBytes, readNumber, readText, toUuid } from '../../../../platform/database/rows.ts';
import { buildAccountState } from '../users/account-state.ts';
import { normalizeEmail, type Email, type MailError } from '../sign-in/email.ts';
import { CONTEXTS } from '../cipher-contexts.ts';
import { type LeaseColumn, recordLeases } from '../../../../platform/jobs/lease-records.ts';

export interface InviteTerms {
  /** The admin whose account the link ends with. Undefined for the command line and for service tokens. */
  readonly creatorId?: UserId | undefined;
  /** By default, and with 0, the link does not expire. */
  readonly ttlMs?: number;
  /** The group invitation that the link depends on. It becomes part of the code, and is not stored separately. */
  readonly groupCode?: string;
}

interface NewInvite extends InviteTerms {
  readonly codeHash: Uint8Array;
  readonly uses: number;
  readonly timeMs: number;
  readonly email?: Email;
}

interface MailResult {
  readonly error: MailError | undefined;
  readonly retries: boolean;
  readonly timeMs: number;
}

/** See `CheckInviteResponse` in sign_in.proto. */
export type InviteState = 'valid' | 'used' | 'expired' | 'invalid';

export interface InviteCheck {
  readonly state: InviteState;
  readonly cause?: 'closed' | 'revoked' | 'suspended';
}

export interface InviteEmail {
  readonly codeHash: Uint8Array;
  readonly email: Email;
}

/** See `Invite` in admin.proto. */
export interface InviteDelivery {
  readonly email?: string;
  readonly mailState?: 'queued' | 'retrying' | 'sent' | 'rejected' | 'restored';
  readonly mailExplanation?: string;
}

export const QUEUED_INVITES_MAX = 500;
/** Longer than an SMTP session can take. */
export const MAIL_LEASE: LeaseColumn = {
  table: 'signup_codes',
  column: 'mail_due_at',
  durationMs: 30_000,
};
export const LEASE_END: string = `now() + interval '${MAIL_LEASE.durationMs} ms'`;
/** An email that the mail server defers is retried this often, 15 minutes apart, and then daily. */
const DEFERRALS_MAX = 4;
/** A mail server defers an email forever if its domain does not exist, so the daily retries end after 30 days. */
const IS_RETRIED = `($4::boolean and not ($5::boolean and mail_deferrals >= ${DEFERRALS_MAX + 30}))`;
/** Conditions on `users`. */
export const CAN_SIGN_IN = `kind = 'person' and suspended_at is null and external_key is null`;
export const HAS_ARRIVED = `(password_hash <> ''
  or exists (select from provider_accounts p where p.user_id = users.user_id))`;
/** A link can end without `CLEAR_MAIL`, as when it expires. Expiry uses the database's clock, like its trigger. */
export const IS_OPEN =
  '(uses_left > 0 and revoked_at is null and (expires_at is null or expires_at > now()))';
/** A link is suspended while its creator is locked. */
export const IS_USABLE: string = `(${IS_OPEN} and ${buildAccountState('created_by')} = 'active')`;
export const IS_SUSPENDED: string = `(${IS_OPEN} and not ${IS_USABLE})`;
export const INVITE_ID = `encode(substring(code_hash from 1 for 8), 'hex')`;
export const IS_PENDING: string = `(encrypted_email is not null and ${IS_OPEN})`;
export const DUE_INVITES: string = `signup_codes where mail_due_at <= now() and ${IS_USABLE}`;
export const FAILED_INVITES: string = `signup_codes where user_id is null and mail_error <> '' and ${IS_OPEN}`;
export const DELIVERY_COLUMNS: string = `code_hash, encrypted_email, mail_due_at, mail_error, mail_explanation,
  ${IS_PENDING} as is_pending`;
export const CLEAR_MAIL = `encrypted_email = null, email_hash = null, encrypted_content = null, mail_due_at = null,
  mail_error = null, mail_explanation = null`;

/** Keeps concurrent calls from exceeding the limit. */
const LOCK = `select pg_advisory_xact_lock('signup_codes'::regclass::bigint)`;
const COUNT_OTHERS = `select count(*) as total from signup_codes
  where mail_due_at is not null and email_hash <> $1 and ${IS_USABLE}`;
const DELETE_FAILED = `delete from signup_codes where email_hash = $1
  and (mail_error <> '' or not ${IS_OPEN} or (mail_due_at is not null and ${IS_SUSPENDED}))`;
/** An address that is already queued keeps its code. */
const INSERT: Statement = {
  name: 'invites_insert',
  text: `insert into signup_codes (code_hash, uses, uses_left, created_at, created_by, expires_at, email_hash,
      encrypted_email, encrypted_content, mail_due_at, mail_deferrals, mail_error, mail_explanation, is_mailed)
    select $1, $2::integer, $2::integer, $3, $4::uuid, now() + nullif($5::bigint, 0) * interval '1 ms', $6,
      $7, $8::bytea, case when $8 is not null then now() end, 0, '', '', $7::bytea is not null
    where ${buildCreatorCheck('$4')} on conflict (email_hash) where mail_due_at is not null do nothing`,
};
const DELETE: Statement = {
  name: 'invites_delete',
  text: 'delete from signup_codes where code_hash = $1',
};
const GET_STATE: Statement = {
  name: 'invites_state',
  text: `select case when uses_left = 0 then 'used' when revoked_at is not null then 'revoked'
      when expires_at <= now() then 'expired' when ${IS_SUSPENDED} then 'suspended'
      when $2::uuid is null or (${buildClaimableCheck('$2')} and (user_id is not null
        or not exists (select from account_claims c where c.user_id = $2 and old_codes_ended))) then 'valid'
      else 'invalid' end as state
    from signup_codes where code_hash = $1`,
  isRead: true,
};
/** The range selects the hashes that start with the ID, through the primary key. */
const IS_REVOKED: Statement = {
  name: 'invites_is_revoked',
  text: `select bool_or(revoked_at is not null) as is_revoked from signup_codes
    where code_hash between $1::bytea and $1::bytea || decode(repeat('ff', 24), 'hex')`,
  isRead: true,
};
/** If this node fails, the email becomes due again. */
const TAKE: Statement = {
  name: 'invite_queue_take',
  text: `update signup_codes s set mail_due_at = ${LEASE_END}
    where code_hash = (select code_hash from ${DUE_INVITES}
      order by (user_id is null) = $1, mail_due_at limit 1 for update skip locked)
    returning code_hash, encrypted_content, user_id is not null as is_claim, mail_due_at as lease_time,
      user_id is null or ${buildClaimableCheck('s.user_id')} as is_wanted`,
};
/** The email contains the code, so it is kept only for a retry. After an outage, it goes to the back of the queue. */
const END: Statement = {
  name: 'invite_queue_end',
  text: `update signup_codes set mail_error = $2, mail_explanation = $3,
      mail_deferrals = mail_deferrals + $5::boolean::integer,
      mail_due_at = case when not ${IS_RETRIED} then null when not $5 then now()
        when mail_deferrals < ${DEFERRALS_MAX} then now() + interval '15 minutes' else now() + interval '1 day' end,
      encrypted_content = case when ${IS_RETRIED} then encrypted_content end
    where code_hash = $1 and mail_due_at is not null returning user_id`,
};
const POSTPONE: Statement = {
  name: 'invite_queue_postpone',
  text: `update signup_codes set mail_due_at = now() + $2::float8 * interval '1 ms'
    where code_hash = $1 and mail_due_at is not null`,
};
const SET_MAILED: Statement = {
  name: 'claims_set_mailed',
  text: `update account_claims set mailed_at = $2
    where user_id = (select user_id from signup_codes where code_hash = $1)`,
};
/** Data from 0.5.0 has open invitations for addresses whose owners have joined. */
const END_JOINED: Statement = {
  name: 'invites_end_joined',
  text: `update signup_codes s set uses_left = 0 where ${IS_OPEN} and exists (select from user_mails m
    join users u using (user_id) where m.address_hash = s.email_hash and u.created_at > s.created_at)`,
};
/** Earlier versions set `is_mailed` only for imported accounts. */
const MARK_MAILED: Statement = {
  name: 'invites_mark_mailed',
  text: 'update signup_codes set is_mailed = true where email_hash is not null and user_id is null and not is_mailed',
};
const CLEAR_ENDED: Statement = {
  name: 'invites_clear_ended',
  text: `update signup_codes set ${CLEAR_MAIL} where coalesce(email_hash, encrypted_content) is not null and not ${IS_OPEN}`,
};
/** The hash stays, so that the link still ends when its recipient joins. */
const CLEAR_OLD: Statement = {
  name: 'invites_clear_old',
  text: `update signup_codes set encrypted_email = null, mail_error = null, mail_explanation = null
    where encrypted_email is not null and mail_due_at is null and created_at < $1::timestamptz - interval '30 days'`,
};

export class PgInviteQueue {
  readonly #database: Database;
  readonly #cipher: FieldCipher;

  constructor(database: Database, cipher: FieldCipher) {
    this.#database = database;
    this.#cipher = cipher;
  }

  /** Stores a link without queuing its email. */
  async insert(invite: NewInvite): Promise<void> {
    await this.#database.query(INSERT, [...this.#toValues(invite), null]);
  }

  /** Replaces the address's failed or suspended email. Returns false if the queue is full. */
  enqueue(invite: NewInvite & InviteEmail): Promise<boolean> {
    const emailHash = hashEmail(this.#cipher, invite.email.to);
    const values = [...this.#toValues(invite), encryptContent(this.#cipher, invite)];
    return runShortTransaction(this.#database, async (session) => {
      await session.run(LOCK);
      const [row = {}] = await session.run(COUNT_OTHERS, [emailHash]);
      if (readNumber(row, 'total') >= QUEUED_INVITES_MAX) return false;
      await session.run(DELETE_FAILED, [emailHash]);
      await session.run(INSERT.text, values);
      return true;
    });
  }

  async delete(codeHash: Uint8Array): Promise<void> {
    await this.#database.query(DELETE, [codeHash]);
  }

  /** `userId` is the imported account that the code is meant to open. */
  async check(codeHash: Uint8Array, userId?: UserId): Promise<InviteCheck> {
    const [row] = await this.#database.query(GET_STATE, [codeHash, toOptionalUuid(userId)]);
    const state = row === undefined ? 'invalid' : readText(row, 'state');
    if (state === 'revoked' || state === 'suspended') return { state: 'invalid', cause: state };
    return { state: state as InviteState };
  }

  /** Returns undefined if no link has this ID. */
  async isRevoked(inviteId: Uint8Array): Promise<boolean | undefined> {
    if (inviteId.length === 0) return undefined;
    const [row] = await this.#database.query(IS_REVOKED, [inviteId]);
    const isRevoked = row?.['is_revoked'];
    return typeof isRevoked === 'boolean' ? isRevoked : undefined;
  }

  /** Leases the email that has waited longest, and drops the emails of accounts that can no longer be claimed. */
  async takeQueued(
    prefersImported: boolean,
  ): Promise<(InviteEmail & { readonly isClaim: boolean }) | undefined> {
    const take = { ...TAKE, text: recordLeases(TAKE.text, MAIL_LEASE) };
    for (;;) {
      const [row] = await this.#database.query(take, [prefersImported]);
      if (row === undefined) return undefined;
      const codeHash = readBytes(row, 'code_hash');
      const content = readBytes(row, 'encrypted_content');
      if (row['is_wanted'] === true)
        return {
          codeHash,
          isClaim: row['is_claim'] === true,
          email: this.#cipher.open(CONTEXTS.invite('content', codeHash), content) as Email,
        };
      await this.delete(codeHash);
    }
  }

  /** Ends a lease without an attempt. */
  async postpone(codeHash: Uint8Array, waitMs: number): Promise<void> {
    await this.#database.query(POSTPONE, [codeHash, waitMs]);
  }

  async endMail(codeHash: Uint8Array, { error, retries, timeMs }: MailResult): Promise<void> {
    const [row] = await this.#database.query(END, [
      codeHash,
      error?.outcome ?? '',
      error?.explanation ?? '',
      retries && error !== undefined && error.failure !== 'rejected',
      error?.failure === 'deferred',
    ]);
    if (error === undefined && row?.['user_id'])
      await this.#database.query(SET_MAILED, [codeHash, new Date(timeMs)]);
  }

  /** Deletes the addresses of ended and old invitations. */
  async prune(nowMs: number): Promise<void> {
    await this.#database.query(MARK_MAILED, []);
    await this.#database.query(END_JOINED, []);
    await this.#database.query(CLEAR_ENDED, []);
    await this.#database.query(CLEAR_OLD, [new Date(nowMs)]);
  }

  #toValues({ codeHash, uses, timeMs, creatorId, ttlMs = 0, email }: NewInvite): Value[] {
    const address = email
      ? [
          hashEmail(this.#cipher, email.to),
          this.#cipher.seal(CONTEXTS.invite('email', codeHash), email.to),
        ]
      : [null, null];
    return [codeHash, uses, new Date(timeMs), toOptionalUuid(creatorId), ttlMs, ...address];
  }
}

/** The row lock ensures that no link is stored after its creator's links have been revoked. */
export function buildCreatorCheck(creator: string): string {
  return `(${creator}::uuid is null or exists (select from users
    where user_id = ${creator} and role = 'admin' and suspended_at is null for share))`;
}

export function buildClaimableCheck(user: string): string {
  return `exists (select from users where users.user_id = ${user} and ${CAN_SIGN_IN} and not ${HAS_ARRIVED})`;
}

/** Returns a statement that ends the sign-up links that were emailed to an address. */
export function buildJoinUpdate(emailHash: string): string {
  return `update signup_codes set uses_left = 0, ${CLEAR_MAIL} where email_hash = ${emailHash} and ${IS_OPEN}`;
}

export function encryptContent(cipher: FieldCipher, { codeHash, email }: InviteEmail): Uint8Array {
  return cipher.seal(CONTEXTS.invite('content', codeHash), email);
}

export function hashEmail(cipher: FieldCipher, email: string): Uint8Array {
  return cipher.hash('email', normalizeEmail(email));
}

export function toOptionalUuid(userId: UserId | undefined): string | null {
  return userId === undefined ? null : toUuid('usr', userId);
}

/** Reads `DELIVERY_COLUMNS`. */
export function readDelivery(cipher: FieldCipher, row: Row): InviteDelivery {
  if (row['is_pending'] !== true) return {};
  const place = CONTEXTS.invite('email', readBytes(row, 'code_hash'));
  return {
    email: String(cipher.open(place, readBytes(row, 'encrypted_email'))),
    mailState: getMailState(row),
    mailExplanation: readText(row, 'mail_explanation'),
  };
}

function getMailState(row: Row): NonNullable<InviteDelivery['mailState']> {
  if (row['mail_error'] === 'restored') return 'restored';
  const hasFailed = row['mail_error'] !== '';
  if (row['mail_due_at'] === null) return hasFailed ? 'rejected' : 'sent';
  return hasFailed ? 'retrying' : 'queued';
}
