/**
 * Reads recipients, and keeps the trace and the `deliveries` table, which is the queue of notifications that failed or
 * wait for a long time. For a message and device, a row records the decisions, the attempts and when the next one is due.
 */
import { splitIntoChunks } from '../../core/collections/chunks.ts';
import { decodeUuid, SLOT_COUNT } from '../../core/ids.ts';
import type { Database, DatabaseSession, Row, Value } from '../../platform/database/database.ts';
import { migrate } from '../../platform/database/migrate.ts';
import {
  CLEAR_PUSH,
  buildTokenCondition,
  PUSH_SESSION,
  hashPushToken,
  readPushToken,
} from '../accounts/identity/sessions/push-columns.ts';
import { readNumber, readOptionalTime, readText, readTime } from '../../platform/database/rows.ts';
import type { QuietDay } from '../../core/portable/messages/quiet-time.ts';
import type { PushPreview, PushProvider, QuietHours } from '../accounts/identity/contract.ts';
import { parseQuietDays, parseQuietHours } from '../accounts/identity/profiles/quiet-hours.ts';
import type { FieldCipher } from '../../platform/database/field-cipher.ts';
import { readAccountSettings, type AccountSettings } from './account-settings.ts';
import type { PushKind, PushTarget } from './contract.ts';
import { KEYS, MIGRATIONS, NOT_ERASED, SCHEMA } from './push-schema.ts';
import { RECOVER_ROUNDS, SAVE_ROUND, TRACE_ROUNDS } from './round-tables.ts';
import { BUILT_IN, getApplication } from '../../core/rules/application.ts';
import { buildHasAcceptedSsoLink } from '../accounts/identity/users/account-state.ts';

/** The operations that the worker needs. */
export type Ledger = Omit<PushTables, 'prepare' | 'stop' | 'trace' | 'outcome' | 'addNotice'>;

/** `joined` means that the delivery was superseded by a later message in the same conversation. */
export type DeliveryState = 'waiting' | 'sending' | 'taken' | 'dropped' | 'joined';

/** A log line in the ledger. */
export interface LedgerLine {
  readonly atMs: number;
  readonly what: string;
}

/** The delivery of one message to one device. Ids are UUIDs. */
export interface Delivery {
  readonly device: string;
  readonly conversation: string;
  readonly sequence: number;
  /** `expired` is sent as a `notice` (expired-sessions.ts). */
  readonly kind: PushKind | 'expired';
  readonly user: string;
  /** When the message was committed or the notification was requested. */
  readonly timeMs: number;
  /** The number of earlier attempts. Only a delivery that was claimed from its row has it. */
  readonly tries?: number;
}

export interface Settlement extends Delivery {
  readonly state: DeliveryState;
  /** When the next step is due, or undefined if the delivery is finished. */
  readonly dueMs: number | undefined;
  readonly said: LedgerLine;
  /** True if a provider was called. */
  readonly tried: boolean;
  /** When the delivery joined the worker's in-flight list. */
  readonly queuedMs?: number | undefined;
}

export interface ClaimedDelivery extends Delivery {
  readonly tries: number;
  readonly sealed: Uint8Array | undefined;
}

/** A user with push-enabled devices. */
export interface Recipient {
  readonly user: string;
  readonly targets: readonly PushTarget[];
  readonly quietHours: QuietHours | undefined;
  readonly quietDays?: readonly QuietDay[];
  readonly settings: AccountSettings;
  readonly hasWorkspaceLayout?: boolean;
  readonly language?: string;
  readonly isGuest?: boolean;
  readonly isAppUser?: boolean;
  /** The user has seen Activity up to this time. */
  readonly activityReadMs?: number;
}

export interface TracedDelivery extends Delivery {
  readonly provider: string;
  readonly state: string;
  readonly dueMs: number | undefined;
  readonly log: readonly LedgerLine[];
}

export interface MessageRef {
  readonly sequence: number;
  /** The conversation's full UUID, or its last eight digits. */
  readonly conversation: string;
  readonly timeMs: number | undefined;
}

export const QUEUED = 'queued for push';
export const SUPERSEDED = 'superseded by a later message';
export const UNANSWERED = 'the worker did not record a response';
const LOCK_MS = 120_000;
const LOG_LINES_MAX = 20;
const KEPT = "interval '7 days'";
const PRUNED_AT_ONCE = 5_000;
const ADDED_AT_ONCE = 5_000;
/** The SQL form of `getSlot`. */
const SLOT = `('x' || right(conversation_id::text, 3))::bit(12)::integer`;
const SAME = KEYS.split(', ')
  .map((column) => `d.${column} = r.${column}`)
  .join(' and ');
const RECORD = `r (device_id uuid, conversation_id uuid, sequence bigint, kind varchar, user_id uuid,
  message_at timestamptz, state varchar, due_at timestamptz, log jsonb, tried boolean, written_at timestamptz)`;
/** Matches a device if its user is not suspended and the session that registered it is still active. */
const REACHED = `d.push_provider <> '' and u.suspended_at is null and exists (
  select 1 from sessions s where s.user_id = d.user_id and s.device_id = d.device_id
    and s.session_id = coalesce(${PUSH_SESSION}, s.session_id)
    and s.revoked_at is null and s.expires_at > now() and s.refresh_expires_at > now())`;
const SESSIONS =
  'select 1 from sessions s where s.user_id = d.user_id and s.device_id = d.device_id';
const REGISTERING = `${SESSIONS} and s.session_id = coalesce(${PUSH_SESSION}, s.session_id)`;
/**
 * The SSO session limit revokes sessions just after it expires them, to close their connections. The user may have signed
 * in on another device since, which unlocks the account.
 */
const AT_SSO_LIMIT = `s.revoked_at between s.expires_at and s.expires_at + interval '1 minute'
  and ${buildHasAcceptedSsoLink('s.user_id')}`;
/** Matches a device if the session that registered it has expired without a revocation, and it has not signed in again. */
export const EXPIRED: string = `d.push_provider <> '' and u.suspended_at is null
  and exists (${REGISTERING} and (s.expires_at <= now() or s.refresh_expires_at <= now()))
  and not exists (${REGISTERING} and s.revoked_at is not null and not (${AT_SSO_LIMIT}))
  and not exists (${SESSIONS} and s.revoked_at is null and s.expires_at > now() and s.refresh_expires_at > now())`;

export class PushTables {
  readonly #database: Database;
  readonly #sealer: FieldCipher;

  constructor(database: Database, sealer: FieldCipher) {
    this.#database = database;
    this.#sealer = sealer;
  }

  async prepare(): Promise<void> {
    await migrate(this.#database, MIGRATIONS, LOCK_MS, SCHEMA);
  }

  async stop(): Promise<void> {
    await this.#database.stop();
  }

  /** Returns whether any user has a push-enabled device. */
  async hasTargets(): Promise<boolean> {
    const [row] = await this.#read(
      'has_targets',
      `select exists (select 1 from devices where push_provider <> '') as has`,
      [],
    );
    return row?.['has'] === true;
  }

  async people(
    users: readonly string[],
    sessions: 'active' | 'expired' = 'active',
  ): Promise<ReadonlyMap<string, Recipient>> {
    if (users.length === 0) return new Map();
    const rows = await this.#database.query(
      {
        name: sessions === 'active' ? 'push_people' : 'push_people_expired',
        isRead: true,
        allowsStandby: true,
        text: `select d.user_id, d.device_id, d.push_provider, d.push_token, d.push_sealed, d.push_preview,
         u.quiet_hours, notify_level, keywords, snooze_until_ms, layout, coalesce(email_language, '') as language,
         u.kind = 'guest' as is_guest, u.external_key is not null as is_app_user, activity_read_ms
       from devices d join users u using (user_id) left join notification_settings using (user_id)
       where d.user_id = any($1::uuid[]) and ${sessions === 'active' ? REACHED : EXPIRED}`,
      },
      [users],
    );
    const found = new Map<string, Recipient & { readonly targets: PushTarget[] }>();
    for (const row of rows) {
      const user = readText(row, 'user_id');
      const person = found.get(user) ?? {
        user,
        targets: [],
        quietHours: parseQuietHours(readText(row, 'quiet_hours')),
        quietDays: parseQuietDays(readText(row, 'quiet_hours')),
        settings: readAccountSettings(this.#sealer, row),
        hasWorkspaceLayout: row['layout'] === 'workspace',
        language: readText(row, 'language'),
        isGuest: row['is_guest'] === true,
        isAppUser: row['is_app_user'] === true,
        activityReadMs: Number(row['activity_read_ms'] ?? 0),
      };
      person.targets.push(readTarget(this.#sealer, row));
      found.set(user, person);
    }
    return found;
  }

  /** Inserts the rows that do not exist yet, and returns their keys. */
  async add(writes: readonly Settlement[]): Promise<ReadonlySet<string>> {
    const own = new Set<string>();
    for (const some of splitIntoChunks(writes, ADDED_AT_ONCE)) {
      // A claim is timed by the database's clock.
      const rows = await this.#write(
        'add',
        `insert into ${SCHEMA}.deliveries select ${KEYS}, user_id, message_at, state,
           case state when 'sending' then now() + (due_at - written_at) else due_at end, tried::integer, log
         from json_to_recordset($1::json) as ${RECORD} where ${NOT_ERASED}
         order by ${KEYS} on conflict do nothing returning ${KEYS}`,
        [JSON.stringify(some.map(toRecord))],
      );
      for (const row of rows) own.add(getDeliveryKey(readDeliveryKey(row)));
    }
    return own;
  }

  /** Records finished deliveries in one row, which replaces an in-flight list with the same ID. */
  async addTrace(id: string, outcomes: readonly Settlement[]): Promise<void> {
    const startMs = Math.min(...outcomes.map(({ queuedMs, said }) => queuedMs ?? said.atMs));
    const entries = outcomes.map((one, i) =>
      toRoundEntry(one, i, {
        state: one.state,
        note: one.said.what,
        delayMs: one.said.atMs - startMs,
      }),
    );
    await this.#write('save_round', SAVE_ROUND, [
      id,
      new Date(startMs),
      null,
      JSON.stringify(entries),
    ]);
  }

  /**
   * Records the outcomes of existing deliveries. If the provider accepted a message, earlier messages that are still
   * waiting are marked as joined, because a device shows one notification per conversation.
   */
  async settle(writes: readonly Settlement[]): Promise<void> {
    if (writes.length === 0) return;
    await this.#updateQueue(
      'settle',
      `with given as (select * from json_to_recordset($1::json) as ${RECORD}),
       joined as (
         update ${SCHEMA}.deliveries d set state = 'joined', due_at = null, log = d.log || r.log
         from given r where r.state = 'taken' and r.kind = 'message' and d.kind = 'message'
           and d.device_id = r.device_id and d.conversation_id = r.conversation_id
           and d.state = 'waiting' and d.sequence < r.sequence)
       update ${SCHEMA}.deliveries d set state = r.state, due_at = r.due_at,
         tries = d.tries + r.tried::integer,
         log = case when jsonb_array_length(d.log) < ${LOG_LINES_MAX} then d.log || r.log
           else jsonb_set(d.log, '{-1}', r.log -> 0) end
       from given r where ${SAME}`,
      [JSON.stringify(writes.map(toRecord))],
    );
  }

  /**
   * Claims due deliveries for `claimMs`, after which another worker can take over if this one has died. Also claims any
   * other waiting deliveries for the same device and conversation, because we want to push the newest one. Messages and
   * retractions are claimed only in `slots`, so that each member's state has one writer.
   */
  async claim(
    limit: number,
    claimMs: number,
    slots: readonly number[],
  ): Promise<readonly ClaimedDelivery[]> {
    await this.#updateQueue('recover', RECOVER_ROUNDS, [UNANSWERED]);
    // With an array, the planner would estimate each of up to 4,096 slots on every call.
    const bitmap = Buffer.alloc(SLOT_COUNT / 8);
    for (const slot of slots) bitmap[slot >> 3] = bitmap.readUInt8(slot >> 3) | (1 << (slot & 7));
    const rows = await this.#updateQueue(
      'claim',
      `with r as materialized (select ${KEYS} from ${SCHEMA}.deliveries where due_at <= now()
           and (kind not in ('message', 'read') or get_bit($3::bytea, ${SLOT}) <> 0)
         order by due_at limit $1 for update skip locked),
       claimed as (
         update ${SCHEMA}.deliveries d set state = 'sending', due_at = now() + $2 * interval '1 ms'
         from r where d.device_id = r.device_id and d.conversation_id = r.conversation_id
           and (d.state = 'waiting' or ${SAME}) returning d.*)
       select c.*, n.sealed from claimed c
       left join ${SCHEMA}.notices n on n.notice_id = c.conversation_id`,
      [limit, claimMs, bitmap],
    );
    return rows.map((row) => ({
      ...readDelivery(row),
      tries: readNumber(row, 'tries'),
      sealed: row['sealed'] instanceof Uint8Array ? row['sealed'] : undefined,
    }));
  }

  /** Clears a push token that is no longer valid. */
  async forget(target: PushTarget): Promise<void> {
    await this.#write(
      'forget',
      `update devices set ${CLEAR_PUSH} where device_id = $1 and ${buildTokenCondition(2)}`,
      [target.device, ...hashPushToken(this.#sealer, target.token)],
    );
  }

  /** Returns the recorded outcome for each device. */
  async trace(message: MessageRef): Promise<readonly TracedDelivery[]> {
    const { sequence, conversation, timeMs = null } = message;
    const rows = await this.#read('trace_rounds', TRACE_ROUNDS, [
      getMessageKey(message),
      sequence,
      conversation,
      timeMs,
    ]);
    const entries = rows.map(readRoundEntry);
    const retracted = new Set(
      entries.flatMap(({ kind, device }) => (kind === 'read' ? device : [])),
    );
    // A row continues the history of an entry, so the row takes precedence.
    const all = [
      ...entries.filter(({ kind }) => kind !== 'read'),
      ...(await this.#traceRows(message)),
    ];
    return [...new Map(all.map((one) => [getDeliveryKey(one), one])).values()].map((one) =>
      one.state === 'taken' && retracted.has(one.device) ? { ...one, state: 'read' } : one,
    );
  }

  async #traceRows(message: MessageRef): Promise<readonly TracedDelivery[]> {
    const { sequence, conversation, timeMs } = message;
    const rows = await this.#read(
      'trace',
      `select t.*, coalesce(d.push_provider, '') as provider
       from ${SCHEMA}.deliveries t left join devices d using (device_id)
       where t.sequence = $1 and t.conversation_id::text like '%' || $2
         and ($3::timestamptz is null or t.message_at = $3) and t.kind <> 'read'
       order by t.user_id, t.device_id`,
      [sequence, conversation, timeMs === undefined ? null : new Date(timeMs)],
    );
    return rows.map((row) => ({
      ...readDelivery(row),
      provider: readText(row, 'provider'),
      state: readText(row, 'state'),
      dueMs: readOptionalTime(row, 'due_at'),
      log: row['log'] as readonly LedgerLine[],
    }));
  }

  /** Returns the state and the last log line once the delivery has finished. */
  async outcome(delivery: Delivery): Promise<{ state: string; what: string } | undefined> {
    const { device, conversation, sequence, kind } = delivery;
    const [row] = await this.#read(
      'outcome',
      `select state, log -> -1 ->> 'what' as what from ${SCHEMA}.deliveries
       where (${KEYS}) = ($1, $2, $3, $4) and due_at is null`,
      [device, conversation, sequence, kind],
    );
    return row === undefined
      ? undefined
      : { state: readText(row, 'state'), what: readText(row, 'what') };
  }

  /** Queues a test notification. Returns undefined if the device cannot receive notifications or does not belong to the user. */
  async addTest(device: string, number: number, user?: string): Promise<Delivery | undefined> {
    const [row] = await this.#write(
      'add_test',
      `insert into ${SCHEMA}.deliveries (${KEYS}, user_id, message_at, state, due_at, log)
       select d.device_id, d.device_id, $2, 'test', d.user_id, now(), 'waiting', now(), '[]'
       from devices d join users u using (user_id)
       where d.device_id = $1 and d.user_id = coalesce($3, d.user_id) and ${REACHED}
       on conflict do nothing returning *`,
      [device, number, user ?? null],
    );
    return row === undefined ? undefined : readDelivery(row);
  }

  /**
   * Queues a notification from a service for all of a user's devices, and returns the number of devices. If the ID
   * already exists, returns the stored content without adding anything.
   */
  async addNotice(notice: {
    readonly id: string;
    readonly user: string;
    readonly sealed: Uint8Array;
    readonly waitingMax: number;
  }): Promise<{ devices: number; stored?: Uint8Array } | 'too many' | 'nobody'> {
    return this.#database.shortSession(async (session: DatabaseSession) => {
      const [known] = await session.run(
        `select (select count(*) from users where user_id = $1) as users,
           (select count(*) from ${SCHEMA}.deliveries
            where user_id = $1 and kind = 'notice' and message_at > now() - interval '1 hour') as waiting,
           (select count(*) from ${SCHEMA}.deliveries where conversation_id = $2) as devices,
           (select sealed from ${SCHEMA}.notices where notice_id = $2) as stored`,
        [notice.user, notice.id],
      );
      const { devices, stored } = known ?? {};
      if (stored instanceof Uint8Array) return { devices: Number(devices), stored };
      if (Number(known?.['users']) === 0) return 'nobody';
      if (Number(known?.['waiting']) >= notice.waitingMax) return 'too many';
      const rows = await session.run(
        `with notice as (insert into ${SCHEMA}.notices
           select $2::uuid, $3::bytea, now(), user_id from users where user_id = $1 and kind <> 'deleted'
           on conflict do nothing returning 1)
         insert into ${SCHEMA}.deliveries (${KEYS}, user_id, message_at, state, due_at, log)
         select d.device_id, $2, 0, 'notice', d.user_id, now(), 'waiting', now(), '[]'
         from devices d join users u using (user_id), notice where d.user_id = $1 and ${REACHED}
         on conflict do nothing returning 1`,
        [notice.user, notice.id, Buffer.from(notice.sealed)],
      );
      return { devices: rows.length };
    });
  }

  /** After a backup is restored, new messages reuse the sequence numbers of lost ones. */
  async clearMessages(): Promise<void> {
    await this.#write(
      'forget_messages',
      `with rounds as (delete from ${SCHEMA}.rounds)
       delete from ${SCHEMA}.deliveries where kind in ('message', 'read')`,
      [],
    );
  }

  /** Call this about once an hour. */
  async prune(): Promise<void> {
    for (const [table, key, time] of [
      ['deliveries', KEYS, 'message_at'],
      ['rounds', 'round_id', 'created_at'],
    ])
      for (let pruned = PRUNED_AT_ONCE; pruned === PRUNED_AT_ONCE;) {
        const rows = await this.#write(
          `prune_${table}`,
          `delete from ${SCHEMA}.${table} where (${key}) in (
             select ${key} from ${SCHEMA}.${table} where ${time} < now() - ${KEPT} limit $1)
           returning 1`,
          [PRUNED_AT_ONCE],
        );
        pruned = rows.length;
      }
    await this.#write(
      'prune_notices',
      `delete from ${SCHEMA}.notices where created_at < now() - ${KEPT}`,
      [],
    );
  }

  #read(name: string, text: string, values: readonly Value[]): Promise<readonly Row[]> {
    return this.#database.query({ name: `push_${name}`, text, isRead: true }, values);
  }

  /** The queue is nearly empty until a burst or an outage fills it within seconds. */
  #updateQueue(name: string, text: string, values: readonly Value[]): Promise<readonly Row[]> {
    return this.#database.query({ name: `push_${name}`, text, isReplanned: true }, values);
  }

  #write(name: string, text: string, values: readonly Value[]): Promise<readonly Row[]> {
    return this.#database.query({ name: `push_${name}`, text }, values);
  }
}

export function getDeliveryKey(
  delivery: Pick<Delivery, 'device' | 'conversation' | 'sequence' | 'kind'>,
): string {
  const { device, conversation, sequence, kind } = delivery;
  return `${device} ${conversation} ${sequence} ${kind}`;
}

function toRecord(write: Settlement): object {
  const { queuedMs, said, tried } = write;
  return {
    device_id: write.device,
    conversation_id: write.conversation,
    sequence: write.sequence,
    kind: write.kind,
    user_id: write.user,
    message_at: new Date(write.timeMs),
    state: write.state,
    due_at: write.dueMs === undefined ? null : new Date(write.dueMs),
    log:
      queuedMs === undefined || said.what === QUEUED
        ? [said]
        : [{ atMs: queuedMs, what: QUEUED }, said],
    tried,
    written_at: new Date(said.atMs),
  };
}

function readDeliveryKey(
  row: Row,
): Pick<Delivery, 'device' | 'conversation' | 'sequence' | 'kind'> {
  return {
    device: readText(row, 'device_id'),
    conversation: readText(row, 'conversation_id'),
    sequence: readNumber(row, 'sequence'),
    kind: readText(row, 'kind') as Delivery['kind'],
  };
}

/** A 32-bit hash of the part of the conversation's ID that a message ID contains, and the sequence number. */
function getMessageKey({ conversation, sequence }: MessageRef): number {
  return Number.parseInt(conversation.slice(-8), 16) ^ sequence;
}

export function toRoundEntry(
  delivery: Delivery,
  n: number,
  outcome: { state: string; note: string; delayMs: number },
): object {
  const { user, device, conversation, sequence, kind, timeMs } = delivery;
  const { state, note, delayMs } = outcome;
  return {
    ...{
      n,
      key: getMessageKey(delivery),
      user_id: user,
      device_id: device,
      conversation_id: conversation,
    },
    ...{ sequence, kind, message_ms: Math.round(timeMs), state, note },
    // The wall clock may have jumped, and the column has 32 bits.
    delay_ms: Math.max(0, delayMs | 0),
  };
}

function readRoundEntry(row: Row): TracedDelivery {
  const [state, atMs] = [readText(row, 'state'), readTime(row, 'created_at')];
  const last = { atMs: atMs + readNumber(row, 'delay_ms'), what: readText(row, 'note') };
  return {
    ...readDelivery(row),
    provider: readText(row, 'provider'),
    state,
    dueMs: state === 'sending' ? readOptionalTime(row, 'due_at') : undefined,
    log: state === 'taken' ? [{ atMs, what: QUEUED }, last] : [last],
  };
}

function readDelivery(row: Row): Delivery {
  return {
    ...readDeliveryKey(row),
    user: readText(row, 'user_id'),
    timeMs: readTime(row, 'message_at'),
  };
}

function readTarget(sealer: FieldCipher, row: Row): PushTarget {
  const application = getApplication(decodeUuid(readText(row, 'user_id')) ?? new Uint8Array());
  const target = {
    device: readText(row, 'device_id'),
    provider: readText(row, 'push_provider') as PushProvider,
    token: readPushToken(sealer, row),
    preview: readText(row, 'push_preview') as PushPreview,
  };
  return application === BUILT_IN ? target : { ...target, application };
}
