/** Stores missed messages and the queue of users, and reads addresses and subscriptions. It never stores message text. */
import { timingSafeEqual } from 'node:crypto';
import { ParleyError } from '../../../core/errors.ts';
import { encodeUuid } from '../../../core/ids.ts';
import type { Database, Row, Value } from '../../../platform/database/database.ts';
import type { FieldCipher } from '../../../platform/database/field-cipher.ts';
import { readText, readUserId } from '../../../platform/database/rows.ts';
import type { Queue } from '../../../platform/jobs/queue-job.ts';
import {
  createTableQueue,
  type QueueTable,
  type RowLease,
} from '../../../platform/jobs/table-queue.ts';
import {
  IS_UNCLAIMED,
  PgClaims,
  buildHasConfirmedEmail,
} from '../../accounts/identity/invitations/pg-claims.ts';
import { PgSignIn, buildHasEmail } from '../../accounts/identity/sign-in/pg-sign-in.ts';
import { parseQuietDays, parseQuietHours } from '../../accounts/identity/profiles/quiet-hours.ts';
import { readAccountSettings } from '../account-settings.ts';
import { toRawId } from '../candidates.ts';
import { toUserId } from '../push-runtime.ts';
import type {
  DueEmail,
  EmailRecipient,
  EmailStatusLookup,
  EmailStore,
  MissedMessages,
} from './contract.ts';
import { buildHasSsoLink, HAS_SSO_LINKS } from '../../accounts/identity/users/account-state.ts';

const MESSAGES_MAX = 20;
const CONVERSATIONS_MAX = 20;
const TOKEN_PREFIX = 'pun_';
const TOKEN = /^pun_[\w-]{43}$/;
const PRUNED_AT_ONCE = 5_000;

const QUEUE: QueueTable = {
  table: 'email_queue',
  key: ['user_id'],
  isDue: 'due_at <= now()',
  isPending: 'is_attempted',
  orderBy: 'due_at',
  onClaim: 'is_attempted = true',
  columns: 'user_id, revision, deferrals',
  lease: { column: 'due_at', durationMs: 30_000 },
};
export const DUE_EMAILS: string = `${QUEUE.table} where ${QUEUE.isDue}`;
/** The emails that the mail server has deferred. */
export const DEFERRED_EMAILS = 'email_queue where deferrals > 0';

const AFTER_WAIT = `now() + $1::float8 * interval '1 ms'`;
const RECORD = 'r ("user" uuid, conversation uuid, epoch bigint, sequences bigint[])';
const ACCOUNTS = 'users left join notification_settings using (user_id)';
/** Excludes guests, bots, erased accounts and the users of applications. */
const IS_PERSON = `kind = 'person' and external_key is null`;
const HAS_SESSION = `exists (select from sessions s where s.user_id = users.user_id
  and s.revoked_at is null and s.expires_at > now() and s.refresh_expires_at > now())`;
/** Removal at the identity provider ends a user's sessions. Their email ends with those sessions, as push does. */
const IS_SUBSCRIBED = `suspended_at is null and email_off is not true
  and (not ${buildHasSsoLink('users.user_id')} or ${HAS_SESSION})`;
/** The provider can also remove a user who has not linked their account yet. */
const OMITS_TEXT = `${HAS_SSO_LINKS} and not ${HAS_SESSION}`;
const HAS_ADDRESS = `(${buildHasEmail('users.user_id')} or ${buildHasConfirmedEmail('users.user_id')})`;
/** The row lock ensures that no write follows an erasure. */
const ADD = `with added as (
    insert into missed_messages as m (user_id, conversation_id, epoch, through, sequences)
    select user_id, r.conversation, r.epoch, r.sequences[cardinality(r.sequences)], r.sequences
    from ${ACCOUNTS} join json_to_recordset($2::json) as ${RECORD} on r."user" = user_id
    where ${IS_PERSON} and ${IS_SUBSCRIBED} and ${HAS_ADDRESS} order by user_id for share of users
    on conflict (user_id, conversation_id) do update
    set epoch = excluded.epoch, through = excluded.through, added_at = now(), sequences = array(
      select n from (
        select n from unnest(m.sequences) n where m.epoch = excluded.epoch
        union select n from unnest(excluded.sequences) n where n > m.through or m.epoch <> excluded.epoch
        order by n desc limit ${MESSAGES_MAX}) newest order by n)
    where excluded.through > m.through or m.epoch <> excluded.epoch
    returning user_id)
  insert into email_queue as q (user_id, due_at) select distinct user_id, ${AFTER_WAIT} from added order by user_id
  on conflict (user_id) do update set revision = q.revision + 1`;
/** The journal cannot replay messages that are older than seven days. */
const IS_OBSOLETE = `sequences = '{}' and added_at < now() - interval '8 days'`;

export class PgEmailStore implements EmailStore, EmailStatusLookup {
  readonly queue: Queue<DueEmail>;
  readonly #database: Database;
  readonly #cipher: FieldCipher;

  constructor(database: Database, cipher: FieldCipher) {
    this.#database = database;
    this.#cipher = cipher;
    this.queue = createTableQueue(database, QUEUE, (row, lease) => this.#toDueEmail(row, lease));
  }

  async add(missed: readonly MissedMessages[], waitMs: number): Promise<void> {
    const newest = missed.map((one) => ({ ...one, sequences: one.sequences.slice(-MESSAGES_MAX) }));
    await this.#query('add', ADD, [waitMs, JSON.stringify(newest)]);
  }

  async list(user: string): Promise<readonly MissedMessages[]> {
    const text = `select conversation_id, epoch, array_to_string(sequences, ',') as sequences from missed_messages
      where user_id = $1 and sequences <> '{}' order by added_at limit ${CONVERSATIONS_MAX}`;
    return (await this.#query('list', text, [user])).map((row) => ({
      user,
      conversation: readText(row, 'conversation_id'),
      epoch: Number(row['epoch']),
      sequences: readText(row, 'sequences').split(',').map(Number),
    }));
  }

  /** Each statement locks one row, so that it cannot deadlock with `add`. */
  async remove(missed: readonly MissedMessages[]): Promise<void> {
    const text = `update missed_messages set sequences = array(select n from unnest(sequences) n where n > $4)
      where user_id = $1 and conversation_id = $2 and epoch = $3`;
    for (const { user, conversation, epoch, sequences } of missed)
      await this.#query('remove', text, [user, conversation, epoch, Math.max(...sequences)]);
  }

  /** Returns whether more rows may be obsolete. */
  async prune(): Promise<boolean> {
    const text = `delete from missed_messages where ctid = any(array(
      select ctid from missed_messages where ${IS_OBSOLETE} limit ${PRUNED_AT_ONCE} for update skip locked)) returning 1`;
    return (await this.#query('prune', text, [])).length === PRUNED_AT_ONCE;
  }

  async getStatus(user: string): Promise<'' | 'ready' | 'no_address'> {
    const text = `select ${buildHasEmail('$1')} as has_address
      from users where user_id = $1 and ${IS_PERSON}`;
    const statement = { name: 'email_status', text, isRead: true };
    const [row] = await this.#database.query(
      { ...statement, allowsStandby: true, mergeTypes: ['uuid'] },
      [user],
    );
    if (row === undefined) return '';
    return row['has_address'] === true ? 'ready' : 'no_address';
  }

  async findRecipient(user: string): Promise<EmailRecipient | undefined> {
    const text = `select user_id, quiet_hours, notify_level, snooze_until_ms, coalesce(email_language, '') as language,
      ${IS_SUBSCRIBED} as is_subscribed, ${IS_UNCLAIMED} as is_unclaimed, ${OMITS_TEXT} as omits_text
      from ${ACCOUNTS} where user_id = $1 and ${IS_PERSON}`;
    const [row] = await this.#query('recipient', text, [user]);
    if (row === undefined) return undefined;
    const [database, cipher, userId] = [this.#database, this.#cipher, readUserId(row)];
    const address =
      (await new PgSignIn(database, cipher).findEmail(userId)) ??
      (await new PgClaims(database, cipher).findConfirmedEmail(userId));
    if (address === undefined) return undefined;
    const signature = cipher.hash('unsubscribe', `${user} ${address}`);
    return {
      user,
      address,
      language: readText(row, 'language'),
      isSubscribed: row['is_subscribed'] === true,
      isUnclaimed: row['is_unclaimed'] === true,
      omitsText: row['omits_text'] === true,
      unsubscribeToken:
        TOKEN_PREFIX + Buffer.concat([toRawId(user), signature]).toString('base64url'),
      quietHours: parseQuietHours(readText(row, 'quiet_hours')),
      quietDays: parseQuietDays(readText(row, 'quiet_hours')),
      settings: readAccountSettings(cipher, row),
    };
  }

  /** Returns the token's user. */
  async unsubscribe(token: string): Promise<string> {
    const recipient = TOKEN.test(token)
      ? await this.findRecipient(
          encodeUuid(Buffer.from(token.slice(TOKEN_PREFIX.length), 'base64url').subarray(0, 16)),
        )
      : undefined;
    if (!recipient || !timingSafeEqual(Buffer.from(token), Buffer.from(recipient.unsubscribeToken)))
      throw new ParleyError('TOKEN_INVALID', 'this link is not valid: turn off email in Settings');
    await new PgSignIn(this.#database, this.#cipher).unsubscribeEmail(toUserId(recipient.user));
    return recipient.user;
  }

  #toDueEmail(row: Row, lease: RowLease): DueEmail {
    const user = readText(row, 'user_id');
    const postpone = (waitMs: number, deferrals = 0): Promise<void> =>
      lease.release(`due_at = ${AFTER_WAIT}, deferrals = $2, is_attempted = false`, [
        waitMs,
        deferrals,
      ]);
    return {
      user,
      deferrals: Number(row['deferrals']),
      postpone,
      retry: (waitMs, deferrals) =>
        lease.release(`due_at = ${AFTER_WAIT}, deferrals = $2`, [waitMs, deferrals]),
      finish: async () => {
        // The revision detects a concurrent `add`, which the statement's snapshot does not include.
        const text = `delete from email_queue where user_id = $1 and revision = $2
          and not exists (select from missed_messages where user_id = $1 and sequences <> '{}') returning 1`;
        const deleted = await this.#query('finish', text, [user, Number(row['revision'])]);
        if (deleted.length === 0) await postpone(0);
      },
    };
  }

  #query(name: string, text: string, values: readonly Value[]): Promise<readonly Row[]> {
    return this.#database.query(
      { name: `email_${name}`, text, isRead: text.startsWith('select') },
      values,
    );
  }
}
