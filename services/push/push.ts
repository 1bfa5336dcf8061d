/** A node's push notification service: the worker that sends notifications, and the related API calls for users and services. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { FEATURE_LEVEL } from '../../broker/conversation/features.ts';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import {
  decodeId,
  decodeUuid,
  encodeId,
  encodeUuid,
  parseId,
  readMessageId,
  type UserId,
} from '../../core/ids.ts';
import { isQuietTime } from '../../core/quiet-time.ts';
import type { MetricSample } from '../../core/observe.ts';
import { NO_ID } from '../../core/command.ts';
import { SharedPositions } from '../../platform/journal/shared-positions.ts';
import type { PositionStore } from '../../platform/journal/contract.ts';
import type { Database } from '../../platform/database/database.ts';
import { NameEncryption } from '../accounts/identity/adapters/name-encryption.ts';
import type { Caller, PushProvider } from '../accounts/identity/contract.ts';
import type { IdentityService } from '../accounts/identity/identity.ts';
import type { KeyWrap } from '../accounts/identity/ports.ts';
import {
  type CallPush,
  type LiveUsers,
  type NoticeRequest,
  type UserLookup,
  type Provider,
  type PushCalls,
  PUSH_JOB,
} from './contract.ts';
import { PushRequestHandler } from './push-request-handler.ts';
import { openPushKeys } from './push-keys.ts';
import { countShards } from '../../core/shard-count.ts';
import { findMessage } from '../../platform/journal/find-message.ts';
import { NoticeFetcher, type FetchedNotice } from './notice-fetcher.ts';
import { PgUnreadStore } from './pg-unread-store.ts';
import { PushTables, type MessageRef } from './push-tables.ts';
import { completeTrace } from './push-trace.ts';
import { RedisSwitch } from './redis-switch.ts';
import { PushWorker } from './push-worker.ts';
import { REAL_NETWORK } from '../../platform/outbound/public-address.ts';
import { defaultContact, WebPush, type VapidKeys } from './providers/web-push.ts';
import { Sender } from './sender.ts';
import { requireScope } from '../accounts/identity/service-scope.ts';
import { ANONYMOUS_CALLER } from '../accounts/identity/nobody.ts';
import { REAL_CLOCK, REAL_RANDOM, REAL_TIMERS } from '../../platform/system/real-time.ts';
import type { AdminHandlers } from '../../platform/service/admin-calls.ts';
import { PgContacts } from '../accounts/identity/adapters/pg-contacts.ts';
import { SCHEMA } from './push-schema.ts';
import { toUuid } from '../../platform/database/rows.ts';
import { BUILT_IN } from '../../core/application.ts';
import { Job } from '../../platform/jobs/job.ts';
import { loadApplicationIds, type PushIds } from './application-ids.ts';
import { resolveRecipient, type RecipientLookup } from './notice-recipient.ts';
import { buildCallPush } from './call-push.ts';
import { supportsSilentPush } from './candidates.ts';
import { buildReadPush } from './push-content.ts';
import type { ServiceOptions } from '../../platform/service/descriptor.ts';

interface PushOptions extends ServiceOptions, RecipientLookup {
  readonly keyWrap: KeyWrap;
  readonly identity: IdentityService;
  readonly ids: PushIds;
  readonly live: LiveUsers;
}

/** Looks ahead to the next probe, so that a deferred notification is not delayed. */
const NEXT_DUE = `select min(due_at) from (select due_at from ${SCHEMA}.deliveries
  union all select due_at from ${SCHEMA}.rounds) as due where due_at <= now() + interval '1 second'`;
const AGAIN_MS = 3_000;
/** Short, because a late retraction would remove a newer message's notification. */
const CALL_RETRACTION_MS = 60_000;
const STOP_MS = 1_000;
const NAMES_AT_ONCE = 200;
const RELATIONS_AT_ONCE = 500;

export class Push implements PushCalls {
  readonly #options: PushOptions;
  readonly #database: Database;
  readonly #sealing: NameEncryption;
  readonly #tables: PushTables;
  readonly #unread: RedisSwitch;
  readonly #service: PushRequestHandler;
  readonly #startupJobs: readonly Job[];
  #opened: Promise<VapidKeys> | undefined;
  #worker: PushWorker | undefined;
  #sender: Sender | undefined;
  #level = 0;

  constructor(options: PushOptions) {
    const { database, keyWrap } = options;
    this.#options = options;
    this.#database = database;
    this.#sealing = new NameEncryption(this.#database);
    this.#tables = new PushTables(database, this.#sealing.sealer);
    const isUpgraded = (): boolean => this.#level >= FEATURE_LEVEL.pushUnreadOnly;
    const { pushRedisUrl } = options.config;
    this.#unread = new RedisSwitch({
      database,
      postgres: new PgUnreadStore(database, isUpgraded),
      urls: pushRedisUrl.isEmpty() ? [] : pushRedisUrl.reveal().split(','),
      isUpgraded,
      clock: REAL_CLOCK,
    });
    this.#service = new PushRequestHandler({ tables: this.#tables, keyWrap, clock: REAL_CLOCK });
    const shared = { ...PUSH_JOB, timers: REAL_TIMERS, log: options.log };
    this.#startupJobs = [
      new Job({ ...shared, run: () => this.#checkUpgrade() }),
      new Job({ ...shared, run: (job) => this.#startWorker(job) }),
    ];
  }

  /** Starts sending as soon as the database is available. */
  start(): void {
    for (const job of this.#startupJobs) job.start();
  }

  async stop(): Promise<void> {
    for (const job of this.#startupJobs) void job.stop();
    await Promise.race([this.#worker?.stop(), sleep(STOP_MS, undefined, { ref: false })]);
    this.#unread.stop();
    await this.#tables.stop();
  }

  metrics(): readonly MetricSample[] {
    return [...(this.#worker?.metrics() ?? []), ...this.#unread.metrics()];
  }

  /** Account erasure deletes the rows in PostgreSQL itself. */
  async eraseUser(userId: UserId): Promise<void> {
    if (this.#options.config.pushRedisUrl.isEmpty()) return;
    await this.#open();
    await this.#unread.eraseUser(toUuid('usr', userId));
  }

  async webPushKey(): Promise<string> {
    return (await this.#open()).publicKey;
  }

  async testPush(
    caller: Caller,
    deviceId: string,
  ): Promise<{ readonly taken: boolean; readonly answer: string }> {
    await this.#open();
    this.#worker?.expectDue();
    return this.#service.testPush(caller, deviceId);
  }

  async notify(
    serviceToken: string,
    request: NoticeRequest,
  ): Promise<{ readonly notificationId: string; readonly devices: number }> {
    const { name, application } = await requireScope(
      this.#options.identity,
      serviceToken,
      'notify',
    );
    const userId = await resolveRecipient(request, application, this.#options);
    // Two applications can share a token name and a staff member.
    const service = application === BUILT_IN ? name : `${name}\0${application}`;
    await this.#open();
    this.#worker?.expectDue();
    return this.#service.notify({ ...request, userId }, service);
  }

  /** Bypasses the ledger and does not retry, because a late notification would ring for a call that has ended. */
  async pushCall(call: CallPush): Promise<void> {
    await this.#open();
    const recipients = await this.#tables.people(call.ringing.map((id) => toUuid('usr', id)));
    if (recipients.size === 0) return;
    const [callerName = ''] = (await this.#fetchNames([toUuid('usr', call.callerUserId)])).values();
    const nowMs = REAL_CLOCK.nowMs();
    const about = { conversationId: call.conversationId, senderUserId: call.callerUserId };
    const subjects = call.ringing.map((recipientUserId) => ({ ...about, recipientUserId }));
    const addIds = await loadApplicationIds(this.#options.ids, subjects);
    for (const [user, { targets, settings, ...quiet }] of recipients) {
      if (settings.level === 'none' || nowMs < settings.snoozeUntilMs) continue;
      const isQuiet = isQuietTime(quiet, nowMs);
      const subject = { ...about, recipientUserId: toUserId(user) };
      for (const target of targets) {
        const message = buildCallPush(call, target, { callerName, isQuiet });
        void this.#sender?.send(target, addIds(message, subject, target));
      }
    }
  }

  async retractCall(conversationId: string, userId: string): Promise<void> {
    await this.#open();
    const [recipient] = (await this.#tables.people([toUuid('usr', userId)])).values();
    if (recipient === undefined) return;
    const { targets, settings } = recipient;
    if (settings.level === 'none' || REAL_CLOCK.nowMs() < settings.snoozeUntilMs) return;
    const read = buildReadPush(toUuid('cnv', conversationId), 0, undefined);
    for (const target of targets.filter(supportsSilentPush))
      void this.#sender?.send(target, { ...read, lifeMs: CALL_RETRACTION_MS });
  }

  readonly tracePush: AdminHandlers['tracePush'] = async ({ message }) => {
    await this.#open();
    const ref = parseMessageRef(message);
    // The recorded deliveries are still useful while the shard is unavailable.
    const notice = await this.#fetchMessage(message).catch(() => undefined);
    const stores = { tables: this.#tables, unread: this.#unread };
    const found = (await completeTrace(stores, await this.#tables.trace(ref), notice)).toSorted(
      (a, b) => a.user.localeCompare(b.user) || a.device.localeCompare(b.device),
    );
    const names = await this.#fetchNames([...new Set(found.map(({ user }) => user))]);
    return {
      deliveries: found.map((one) => ({
        userId: encodeId('usr', toRawId(one.user)),
        userName: names.get(one.user) ?? '',
        deviceId: encodeId('dev', toRawId(one.device)),
        provider: one.provider,
        state: one.state,
        messageTimeMs: one.timeMs,
        dueTimeMs: one.dueMs ?? 0,
        lines: one.log.map(({ atMs, what }) => ({ timeMs: atMs, text: what })),
      })),
    };
  };

  async #fetchMessage(message: string): Promise<FetchedNotice | undefined> {
    const { broker, shards } = this.#options;
    const journal = broker.createEventSource(shards);
    const { conversation, sequence } = await findMessage(message, {
      journal,
      shards: countShards(shards),
    });
    if (sequence === 0) return undefined;
    return new NoticeFetcher(journal, REAL_TIMERS).fetchMessage(conversation, sequence);
  }

  /** Creates any missing tables and keys. A failure is not cached, so the next call retries. */
  #open(): Promise<VapidKeys> {
    this.#opened ??= this.#tables
      .prepare()
      .then(() => this.#sealing.open(this.#options.keyWrap))
      .then(() => openPushKeys(this.#database, this.#options.keyWrap))
      .catch((thrown: unknown) => {
        this.#opened = undefined;
        throw toParleyError(thrown);
      });
    return this.#opened;
  }

  /** Workers are upgraded before brokers, so at each feature level no older worker is left, and none can return. */
  async #checkUpgrade(): Promise<number> {
    try {
      for (const level of [FEATURE_LEVEL.pushRounds, FEATURE_LEVEL.pushUnreadOnly]) {
        await this.#options.broker.requireLevel(NO_ID, level);
        this.#level = Math.max(this.#level, level);
      }
      return Infinity;
    } catch {
      return AGAIN_MS;
    }
  }

  async #startWorker(job: Job): Promise<void> {
    const providers = await this.#loadProviders(await this.#open());
    if (job.isStopped) return;
    this.#sender = new Sender({ ...REAL, providers });
    this.#worker = this.#createWorker(this.#sender);
    this.#worker.start();
  }

  #createWorker(sender: Sender): PushWorker {
    const { broker, shards, worker, isHelper, live, keyWrap, config, log } = this.#options;
    const changes = broker.createEventSource(shards);
    const positions: PositionStore = new SharedPositions({
      database: this.#database,
      consumer: 'push',
      worker,
      isHelper,
      shards,
    });
    const canary = config.pushCanary === '' ? undefined : decodeId('dev', config.pushCanary);
    return new PushWorker({
      ...REAL,
      journal: changes,
      conversations: changes,
      positions,
      tables: this.#tables,
      unread: this.#unread,
      hasTrace: config.pushTrace === 'on',
      usesRounds: () => this.#level >= FEATURE_LEVEL.pushRounds,
      whenDue: this.#options.probe.whenTime(NEXT_DUE, Number.isFinite),
      people: this.#createUserLookup(),
      ids: this.#options.ids,
      live,
      sender,
      keyWrap,
      canary: canary === undefined ? '' : encodeUuid(canary),
      log,
    });
  }

  #createUserLookup(): UserLookup {
    const contacts = new PgContacts(this.#database, this.#sealing.sealer);
    return {
      getNames: (users) => this.#fetchNames(users),
      areBlocked: async (pairs) => {
        const ids = pairs.map(([a, b]) => [toUserId(a), toUserId(b)] as const);
        const blocked: boolean[] = [];
        for (let at = 0; at < ids.length; at += RELATIONS_AT_ONCE)
          blocked.push(...(await contacts.areBlocked(ids.slice(at, at + RELATIONS_AT_ONCE))));
        return blocked;
      },
    };
  }

  async #fetchNames(users: readonly string[]): Promise<ReadonlyMap<string, string>> {
    const names = new Map<string, string>();
    for (let at = 0; at < users.length; at += NAMES_AT_ONCE) {
      const ids = users.slice(at, at + NAMES_AT_ONCE).map(toUserId);
      for (const { userId, displayName } of await this.#options.identity.getUsers(
        ANONYMOUS_CALLER,
        ids,
      ))
        names.set(encodeUuid(parseId('usr', userId, 'userId')), displayName);
    }
    return names;
  }

  /** The mobile providers and their libraries are loaded only if keys are configured for them. */
  async #loadProviders(keys: VapidKeys): Promise<Partial<Record<PushProvider, Provider>>> {
    const { config } = this.#options;
    const contact = config.pushContact || defaultContact(config.publicUrl);
    const rules = {
      ...REAL_NETWORK,
      ...{ allowsPrivate: config.pushPrivate === 'on', setting: 'PARLEY_PUSH_PRIVATE' },
    };
    const webPush = new WebPush({ keys, contact, rules, clock: REAL_CLOCK });
    const providers: Partial<Record<PushProvider, Provider>> = {
      webpush: webPush,
      unified: webPush,
    };
    if (config.apnsTopic !== '') {
      const { Apns } = await import('./providers/apns.ts');
      const { apnsUrl: url, apnsTopic: topic, apnsKeyId: keyId, apnsTeamId: teamId } = config;
      const proof =
        config.apnsCertFile === ''
          ? { key: readKeyFile(config.apnsKeyFile), keyId, teamId }
          : { certificate: readKeyFile(config.apnsCertFile) };
      providers.apns = new Apns({ url, topic, proof });
    }
    if (config.fcmAccountFile !== '') {
      const { Fcm, parseFcmAccount } = await import('./providers/fcm.ts');
      const account = parseFcmAccount(readKeyFile(config.fcmAccountFile));
      providers.fcm = new Fcm({ account, url: config.fcmUrl, clock: REAL_CLOCK });
    }
    return providers;
  }
}

const REAL = { clock: REAL_CLOCK, timers: REAL_TIMERS, random: REAL_RANDOM };

function readKeyFile(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (cause) {
    throw new ParleyError('BAD_FIELD', `${file} cannot be read`, {}, { cause });
  }
}

/** Parses `msg_…`, or a conversation and sequence number such as `cnv_…/12`. */
function parseMessageRef(message: string): MessageRef {
  const [, conversationId = '', number = ''] = /^(cnv_\w+)\/(\d+)$/.exec(message) ?? [];
  if (conversationId !== '')
    return {
      conversation: encodeUuid(parseId('cnv', conversationId, 'message')),
      sequence: Number(number),
      timeMs: undefined,
    };
  const raw = parseId('msg', message, 'message');
  // A message ID has the same suffix as its conversation's ID.
  return { ...readMessageId(raw), conversation: encodeUuid(raw).slice(-8) };
}

function toUserId(uuid: string): UserId {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the IDs come from the account tables
  return encodeId('usr', toRawId(uuid)) as UserId;
}

function toRawId(uuid: string): Uint8Array {
  return decodeUuid(uuid) ?? NO_ID;
}
