/** A node's push notification service: the worker that sends notifications, and the related API calls for users and services. */
import { encodeId, encodeUuid, parseId, readMessageId, type UserId } from '../../core/ids.ts';
import { isQuietTime } from '../../core/portable/messages/quiet-time.ts';
import type { MetricSample } from '../../core/monitoring/observe.ts';
import type { Caller } from '../accounts/identity/contract.ts';
import type { IdentityService } from '../accounts/identity/identity.ts';
import type { KeyWrap } from '../accounts/identity/ports.ts';
import type { CallPush, LiveUsers, NoticeRequest, PushCalls, PushThreads } from './contract.ts';
import { PushRequestHandler } from './push-request-handler.ts';
import { countShards } from '../../core/shard-count.ts';
import { findMessage } from '../../platform/journal/find-message.ts';
import { NoticeFetcher, type FetchedNotice } from './notice-fetcher.ts';
import type { MessageRef } from './push-tables.ts';
import { completeTrace } from './push-trace.ts';
import { requireScope } from '../accounts/identity/service-tokens/service-scope.ts';
import { ANONYMOUS_CALLER } from '../accounts/identity/nobody.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import type { AdminHandlers } from '../../platform/service/admin-calls.ts';
import { SCHEMA } from './push-schema.ts';
import { toUuid } from '../../platform/database/rows.ts';
import { BUILT_IN, getApplication, type ApplicationId } from '../../core/rules/application.ts';
import { isSystemUser } from '../../core/rules/system-user.ts';
import { loadApplicationIds, type PushIds } from './application-ids.ts';
import { resolveRecipient, type RecipientLookup } from './notice-recipient.ts';
import { buildCallPush } from './call-push.ts';
import { supportsSilentPush, toRawId } from './candidates.ts';
import { buildReadPush } from './push-content.ts';
import type { ServiceOptions } from '../../platform/service/descriptor.ts';
import { PushRuntime, toPushSettings, toUserId, type PushNode } from './push-runtime.ts';
import type { Application } from '../accounts/applications/contract.ts';
import { unknownApplicationError } from '../accounts/applications/settings.ts';
import { CredentialTester } from './credential-tester.ts';
import type { Plain } from '../../proto/codec.ts';
import type { TestPushCredentialsResponse } from '../../proto/gen/parley/server/v1/server_pb.ts';

interface PushOptions extends ServiceOptions, RecipientLookup {
  readonly keyWrap: KeyWrap;
  readonly identity: IdentityService;
  readonly ids: PushIds;
  readonly live: LiveUsers;
  readonly createPushThreads: (node: PushNode, main: PushRuntime) => PushThreads;
}

/** Looks ahead to the next probe, so that a deferred notification is not delayed. */
const NEXT_DUE = `select min(due_at) from (select due_at from ${SCHEMA}.deliveries
  union all select due_at from ${SCHEMA}.rounds) as due where due_at <= now() + interval '1 second'`;
/** Short, because a late retraction would remove a newer message's notification. */
const CALL_RETRACTION_MS = 60_000;
const NAMES_AT_ONCE = 200;

export class Push implements PushCalls {
  readonly #options: PushOptions;
  readonly #runtime: PushRuntime;
  readonly #threads: PushThreads;
  readonly #service: PushRequestHandler;
  readonly #tester: CredentialTester;

  constructor(options: PushOptions) {
    const { config, keyWrap, probe } = options;
    this.#options = options;
    this.#tester = new CredentialTester(config, REAL_CLOCK);
    const node: PushNode = {
      ...options,
      settings: toPushSettings(config),
      whenDue: probe.whenTime(NEXT_DUE, Number.isFinite),
      getNames: (users) => this.#fetchNames(users),
      getCredentials: async (id) => {
        const { apns, fcm } = await this.#findApplication(id);
        return { apns, fcm };
      },
    };
    this.#runtime = new PushRuntime(node, options.database);
    this.#threads = options.createPushThreads(node, this.#runtime);
    this.#service = new PushRequestHandler({
      tables: this.#runtime.tables,
      keyWrap,
      clock: REAL_CLOCK,
    });
  }

  /** Starts sending as soon as the database is available. */
  start(): void {
    this.#threads.start();
  }

  stop(): Promise<void> {
    return this.#threads.stop();
  }

  metrics(): readonly MetricSample[] {
    return this.#threads.metrics();
  }

  /** Account erasure deletes the rows in PostgreSQL itself. */
  async eraseUser(userId: UserId): Promise<void> {
    if (this.#options.config.pushRedisUrl.isEmpty()) return;
    await this.#runtime.open();
    await this.#runtime.unread.eraseUser(toUuid('usr', userId));
  }

  async webPushKey(): Promise<string> {
    return (await this.#runtime.open()).publicKey;
  }

  async testPush(
    caller: Caller,
    deviceId: string,
  ): Promise<{ readonly taken: boolean; readonly answer: string }> {
    await this.#runtime.open();
    this.#threads.expectDue();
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
    await this.#runtime.open();
    this.#threads.expectDue();
    return this.#service.notify({ ...request, userId }, service);
  }

  /** Bypasses the ledger and does not retry, because a late notification would ring for a call that has ended. */
  async pushCall(call: CallPush): Promise<void> {
    await this.#runtime.open();
    const recipients = await this.#runtime.tables.people(
      call.ringing.map((id) => toUuid('usr', id)),
    );
    if (recipients.size === 0) return;
    const [callerName = ''] = (await this.#fetchNames([toUuid('usr', call.callerUserId)])).values();
    const nowMs = REAL_CLOCK.nowMs();
    const about = { conversationId: call.conversationId, senderUserId: call.callerUserId };
    const subjects = call.ringing.map((recipientUserId) => ({ ...about, recipientUserId }));
    const addIds = await loadApplicationIds(this.#options.ids, subjects);
    for (const [user, { targets, settings, language, ...quiet }] of recipients) {
      if (settings.level === 'none' || nowMs < settings.snoozeUntilMs) continue;
      const isQuiet = isQuietTime(quiet, nowMs);
      const subject = { ...about, recipientUserId: toUserId(user) };
      for (const target of targets) {
        const message = buildCallPush(call, target, { callerName, isQuiet, language });
        void this.#runtime.sender?.send(target, addIds(message, subject, target), user);
      }
    }
  }

  async retractCall(conversationId: string, userId: string): Promise<void> {
    await this.#runtime.open();
    const [recipient] = (await this.#runtime.tables.people([toUuid('usr', userId)])).values();
    if (recipient === undefined) return;
    const { targets, settings } = recipient;
    if (settings.level === 'none' || REAL_CLOCK.nowMs() < settings.snoozeUntilMs) return;
    const read = buildReadPush(toUuid('cnv', conversationId), 0, undefined);
    for (const target of targets.filter(supportsSilentPush))
      void this.#runtime.sender?.send(
        target,
        { ...read, lifeMs: CALL_RETRACTION_MS },
        recipient.user,
      );
  }

  readonly tracePush: AdminHandlers['tracePush'] = async ({ message }) => {
    await this.#runtime.open();
    const ref = parseMessageRef(message);
    // The recorded deliveries are still useful while the shard is unavailable.
    const notice = await this.#fetchMessage(message).catch(() => undefined);
    const found = (
      await completeTrace(this.#runtime, await this.#runtime.tables.trace(ref), notice)
    ).toSorted((a, b) => a.user.localeCompare(b.user) || a.device.localeCompare(b.device));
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

  readonly testApplicationPush: AdminHandlers['testApplicationPush'] = async ({ name, user }) =>
    this.testCredentials(await this.#findApplication(name), user);

  async testCredentials(
    application: Application,
    user: string,
  ): Promise<Plain<TestPushCredentialsResponse>> {
    if (user === '') return { results: await this.#tester.test(application) };
    const userId = await resolveRecipient({ user, userId: '' }, application.id, this.#options);
    await this.#runtime.open();
    const [recipient] = (await this.#runtime.tables.people([toUuid('usr', userId)])).values();
    return { results: await this.#tester.test(application, recipient?.targets ?? []) };
  }

  async #findApplication(idOrName: ApplicationId | string): Promise<Application> {
    const application = await this.#options.applications.find(idOrName);
    if (application === undefined) throw unknownApplicationError(String(idOrName));
    return application;
  }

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

  /** An application's system user has the application's name. */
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
    for (const user of users.map(toRawId)) {
      if (!isSystemUser(user) || getApplication(user) === BUILT_IN) continue;
      const application = await this.#options.applications.find(getApplication(user));
      if (application) names.set(encodeUuid(user), application.name);
    }
    return names;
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
