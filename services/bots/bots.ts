/** Performs this node's share of the work of notifying bots that are not connected. Starts once the first such bot exists. */
import { setTimeout as sleep } from 'node:timers/promises';
import { untilRoundMs } from '../../core/clock.ts';
import { toParleyError } from '../../core/errors.ts';
import { encodeId, parseId } from '../../core/ids.ts';
import type { Logger, MetricSample } from '../../core/observe.ts';
import { BotCourier } from './bot-courier.ts';
import type { CalledBot, Post, Poster, UserChats } from './contract.ts';
import { JournalFollower } from '../consumers/journal-follower.ts';
import { SharedPositions } from '../consumers/shared-positions.ts';
import { Database } from '../database/database.ts';
import type { DatabaseTarget } from '../database/database-target.ts';
import type { IdentityService } from '../identity/contract.ts';
import { REAL_NETWORK } from '../outside/public-address.ts';
import { PublicFetch } from '../outside/public-fetch.ts';
import { secretIn, signedHeaders } from '../outside/signature.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../system/real-time.ts';
import type { Journal } from '../consumers/contract.ts';

interface BotsParts {
  readonly target: DatabaseTarget;
  readonly identity: IdentityService;
  readonly broker: {
    news(
      shards: number,
    ): Journal & { conversationsOf: UserChats['of']; shardOf(conversation: Uint8Array): number };
    chats(of: UserChats['of']): UserChats;
  };
  readonly shards: number;
  /** Identifies this node across the cluster. */
  readonly worker: string;
  /** A helper does the work only while no dedicated node is available. */
  readonly isHelper: boolean;
  /** Whether bot URLs may point to private networks. */
  readonly allowsPrivate: boolean;
  readonly log: Logger;
}

const FIRST_ASKED_MS = 2_000;
const STOP_MS = 1_000;
const DEADLINE_MS = 10_000;
const ANSWER_BYTES_MAX = 64 * 1024;

export class Bots {
  readonly #parts: BotsParts;
  readonly #outside: PublicFetch;
  #asking: NodeJS.Timeout | undefined;
  #courier: BotCourier | undefined;
  #follower: JournalFollower | undefined;
  #isStopped = false;
  /** URLs that were rejected locally rather than by their hosts. Each is logged once. */
  readonly #refused = new Set<string>();

  /** Most servers do not have any such bots. In that case the journal is not tailed, and only an occasional query runs. */
  constructor(parts: BotsParts) {
    const { allowsPrivate } = parts;
    const setting = 'PARLEY_WEBHOOK_PRIVATE';
    this.#parts = parts;
    this.#outside = new PublicFetch({ ...REAL_NETWORK, allowsPrivate, setting });
    this.#ask();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#asking);
    this.#courier?.stop();
    await Promise.race([this.#follower?.stop(), sleep(STOP_MS, undefined, { ref: false })]);
    this.#outside.stop();
  }

  metrics(): readonly MetricSample[] {
    return this.#courier?.metrics() ?? [];
  }

  #ask(): void {
    this.#asking = setTimeout(
      () => {
        Promise.all([this.#posters(), this.#calledBots()]).then(
          ([posters, called]) => {
            if (this.#isStopped) return;
            if (posters.length + called.length > 0) this.#start();
            else this.#ask();
          },
          // The accounts service is unavailable.
          () => {
            if (!this.#isStopped) this.#ask();
          },
        );
      },
      untilRoundMs(REAL_CLOCK, FIRST_ASKED_MS),
    ).unref();
  }

  #start(): void {
    const { target, broker, shards, worker, isHelper, log } = this.#parts;
    const news = broker.news(shards);
    const database = new Database({ target, poolMax: 1 });
    const positions = new SharedPositions({ database, consumer: 'bots', worker, isHelper, shards });
    const follower: JournalFollower = new JournalFollower({
      ...{ name: 'bot event delivery', journal: news, positions },
      consumer: (this.#courier = new BotCourier({
        chats: broker.chats((user) => news.conversationsOf(user)),
        post: this.#post,
        posters: () => this.#posters(),
        calledBots: () => this.#calledBots(),
        shards: () => follower.shards,
        shardOf: (conversation) => news.shardOf(conversation),
        ...{ clock: REAL_CLOCK, timers: REAL_TIMERS },
      })),
      ...{ clock: REAL_CLOCK, timers: REAL_TIMERS, log },
    });
    this.#follower = follower;
    follower.start();
  }

  async #posters(): Promise<readonly Poster[]> {
    const places = await this.#parts.identity.hookPlaces();
    return places.map(({ userId, conversationId }) => ({
      user: parseId('usr', userId, 'userId'),
      conversation: parseId('cnv', conversationId, 'conversationId'),
    }));
  }

  async #calledBots(): Promise<readonly CalledBot[]> {
    const urls = await this.#parts.identity.botUrls();
    return urls.map(({ userId, ...at }) => ({ user: parseId('usr', userId, 'userId'), ...at }));
  }

  readonly #post: Post = async ({ user, url, secret }, id, body) => {
    const signed = signedHeaders({ id, timeMs: REAL_CLOCK.nowMs(), body }, [secretIn(secret)]);
    try {
      const { status } = await this.#outside.fetch({
        ...{ url, method: 'POST', body, bytesMax: ANSWER_BYTES_MAX, deadlineMs: DEADLINE_MS },
        headers: { 'content-type': 'application/json', ...signed },
      });
      return status >= 200 && status < 300;
    } catch (thrown) {
      const { reason, message: cause } = toParleyError(thrown);
      if (reason === 'BAD_FIELD' && !this.#refused.has(url)) {
        this.#refused.add(url);
        this.#parts.log.warn('cannot deliver events to a bot', {
          bot: encodeId('usr', user),
          cause,
        });
      }
      return false;
    }
  };
}
