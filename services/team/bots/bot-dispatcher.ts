/**
 * Follows the journals on behalf of bots that are not connected. If a bot has a URL, the rows that it is allowed to
 * read are posted to that URL. Post-only members are marked as having read everything, so that messages are never left
 * pending for them.
 */
import { hex, sameBytes } from '../../../core/bytes.ts';
import { gauge, type MetricSample } from '../../../core/monitoring/observe.ts';
import { ignoreQuarantined } from '../../../core/quarantine-error.ts';
import type { Consumer, ShardChanges, ShardFailures } from '../../../platform/journal/contract.ts';
import { runEach } from '../../../platform/jobs/run-each.ts';
import { BotLane, type LaneDependencies } from './bot-lane.ts';
import type { CallbackBot, Poster } from './contract.ts';

interface DispatcherDependencies extends LaneDependencies {
  readonly listPosters: () => Promise<readonly Poster[]>;
  readonly listCallbackBots: () => Promise<readonly CallbackBot[]>;
  /** Shards that this worker follows. */
  readonly getShards: () => readonly number[];
  readonly getShard: (conversation: Uint8Array) => number;
}

interface BotState {
  readonly lane: BotLane;
  /** The bot's conversations that this worker knows about. */
  chats: ReadonlySet<string>;
}

/** The polling interval when the journals have nothing new. */
const POLL_INTERVAL_MS = 250;
const REFRESH_MS = 2_000;
const ALL = Number.MAX_SAFE_INTEGER;

export class BotDispatcher implements Consumer {
  readonly begins = 'new';
  readonly #deps: DispatcherDependencies;
  #posters: ReadonlyMap<string, readonly Poster[]> = new Map();
  readonly #bots = new Map<string, BotState>();
  #refreshedMs = -Infinity;
  #shardsKey = '';

  constructor(deps: DispatcherDependencies) {
    this.#deps = deps;
  }

  async process(changes: readonly ShardChanges[]): Promise<ShardFailures> {
    const marks: Promise<void>[] = [];
    for (const { conversations } of changes)
      for (const conversation of conversations) {
        const key = hex(conversation);
        for (const { user } of this.#posters.get(key) ?? [])
          marks.push(this.#deps.chats.markRead(user, conversation, ALL));
        for (const { lane, chats } of this.#bots.values())
          if (chats.has(key)) lane.wake(conversation);
      }
    // Failures are ignored. The next change updates the marker again, and a rejection is expected if the member has
    // left the group.
    await Promise.allSettled(marks);
    return new Map();
  }

  async onRoundEnd(): Promise<number> {
    const nowMs = this.#deps.clock.monotonicMs();
    if (nowMs - this.#refreshedMs >= REFRESH_MS) {
      await this.#refresh();
      this.#refreshedMs = nowMs;
    }
    return POLL_INTERVAL_MS;
  }

  onEpochChange(): Promise<void> {
    return Promise.resolve();
  }

  stop(): void {
    for (const { lane } of this.#bots.values()) lane.stop();
  }

  metrics(): readonly MetricSample[] {
    let waiting = 0;
    for (const { lane } of this.#bots.values()) waiting += lane.waitingCount;
    const help = 'Conversations with rows pending delivery to bot URLs';
    return [gauge('parley_bots_waiting', help, waiting)];
  }

  async #refresh(): Promise<void> {
    const { listPosters, listCallbackBots, getShards } = this.#deps;
    await this.#updatePosters(await listPosters());
    const held = [...getShards()].sort((a, b) => a - b).join();
    // After taking over shards from another worker, this worker does not know which rows are still undelivered.
    if (held !== this.#shardsKey) for (const bot of this.#bots.values()) bot.chats = new Set();
    this.#shardsKey = held;
    const bots = await listCallbackBots();
    const keys = new Set(bots.map(({ user }) => hex(user)));
    for (const [key, { lane }] of this.#bots)
      if (!keys.has(key)) {
        lane.stop();
        this.#bots.delete(key);
      }
    await runEach(bots, (bot) => this.#refreshBot(bot));
  }

  /** When a post-only member is first discovered, its earlier messages are also marked as read. */
  async #updatePosters(all: readonly Poster[]): Promise<void> {
    const known = this.#posters;
    const places = new Map<string, Poster[]>();
    const marks: Promise<void>[] = [];
    for (const poster of all) {
      const { user, conversation } = poster;
      const key = hex(conversation);
      places.set(key, [...(places.get(key) ?? []), poster]);
      const isKnown = known.get(key)?.some((one) => sameBytes(one.user, user)) === true;
      if (!isKnown) marks.push(this.#deps.chats.markRead(user, conversation, ALL));
    }
    this.#posters = places;
    await Promise.allSettled(marks);
  }

  /** Wakes the bot for newly discovered conversations, because it may have missed their first rows. */
  async #refreshBot(bot: CallbackBot): Promise<void> {
    const { chats, getShards, getShard } = this.#deps;
    const key = hex(bot.user);
    const called = this.#bots.get(key) ?? {
      lane: new BotLane(bot, this.#deps),
      chats: new Set(),
    };
    called.lane.bot = bot;
    const before: ReadonlySet<string> = called.chats;
    const held = new Set(getShards());
    const all = (await chats.list(bot.user).catch(ignoreQuarantined)) ?? [];
    const mine = all.filter((one) => held.has(getShard(one)));
    called.chats = new Set(mine.map(hex));
    this.#bots.set(key, called);
    for (const conversation of mine)
      if (!before.has(hex(conversation))) called.lane.wake(conversation);
  }
}
