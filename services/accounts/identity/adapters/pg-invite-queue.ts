/** Queues the invitations of new users on the rows of their sign-up codes. Addresses and emails are encrypted at rest. */
import type { Database, Row, Statement } from '../../../../platform/database/database.ts';
import type { FieldCipher } from '../../../../platform/database/field-cipher.ts';
import { runShortTransaction } from '../../../../platform/database/migrate.ts';
import { readBytes, readNumber, readText } from '../../../../platform/database/rows.ts';
import type { Email, MailError } from '../sign-in/email.ts';
import { buildMailResult, hashEmail, SENDING_MS, toMailResult } from './pg-claims.ts';

export interface InviteEmail {
  readonly codeHash: Uint8Array;
  readonly email: Email;
}

/** See `Invite` in admin.proto. */
export interface InviteDelivery {
  readonly email?: string;
  readonly mailState?: 'queued' | 'retrying' | 'sent' | 'rejected';
  readonly mailExplanation?: string;
}

export const QUEUED_INVITES_MAX = 500;
/** After a rollback, an older version uses or revokes a code without applying `CLEAR_MAIL`. */
const IS_OPEN = 'uses_left > 0 and revoked_at is null';
export const IS_PENDING: string = `(encrypted_email is not null and ${IS_OPEN})`;
export const DUE_INVITES: string = `signup_codes where mail_due_at <= now() and ${IS_OPEN}`;
export const FAILED_INVITES: string = `signup_codes where mail_error <> '' and ${IS_OPEN}`;
export const DELIVERY_COLUMNS: string = `code_hash, encrypted_email, mail_due_at, mail_error, mail_explanation,
  ${IS_PENDING} as is_pending`;
export const CLEAR_MAIL = `encrypted_email = null, email_hash = null, encrypted_content = null, mail_due_at = null,
  mail_error = null, mail_explanation = null`;

/** Keeps concurrent calls from exceeding the limit. */
const LOCK = 'lock table signup_codes in share row exclusive mode';
const COUNT_OTHERS = `select count(*) as total from signup_codes
  where mail_due_at is not null and email_hash <> $1`;
/** Replaces a rejected invitation. An address that is already queued keeps its code, and a deferred email becomes due. */
const ENQUEUE = `with replaced as (
    delete from signup_codes where email_hash = $2 and mail_due_at is null and mail_error <> '')
  insert into signup_codes as s (code_hash, email_hash, encrypted_email, encrypted_content, created_at,
    uses, uses_left, mail_due_at, mail_deferrals, mail_error, mail_explanation)
  values ($1, $2, $3, $4, $5, 1, 1, now(), 0, '', '')
  on conflict (email_hash) where mail_due_at is not null
    do update set mail_due_at = now(), mail_deferrals = 0 where s.mail_error = 'rejected'`;
/** If this node fails, the email becomes due again. */
const TAKE: Statement = {
  name: 'invite_queue_take',
  text: `update signup_codes set mail_due_at = now() + interval '${SENDING_MS} ms'
    where code_hash = (select code_hash from ${DUE_INVITES} order by mail_due_at limit 1 for update skip locked)
    returning code_hash, encrypted_content`,
};
/** The email contains the code, so it is kept only for a retry. */
const END: Statement = {
  name: 'invite_queue_end',
  text: `update signup_codes set ${buildMailResult('$2', '$3', '$4')},
      encrypted_content = case when $3 not in ('', 'rejected') then encrypted_content end
    where code_hash = $1 and mail_due_at is not null`,
};
const PRUNE: Statement = {
  name: 'invite_queue_prune',
  text: `update signup_codes set ${CLEAR_MAIL} where encrypted_email is not null
    and (not (${IS_OPEN}) or (mail_due_at is null and created_at < $1::timestamptz - interval '30 days'))`,
};

export class PgInviteQueue {
  readonly #database: Database;
  readonly #cipher: FieldCipher;

  constructor(database: Database, cipher: FieldCipher) {
    this.#database = database;
    this.#cipher = cipher;
  }

  /** Returns false if the queue is full. */
  enqueue({ codeHash, email }: InviteEmail, timeMs: number): Promise<boolean> {
    const emailHash = hashEmail(this.#cipher, email.to);
    const address = this.#cipher.seal(getPlace('email', codeHash), email.to);
    const content = this.#cipher.seal(getPlace('content', codeHash), email);
    return runShortTransaction(this.#database, async (session) => {
      await session.run(LOCK);
      const [row = {}] = await session.run(COUNT_OTHERS, [emailHash]);
      if (readNumber(row, 'total') >= QUEUED_INVITES_MAX) return false;
      await session.run(ENQUEUE, [codeHash, emailHash, address, content, new Date(timeMs)]);
      return true;
    });
  }

  /** Leases the email that has waited longest. */
  async takeQueued(): Promise<InviteEmail | undefined> {
    const [row] = await this.#database.query(TAKE, []);
    if (row === undefined) return undefined;
    const codeHash = readBytes(row, 'code_hash');
    const content = readBytes(row, 'encrypted_content');
    return { codeHash, email: this.#cipher.open(getPlace('content', codeHash), content) as Email };
  }

  async endMail(codeHash: Uint8Array, error: MailError | undefined): Promise<void> {
    await this.#database.query(END, [codeHash, ...toMailResult(error)]);
  }

  /** Deletes the addresses of old invitations. Their links keep working. */
  async prune(nowMs: number): Promise<void> {
    await this.#database.query(PRUNE, [new Date(nowMs)]);
  }
}

/** Reads `DELIVERY_COLUMNS`. */
export function readDelivery(cipher: FieldCipher, row: Row): InviteDelivery {
  if (row['is_pending'] !== true) return {};
  const place = getPlace('email', readBytes(row, 'code_hash'));
  return {
    email: String(cipher.open(place, readBytes(row, 'encrypted_email'))),
    mailState: getMailState(row),
    mailExplanation: readText(row, 'mail_explanation'),
  };
}

function getMailState(row: Row): NonNullable<InviteDelivery['mailState']> {
  const hasFailed = row['mail_error'] !== '';
  if (row['mail_due_at'] === null) return hasFailed ? 'rejected' : 'sent';
  return hasFailed ? 'retrying' : 'queued';
}

function getPlace(column: 'email' | 'content', codeHash: Uint8Array): string {
  return `invite ${column} ${Buffer.from(codeHash).toString('hex')}`;
}
