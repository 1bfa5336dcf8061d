/** Selects the one send hook that may see a user's content, and adds the application's IDs to the request. */
import type { ModeratedMessage, Verdict } from '../../../api/routines/routine.ts';
import {
  BUILT_IN,
  getApplicationOfId,
  type ApplicationId,
} from '../../../core/rules/application.ts';
import { BoundedMap } from '../../../core/collections/bounded-map.ts';
import type { Clock, Timers } from '../../../core/clock.ts';
import { isApplicationOwned } from '../../../core/rules/conversation-owner.ts';
import {
  counter,
  gauge,
  type Logger,
  type Metered,
  type MetricSample,
} from '../../../core/monitoring/observe.ts';
import type { Application, ApplicationDirectory } from '../../accounts/applications/contract.ts';
import type {
  IdResolver,
  ConversationIds,
  UserIds,
} from '../../accounts/applications/id-resolver.ts';
import { REAL_NETWORK } from '../../../platform/outbound/public-address.ts';
import { PublicFetch } from '../../../platform/outbound/public-fetch.ts';
import { Secret } from '../../../platform/system/secret.ts';
import { OUTCOMES, SendHook, type HookRequest, type OutcomeCounts } from './send-hook.ts';
import type { Config } from '../../../platform/config/config-table.ts';

interface SendHooksOptions {
  readonly config: Pick<Config, 'webhookPrivate' | Extract<keyof Config, `sendHook${string}`>>;
  readonly applications: Pick<ApplicationDirectory, 'get'>;
  readonly ids: Pick<IdResolver, 'getCachedUsers' | 'resolveUsers' | 'findConversation'>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

const ALLOW: Verdict = { is: 'allow' };
const LATER: Verdict = { is: 'later', retryAfterMs: 1_000 };
const HOOKS_MAX = 1_000;
/** The size of a hook's connection pool, so that no request spends its deadline in a queue. */
const IN_FLIGHT_MAX = 64;
/** Users cannot send during a pause, so it must end soon after the hook recovers. */
const PAUSE_MS = 5_000;
const LOOKUP_MS = 1_000;
const LOOKUP_PAUSE_MS = 5_000;

export class SendHooks implements Metered {
  readonly #options: SendHooksOptions;
  readonly #serverHook: SendHook | undefined;
  readonly #hooks = new BoundedMap<ApplicationId, { settings: string; hook: SendHook }>(HOOKS_MAX);
  readonly #serverCounts: OutcomeCounts = new Map();
  readonly #applicationCounts: OutcomeCounts = new Map();
  /** After a timeout, user lookups pause until this time, or until a lookup finishes. */
  #resumeLookupsMs = -Infinity;

  constructor(options: SendHooksOptions) {
    const { config, clock, log } = options;
    this.#options = options;
    if (config.sendHookUrl === '') return;
    this.#serverHook = new SendHook({
      ...{ name: 'PARLEY_SEND_HOOK_URL', url: config.sendHookUrl, secret: config.sendHookSecret },
      ...{ deadlineMs: config.sendHookTimeoutMs, unanswered: config.sendHookUnanswered },
      ...{
        inFlightMax: Infinity,
        pauseMs: PAUSE_MS,
        counts: this.#serverCounts,
        clock,
        log,
      },
      // The operator configures the URL, so any address is allowed.
      fetch: createFetch(true),
    });
  }

  /** Requests in flight end at their own deadline. */
  stop(): void {}

  readonly moderateMessage = (message: ModeratedMessage): Promise<Verdict> =>
    this.moderate(message);

  async moderate(message: ModeratedMessage): Promise<Verdict> {
    const { kind, senderUserId } = message;
    const conversation = await this.#findConversation(message);
    const id = conversation?.application ?? getApplicationOfId(senderUserId);
    const application = this.#options.applications.get(id);
    if (application === undefined) return LATER;
    const ownHook = this.#getHook(application);
    const isWanted =
      kind === 'message' || kind === 'edit' || this.#options.config.sendHookContent === 'all';
    const serverHook = id === BUILT_IN && isWanted ? this.#serverHook : undefined;
    if (ownHook === undefined && serverHook === undefined) return ALLOW;
    const { request, isComplete } = await this.#describe(message, application, conversation);
    if (!isComplete && application.sendHook?.onFailure === 'reject') return LATER;
    const hook = request.application === undefined ? serverHook : (ownHook ?? serverHook);
    return hook?.moderate(request) ?? ALLOW;
  }

  metrics(): readonly MetricSample[] {
    const applications = [...this.#applicationCounts].map(([outcome, count]) => ({
      ...counter(
        'parley_application_send_hook_requests_total',
        'Content submitted to the send hooks of applications, by outcome',
        count,
      ),
      labels: { outcome },
    }));
    if (this.#serverHook === undefined) return applications;
    return [
      ...applications,
      gauge(
        'parley_send_hook_paused',
        'Whether calls to PARLEY_SEND_HOOK_URL are paused',
        this.#serverHook.isPaused ? 1 : 0,
      ),
      gauge(
        'parley_send_hook_failing',
        'Whether the latest calls to PARLEY_SEND_HOOK_URL failed without causing a pause',
        this.#serverHook.isFailing ? 1 : 0,
      ),
      ...OUTCOMES.map((outcome) => ({
        ...counter(
          'parley_send_hook_messages_total',
          'Messages submitted to PARLEY_SEND_HOOK_URL, by outcome',
          this.#serverCounts.get(outcome) ?? 0,
        ),
        labels: { outcome },
      })),
    ];
  }

  /** Treats a conversation outside the sender's reach like one that does not exist. The log rejects both. */
  async #findConversation({
    conversationId,
    senderUserId,
  }: ModeratedMessage): Promise<ConversationIds | undefined> {
    if (conversationId === '') return undefined;
    const { ids, applications } = this.#options;
    const found = await ids.findConversation(conversationId);
    if (found === undefined || found.application === getApplicationOfId(senderUserId)) return found;
    const staff: readonly string[] = applications.get(found.application)?.staff ?? [];
    return staff.includes(senderUserId) ? found : undefined;
  }

  /** Sets `application` unless the content belongs to the workspace. */
  async #describe(
    message: ModeratedMessage,
    { id, name }: Application,
    conversation: ConversationIds | undefined,
  ): Promise<{ readonly request: HookRequest; readonly isComplete: boolean }> {
    const described = addConversation(message, conversation);
    const { senderUserId, receiverUserId = '' } = described;
    const parties = [senderUserId, receiverUserId];
    const origin = conversation ?? { application: id, key: '', founderUserIds: parties };
    const userIds = [...parties, ...origin.founderUserIds];
    const users = await this.#findUsers(userIds.filter((one) => getApplicationOfId(one) === id));
    const getId = (userId: string): string => users?.get(userId)?.externalId ?? '';
    const isAppUser = (userId: string): boolean => users?.get(userId)?.isAppUser === true;
    const [senderExternalId, receiverExternalId] = parties.map(getId);
    const request = {
      ...described,
      ...(isApplicationOwned(origin, isAppUser) && { application: name }),
      ...(senderExternalId && { senderExternalId }),
      ...(receiverExternalId && { receiverExternalId }),
    };
    return { request, isComplete: users !== undefined };
  }

  /** Returns undefined if the accounts database does not respond, which must not stop chat. */
  async #findUsers(userIds: readonly string[]): Promise<ReadonlyMap<string, UserIds> | undefined> {
    const { ids, timers, clock } = this.#options;
    const cached = ids.getCachedUsers(userIds);
    if (cached !== undefined || clock.monotonicMs() < this.#resumeLookupsMs) return cached;
    return new Promise((resolve) => {
      const timer = timers.after(LOOKUP_MS, () => {
        this.#resumeLookupsMs = clock.monotonicMs() + LOOKUP_PAUSE_MS;
        resolve(undefined);
      });
      void ids
        .resolveUsers(userIds)
        .then(resolve, () => resolve(undefined))
        .finally(() => {
          timer.cancel();
          this.#resumeLookupsMs = -Infinity;
        });
    });
  }

  /** Creates the hook on first use. New settings end a pause. */
  #getHook({ id, name, sendHook }: Application): SendHook | undefined {
    if (sendHook === undefined) return undefined;
    const settings = JSON.stringify(sendHook);
    const known = this.#hooks.get(id);
    if (known?.settings === settings) return known.hook;
    const { config, clock, log } = this.#options;
    const hook = new SendHook({
      name: `the send hook of the application ${name}`,
      ...{ url: sendHook.url, secret: new Secret(sendHook.secret), deadlineMs: sendHook.timeoutMs },
      unanswered: sendHook.onFailure === 'allow' ? 'send' : 'refuse',
      ...{
        inFlightMax: IN_FLIGHT_MAX,
        pauseMs: PAUSE_MS,
        counts: this.#applicationCounts,
        clock,
        log,
      },
      fetch: createFetch(config.webhookPrivate === 'on'),
    });
    this.#hooks.set(id, { settings, hook });
    return hook;
  }
}

/** Each hook has its own connections, which close when idle, so a slow hook cannot delay another on the same host. */
function createFetch(allowsPrivate: boolean): PublicFetch['fetch'] {
  const client = new PublicFetch({
    ...REAL_NETWORK,
    allowsPrivate,
    setting: 'PARLEY_WEBHOOK_PRIVATE',
  });
  return (request) => client.fetch(request);
}

function addConversation(
  message: ModeratedMessage,
  found: ConversationIds | undefined,
): HookRequest {
  if (found === undefined)
    return message.receiverUserId === undefined
      ? message
      : { ...message, conversationKind: 'direct', conversationType: 'direct' };
  const { kind, type, key, founderUserIds } = found;
  const { senderUserId } = message;
  const receiverUserId = founderUserIds.find((id) => id !== senderUserId) ?? founderUserIds[0];
  return {
    ...message,
    conversationKind: kind,
    conversationType: type,
    ...(key !== '' && { conversationKey: key }),
    ...(kind === 'direct' && receiverUserId && { receiverUserId }),
  };
}
