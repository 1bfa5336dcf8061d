/**
 * Stores webhooks and their deliveries in the accounts database (PostgreSQL). Secrets are encrypted at rest. URLs and
 * payloads are also encrypted, with a per-webhook key that is deleted along with the webhook.
 */
import { randomBytes } from 'node:crypto';
import type { ApplicationId } from '../../../core/rules/application.ts';
import type { UserId } from '../../../core/ids.ts';
import { truncate } from '../../../core/portable/text/text-cleanup.ts';
import type { LostPeriod, TopicEvent } from '../events/contract.ts';
import type { Database, Row, Value } from '../../../platform/database/database.ts';
import { migrate, runShortTransaction } from '../../../platform/database/migrate.ts';
import {
  readBytes,
  readId,
  readNumber,
  readEnum,
  readOptionalTime,
  readText,
  readTime,
  readUserId,
  toUuid,
} from '../../../platform/database/rows.ts';
import { toOptionalUuid } from '../../accounts/identity/invitations/pg-invite-queue.ts';
import type { KeyWrap } from '../../accounts/identity/ports.ts';
import type { FieldCipher } from '../../../platform/database/field-cipher.ts';
import type {
  AttemptResult,
  DeliveryState,
  DueDelivery,
  DueQuery,
  KeyedWebhook,
  DeliveryOutcome,
  Webhook,
  WebhookLedger,
} from './contract.ts';
import { getContentSequence } from '../events/event-redaction.ts';
import { DeliveryRedactor, listUserUuids } from './delivery-redactor.ts';
import { createWebhookCipher, readUrl, toEncryptedUrlColumns } from './url-encryption.ts';
import { buildBody } from './webhook-client.ts';
import { CREATOR_COLUMNS, SUSPENSION_REASON } from './webhook-creators.ts';
import { MIGRATIONS, SCHEMA } from './webhook-schema.ts';

/** A delivery as shown to an operator. */
export interface ListedDelivery {
  readonly eventId: string;
  readonly topic: string;
  readonly type: string;
  readonly timeMs: number;
  readonly state: DeliveryState;
  readonly tries: number;
  /** 0 if the delivery is finished. */
  readonly dueTimeMs: number;
  /** 0 if the delivery has not been attempted yet. */
  readonly triedTimeMs: number;
  readonly tookMs: number;
  readonly answer: string;
}

export interface DeliveriesQuery {
  readonly webhookId: string;
  /** Only deliveries older than this event are listed. If empty, the list starts from the newest delivery. */
  readonly after: string;
  readonly limit: number;
  readonly onlyUntaken: boolean;
}

type FindCreator = (webhook: Webhook) => Promise<UserId | undefined>;

const LOCK_MS = 120_000;
/** Long enough to cover a weekend. */
const KEPT_MS = 3 * 24 * 3600 * 1000;
/** An application's pending events wait in the ledger for as long as a topic would keep them. */
const PENDING_MS = 7 * 24 * 3600 * 1000;
/** An arbitrary number that no other lock uses. */
const INSERT_LOCK = 723_704_152;
const ROWS_AT_ONCE = 2_000;
const TEXT_MAX = 500;
const SET_CREATOR = `update ${SCHEMA}.webhooks set created_by = $2, attributed_at = now() where webhook_id = $1`;
const STATES: readonly [DeliveryState, ...DeliveryState[]] = ['waiting', 'taken', 'failed'];

export class WebhookTables implements WebhookLedger {
  readonly #database: Database;
  readonly #keyWrap: KeyWrap;
  readonly #redactor: DeliveryRedactor;
  readonly #findCreator: FindCreator;

  constructor(database: Database, keyWrap: KeyWrap, findCreator: FindCreator) {
    this.#findCreator = findCreator;
    this.#database = database;
    this.#keyWrap = keyWrap;
    this.#redactor = new DeliveryRedactor(database, (key) => this.#createCipher(key));
  }

  async prepare(): Promise<void> {
    await migrate(this.#database, MIGRATIONS, LOCK_MS, SCHEMA);
  }

  listWebhooks(): Promise<readonly KeyedWebhook[]> {
    return this.#select('all', 'not is_removed', []);
  }

  /** Returns the operator's webhooks, and all removed webhooks that have not been deleted yet. */
  listForWorker(): Promise<readonly KeyedWebhook[]> {
    return this.#select('for_worker', 'application is null or is_removed', []);
  }

  listByApplications(applications: readonly ApplicationId[]): Promise<readonly KeyedWebhook[]> {
    return this.#select('by_applications', 'application = any($1) and not is_removed', [
      applications,
    ]);
  }

  async find(webhookId: string): Promise<KeyedWebhook | undefined> {
    const webhook = toUuid('whk', webhookId);
    return (await this.#select('find', 'webhook_id = $1 and not is_removed', [webhook]))[0];
  }

  /** Returns the topics that the applications' webhooks use. */
  async listSharedTopics(): Promise<readonly string[]> {
    const text = `select distinct unnest(application_topics) as topic from ${SCHEMA}.webhooks where not is_removed`;
    return (await this.#read('shared_topics', text, [])).map((row) => readText(row, 'topic'));
  }

  /** Returns the IDs of the applications' webhooks that have a due delivery. */
  async listDueWebhooks(nowMs: number): Promise<readonly string[]> {
    // The recursion steps through the index of pending deliveries, so idle webhooks cost nothing.
    const pending = `select webhook_id from ${SCHEMA}.deliveries d where due_at is not null`;
    const text = `with recursive busy (id) as (
        (${pending} order by 1 limit 1) union all
        select (${pending} and webhook_id > id order by 1 limit 1) from busy where id is not null)
      select id from busy join ${SCHEMA}.webhooks on webhook_id = id
      where application is not null and paused_at is null and not is_removed
        and (${pending} and d.webhook_id = id and due_at <= $1 limit 1) is not null`;
    return (await this.#read('due_webhooks', text, [new Date(nowMs)])).map((row) =>
      readId('whk', row, 'id'),
    );
  }

  /** Returns false if the application, or the operator, already has `countMax` webhooks. */
  async insert(
    webhook: Pick<
      KeyedWebhook,
      'id' | 'url' | 'topics' | 'createTimeMs' | 'application' | 'creatorId'
    >,
    secret: Uint8Array,
    countMax: number,
  ): Promise<boolean> {
    const { id, url, topics, createTimeMs, application = null } = webhook;
    const text = `insert into ${SCHEMA}.webhooks
        (webhook_id, url, encrypted_url, created_at, secret, body_key, topics, application_topics, application,
          created_by, attributed_at)
      select $1, $2, $3, $4, $5, $6, $7, $8, $9::integer, $11, $4 where $10 > (
        select count(*) from ${SCHEMA}.webhooks where application is not distinct from $9 and not is_removed)
      returning 1`;
    const bodyKey = this.#wrap(randomBytes(32));
    const urlColumns = toEncryptedUrlColumns(this.#createCipher(bodyKey), url);
    const values = [
      ...[toUuid('whk', id), ...urlColumns, new Date(createTimeMs)],
      ...[this.#wrap(secret), bodyKey],
      ...(application === null ? [topics, null] : [[], topics]),
      ...[application, countMax, toOptionalUuid(webhook.creatorId)],
    ];
    return runShortTransaction(this.#database, async (session) => {
      await session.run('select pg_advisory_xact_lock($1, $2)', [INSERT_LOCK, application ?? -1]);
      return (await session.run(text, values)).length > 0;
    });
  }

  async markApplicationRemoved(application: ApplicationId): Promise<void> {
    const text = `update ${SCHEMA}.webhooks set is_removed = true where application = $1`;
    await this.#write('mark_application_removed', text, [application]);
  }

  async markRemoved(webhookId: string): Promise<void> {
    const text = `update ${SCHEMA}.webhooks set is_removed = true where webhook_id = $1`;
    await this.#write('mark_removed', text, [toUuid('whk', webhookId)]);
  }

  async remove(webhookId: string): Promise<void> {
    const webhook = toUuid('whk', webhookId);
    await this.#write('remove', `delete from ${SCHEMA}.webhooks where webhook_id = $1`, [webhook]);
    await this.#deleteAll('remove_deliveries', 'webhook_id = $1', webhook);
  }

  /** The previous secret remains valid until `formerUntilMs`. */
  async rotate(webhookId: string, secret: Uint8Array, formerUntilMs: number): Promise<void> {
    await this.#write(
      'rotate',
      `update ${SCHEMA}.webhooks set (secret, former_secret, former_until) = row($2::bytea, secret, $3::timestamptz)
       where webhook_id = $1`,
      [toUuid('whk', webhookId), this.#wrap(secret), new Date(formerUntilMs)],
    );
  }

  async takeOver(webhookId: string, creatorId: UserId | undefined): Promise<void> {
    await this.#write('take_over', SET_CREATOR, [
      toUuid('whk', webhookId),
      toOptionalUuid(creatorId),
    ]);
  }

  async resume(webhookId: string): Promise<void> {
    await this.#write(
      'resume',
      `update ${SCHEMA}.webhooks set paused_at = null, pause_reason = '', failing_since = null
       where webhook_id = $1`,
      [toUuid('whk', webhookId)],
    );
  }

  async pause(webhookId: string, nowMs: number, reason: string): Promise<void> {
    await this.#write(
      'pause',
      `update ${SCHEMA}.webhooks set paused_at = $2, pause_reason = $3 where webhook_id = $1`,
      [toUuid('whk', webhookId), new Date(nowMs), truncate(reason, TEXT_MAX)],
    );
  }

  async setFailing(webhookId: string, sinceMs: number | undefined): Promise<void> {
    await this.#write(
      'set_failing',
      `update ${SCHEMA}.webhooks set failing_since = $2 where webhook_id = $1`,
      [toUuid('whk', webhookId), sinceMs === undefined ? null : new Date(sinceMs)],
    );
  }

  add(webhook: KeyedWebhook, events: readonly TopicEvent[], nowMs: number): Promise<void> {
    return this.addAll([{ webhook, events }], nowMs);
  }

  async addAll(
    batches: readonly { readonly webhook: KeyedWebhook; readonly events: readonly TopicEvent[] }[],
    nowMs: number,
    isDue = true,
  ): Promise<void> {
    const rows = batches.flatMap(({ webhook, events }) =>
      events.map((event, i) => ({
        webhook_id: toUuid('whk', webhook.id),
        ...{ i, event_id: event.eventId, topic: event.topic, type: event.type, key: event.key },
        event_at: new Date(event.timeMs),
        content_sequence: getContentSequence(event),
        user_ids: listUserUuids([event]),
        body: webhook.sealer.seal(event.eventId, buildBody(event)).toString('base64'),
      })),
    );
    await this.#write(
      'add',
      `insert into ${SCHEMA}.deliveries
         (webhook_id, event_id, topic, type, key, event_at, added_at, body, state, due_at, content_sequence, user_ids)
       select webhook_id, event_id, topic, type, key, event_at, $2::timestamptz, decode(body, 'base64'),
         'waiting', $3::timestamptz, content_sequence, user_ids
       from json_to_recordset($1::json) as r (webhook_id uuid, i integer, event_id varchar, topic varchar, type varchar,
         key varchar, event_at timestamptz, body text, content_sequence bigint, user_ids uuid[])
       order by i on conflict do nothing`,
      [JSON.stringify(rows), new Date(nowMs), isDue ? new Date(nowMs) : null],
    );
    await this.#redactor.applyEvents([...new Set(batches.flatMap(({ events }) => events))]);
  }

  redactErasedUser(userId: string): Promise<void> {
    return this.#redactor.applyErasures([toUuid('usr', userId)]);
  }

  async hasPending(webhookId: string, count: number): Promise<boolean> {
    const rows = await this.#read(
      'has_waiting',
      `select from ${SCHEMA}.deliveries where webhook_id = $1 and due_at is not null
       order by number offset $2 limit 1`,
      [toUuid('whk', webhookId), count - 1],
    );
    return rows.length > 0;
  }

  async due(
    webhook: KeyedWebhook,
    { nowMs, limit, omitsRetries = false, omittedKeys = [] }: DueQuery,
  ): Promise<readonly DueDelivery[]> {
    const rows = await this.#read(
      'due',
      `select number, event_id, key, body, tries from ${SCHEMA}.deliveries
       where webhook_id = $1 and due_at is not null and due_at <= $2 and (tries = 0 or not $4::boolean)
         and key <> all($5::varchar[])
       order by number limit $3`,
      [toUuid('whk', webhook.id), new Date(nowMs), limit, omitsRetries, omittedKeys],
    );
    return rows.map((row) => {
      const eventId = readText(row, 'event_id');
      return {
        ...{ eventId, number: readNumber(row, 'number'), key: readText(row, 'key') },
        ...{ body: String(webhook.sealer.open(eventId, readBytes(row, 'body'))) },
        tries: readNumber(row, 'tries'),
      };
    });
  }

  async settle(webhookId: string, outcomes: readonly DeliveryOutcome[]): Promise<void> {
    const rows = outcomes.map(({ number, state, tries, dueMs, answer }) => ({
      ...{ number, state, tries, due_at: dueMs === undefined ? null : new Date(dueMs) },
      ...toResultColumns(answer),
    }));
    await this.#write(
      'settle',
      `update ${SCHEMA}.deliveries d set (state, tries, due_at, tried_at, took_ms, answer)
         = row(r.state, r.tries, r.due_at, r.tried_at, r.took_ms, r.answer)
       from json_to_recordset($2::json) as r (number bigint, state varchar, tries integer,
         due_at timestamptz, tried_at timestamptz, took_ms integer, answer varchar)
       where d.webhook_id = $1 and d.number = r.number`,
      [toUuid('whk', webhookId), JSON.stringify(rows)],
    );
  }

  /** Records the result for an event that was added without being scheduled. */
  async settleEvent(webhookId: string, eventId: string, answer: AttemptResult): Promise<void> {
    const { tried_at: triedAt, took_ms: tookMs, answer: text } = toResultColumns(answer);
    await this.#write(
      'settle_event',
      `update ${SCHEMA}.deliveries set (state, tries, tried_at, took_ms, answer) = row($3::varchar, 1, $4::timestamptz,
         $5::integer, $6::varchar) where webhook_id = $1 and event_id = $2`,
      [
        ...[toUuid('whk', webhookId), eventId, answer.isTaken ? 'taken' : 'failed'],
        ...[triedAt, tookMs, text],
      ],
    );
  }

  /** Returns the matching deliveries, newest first. */
  async list({
    webhookId,
    after,
    limit,
    onlyUntaken,
  }: DeliveriesQuery): Promise<readonly ListedDelivery[]> {
    const rows = await this.#read(
      'list',
      `select event_id, topic, type, event_at, state, tries, due_at, tried_at, took_ms, answer
       from ${SCHEMA}.deliveries where webhook_id = $1
         and ($2 = '' or number < (select number from ${SCHEMA}.deliveries where webhook_id = $1 and event_id = $2))
         and (not $3::boolean or state <> 'taken')
       order by number desc limit $4`,
      [toUuid('whk', webhookId), after, onlyUntaken, limit],
    );
    return rows.map((row) => ({
      ...{ eventId: readText(row, 'event_id'), topic: readText(row, 'topic') },
      ...{ type: readText(row, 'type'), timeMs: readTime(row, 'event_at') },
      ...{ state: readEnum(row, 'state', STATES), tries: readNumber(row, 'tries') },
      dueTimeMs: readOptionalTime(row, 'due_at') ?? 0,
      triedTimeMs: readOptionalTime(row, 'tried_at') ?? 0,
      ...{ tookMs: readNumber(row, 'took_ms'), answer: readText(row, 'answer') },
    }));
  }

  /** Reschedules one event, or all events since a given time, regardless of their outcome. Returns the count. */
  async replay(
    webhookId: string,
    which: { readonly eventId: string } | { readonly sinceMs: number },
    nowMs: number,
  ): Promise<number> {
    const webhook = toUuid('whk', webhookId);
    const wanted = 'eventId' in which ? 'event_id = $4' : "event_at >= $4 and topic <> ''";
    const value = 'eventId' in which ? which.eventId : new Date(which.sinceMs);
    let replayed = 0;
    for (let last: number | undefined = 0; last !== undefined;) {
      const rows: readonly Row[] = await this.#write(
        'eventId' in which ? 'replay_one' : 'replay',
        `update ${SCHEMA}.deliveries d set state = 'waiting', tries = 0, due_at = $2 from (
           select number from ${SCHEMA}.deliveries where webhook_id = $1 and number > $3 and ${wanted}
           order by number limit ${ROWS_AT_ONCE}) r
         where d.webhook_id = $1 and d.number = r.number returning d.number`,
        [webhook, new Date(nowMs), last, value],
      );
      replayed += rows.length;
      last =
        rows.length < ROWS_AT_ONCE
          ? undefined
          : Math.max(...rows.map((row) => readNumber(row, 'number')));
    }
    return replayed;
  }

  /** Deletes old deliveries. Pending deliveries to an operator's webhook are kept. `onLoss` is called before any others are deleted. */
  async prune(
    nowMs: number,
    onLoss: (webhookId: string, topic: string, period: LostPeriod) => Promise<void>,
  ): Promise<void> {
    await this.#deleteAll('prune', 'added_at < $1 and due_at is null', new Date(nowMs - KEPT_MS));
    const expiring = `select webhook_id, topic, min(event_at) as first_at, max(event_at) as last_at
      from ${SCHEMA}.deliveries join ${SCHEMA}.webhooks using (webhook_id)
      where added_at < $1 and due_at is not null and application is not null and not is_removed group by 1, 2`;
    for (const row of await this.#read('expiring', expiring, [new Date(nowMs - PENDING_MS)])) {
      const period = { fromMs: readTime(row, 'first_at'), untilMs: readTime(row, 'last_at') };
      await onLoss(readId('whk', row, 'webhook_id'), readText(row, 'topic'), period);
    }
    const kept = `select webhook_id from ${SCHEMA}.webhooks where application is null`;
    await this.#deleteAll(
      'expire',
      `added_at < $1 and webhook_id not in (${kept})`,
      new Date(nowMs - PENDING_MS),
    );
  }

  async #deleteAll(name: string, condition: string, value: Value): Promise<void> {
    const text = `delete from ${SCHEMA}.deliveries where (webhook_id, number) in (
      select webhook_id, number from ${SCHEMA}.deliveries where ${condition} limit ${ROWS_AT_ONCE}) returning 1`;
    for (let deleted = ROWS_AT_ONCE; deleted === ROWS_AT_ONCE;)
      deleted = (await this.#write(name, text, [value])).length;
  }

  /** Returns webhooks oldest first. */
  async #select(
    name: string,
    condition: string,
    values: readonly Value[],
  ): Promise<readonly KeyedWebhook[]> {
    // With `select *`, a later version's new column would invalidate this node's prepared statement.
    const text = `select webhook_id, url, encrypted_url, application, topics, application_topics, secret, former_secret, body_key,
        created_at, failing_since, paused_at, pause_reason, is_removed, former_until > now() as has_former, ${CREATOR_COLUMNS}
      from ${SCHEMA}.webhooks where ${condition} order by webhook_id`;
    let rows = await this.#read(name, text, values);
    // A restore of an old backup can add a webhook without a creator, so this is not a one-time backfill.
    const unattributed = rows.filter((row) => row['is_unattributed'] === true);
    for (const row of unattributed) await this.#attribute(this.#toWebhook(row));
    if (unattributed.length > 0) rows = await this.#read(name, text, values);
    return rows.map((row) => this.#toWebhook(row));
  }

  async #attribute(webhook: Webhook): Promise<void> {
    const values = [toUuid('whk', webhook.id), toOptionalUuid(await this.#findCreator(webhook))];
    await this.#write('attribute', `${SET_CREATOR} and attributed_at is null`, values);
  }

  #toWebhook(row: Row): KeyedWebhook {
    const sealer = this.#createCipher(readBytes(row, 'body_key'));
    const secrets = [this.#keyWrap.unwrap(readBytes(row, 'secret'))];
    if (row['has_former'] === true)
      secrets.push(this.#keyWrap.unwrap(readBytes(row, 'former_secret')));
    const suspendedMs = readOptionalTime(row, 'suspended_at');
    return {
      ...{ id: readId('whk', row, 'webhook_id'), url: readUrl(sealer, row) },
      application: row['application'] === null ? undefined : readNumber(row, 'application'),
      topics: (row['application_topics'] ?? row['topics']) as readonly string[],
      createTimeMs: readTime(row, 'created_at'),
      failingSinceMs: readOptionalTime(row, 'failing_since'),
      pausedMs: suspendedMs ?? readOptionalTime(row, 'paused_at'),
      pauseReason: suspendedMs === undefined ? readText(row, 'pause_reason') : SUSPENSION_REASON,
      creatorId: row['created_by'] === null ? undefined : readUserId(row, 'created_by'),
      suspended: suspendedMs !== undefined,
      ...{ secrets, sealer, isRemoved: row['is_removed'] === true },
    };
  }

  #createCipher(wrappedKey: Uint8Array): FieldCipher {
    return createWebhookCipher(this.#keyWrap, wrappedKey);
  }

  #wrap(bytes: Uint8Array): Buffer {
    return Buffer.from(this.#keyWrap.wrap(bytes));
  }

  #read(name: string, text: string, values: readonly Value[]): Promise<readonly Row[]> {
    return this.#database.query({ name: `webhook_${name}`, text, isRead: true }, values);
  }

  #write(name: string, text: string, values: readonly Value[]): Promise<readonly Row[]> {
    return this.#database.query({ name: `webhook_${name}`, text }, values);
  }
}

function toResultColumns({ triedMs, tookMs, text }: AttemptResult) {
  return { tried_at: new Date(triedMs), took_ms: tookMs, answer: truncate(text, TEXT_MAX) };
}
