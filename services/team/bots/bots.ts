/**
 * Handles this node's share of the deliveries to bots that are not connected. Does not start until at least one such
 * bot exists.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { toParleyError } from '../../../core/errors.ts';
import { encodeId, parseId } from '../../../core/ids.ts';
import type { MetricSample } from '../../../core/monitoring/observe.ts';
import type { IdentityService } from '../../accounts/identity/identity.ts';
import { BotDispatcher } from './bot-dispatcher.ts';
import { type CallbackBot, type PostCallback, type Poster, BOT_JOB } from './contract.ts';
import { JournalFollower } from '../../../platform/journal/journal-follower.ts';
import { SharedPositions } from '../../../platform/journal/shared-positions.ts';
import { REAL_NETWORK } from '../../../platform/outbound/public-address.ts';
import { PublicFetch } from '../../../platform/outbound/public-fetch.ts';
import { parseSecret, buildSignedHeaders } from '../../../platform/outbound/signature.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import type { Job } from '../../../platform/jobs/job.ts';
import { TriggeredJob } from '../../../platform/jobs/triggered-job.ts';
import { createUserChats } from './user-chats.ts';
import type { ServiceOptions } from '../../../platform/service/descriptor.ts';
import { classifyError, classifyStatus } from '../../../platform/outbound/http-outcome.ts';
import { splitCredentials } from '../../../platform/outbound/url-credentials.ts';
import { BOTS_TO_SERVE } from '../../accounts/identity/bots/pg-bots.ts';

interface BotsOptions extends ServiceOptions {
  readonly identity: IdentityService;
}

const STOP_MS = 1_000;
const DEADLINE_MS = 10_000;
const ANSWER_BYTES_MAX = 64 * 1024;

export class Bots {
  readonly #options: BotsOptions;
  readonly #publicFetch: PublicFetch;
  readonly jobs: readonly [Job];
  #dispatcher: BotDispatcher | undefined;
  #follower: JournalFollower | undefined;
  /** URLs that were blocked locally, as opposed to rejected by the remote host. Each one is only logged once. */
  readonly #rejectedUrls = new Set<string>();

  constructor(options: BotsOptions) {
    const allowsPrivate = options.config.webhookPrivate === 'on';
    const setting = 'PARLEY_WEBHOOK_PRIVATE';
    this.#options = options;
    this.#publicFetch = new PublicFetch({ ...REAL_NETWORK, allowsPrivate, setting });
    const { probe, timers, log } = options;
    // Most servers do not have any such bots. In that case the journal is not tailed.
    const starter = { ...BOT_JOB, timers, log, run: () => this.#startIfNeeded() };
    this.jobs = [new TriggeredJob(probe.whenExists(BOTS_TO_SERVE), starter)];
  }

  async stop(): Promise<void> {
    this.#dispatcher?.stop();
    await Promise.race([this.#follower?.stop(), sleep(STOP_MS, undefined, { ref: false })]);
    this.#publicFetch.stop();
  }

  metrics(): readonly MetricSample[] {
    return this.#dispatcher?.metrics() ?? [];
  }

  async #startIfNeeded(): Promise<number | undefined> {
    const [posters, called] = await Promise.all([this.#listPosters(), this.#listCallbackBots()]);
    if (this.jobs[0].isStopped || posters.length + called.length === 0) return undefined;
    this.#start();
    return Infinity;
  }

  #start(): void {
    const { database, broker, shards, worker, isHelper, isCutOff, log } = this.#options;
    const events = broker.createEventSource(shards);
    const positions = new SharedPositions({
      database,
      consumer: 'bots',
      worker,
      isHelper,
      isCutOff,
      shards,
    });
    const follower: JournalFollower = new JournalFollower({
      ...{ ...BOT_JOB, journal: events, positions },
      consumer: (this.#dispatcher = new BotDispatcher({
        chats: createUserChats(broker),
        post: this.#post,
        listPosters: () => this.#listPosters(),
        listCallbackBots: () => this.#listCallbackBots(),
        getShards: () => follower.shards,
        getShard: (conversation) => events.getShard(conversation),
        ...{ clock: REAL_CLOCK, timers: REAL_TIMERS, log },
      })),
      ...{ clock: REAL_CLOCK, timers: REAL_TIMERS, log },
    });
    this.#follower = follower;
    follower.start();
  }

  async #listPosters(): Promise<readonly Poster[]> {
    const places = await this.#options.identity.listHookTargets();
    return places.map(({ userId, conversationId }) => ({
      user: parseId('usr', userId, 'userId'),
      conversation: parseId('cnv', conversationId, 'conversationId'),
    }));
  }

  async #listCallbackBots(): Promise<readonly CallbackBot[]> {
    const urls = await this.#options.identity.listBotUrls();
    return urls.map(({ userId, ...at }) => ({ user: parseId('usr', userId, 'userId'), ...at }));
  }

  readonly #post: PostCallback = async ({ user, url: stored, secret }, id, body) => {
    const { url, headers } = splitCredentials(stored);
    const signed = buildSignedHeaders({ id, timeMs: REAL_CLOCK.nowMs(), body }, [
      parseSecret(secret),
    ]);
    try {
      const { status } = await this.#publicFetch.fetch({
        ...{ url, method: 'POST', body, bytesMax: ANSWER_BYTES_MAX, deadlineMs: DEADLINE_MS },
        headers: { 'content-type': 'application/json', ...headers, ...signed },
      });
      return classifyStatus(status);
    } catch (thrown) {
      const { reason, message: cause } = toParleyError(thrown);
      if (reason === 'BAD_FIELD' && !this.#rejectedUrls.has(url)) {
        this.#rejectedUrls.add(url);
        this.#options.log.warn('cannot deliver events to a bot', {
          bot: encodeId('usr', user),
          cause,
        });
      }
      return classifyError(thrown);
    }
  };
}
