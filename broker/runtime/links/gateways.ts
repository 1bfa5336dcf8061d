/** The gateways of a store: their Links, and what they are told of its shards. */
import type { Link } from '../../../core/link.ts';
import type { Logger } from '../../../core/observe.ts';
import type { Planner } from '../../fanout/planner.ts';
import { Routes } from '../../fanout/routes.ts';
import type { ShardMap } from '../../placement/shard-map.ts';
import type { Answerer } from '../commands/answers.ts';
import { REFUSED } from '../commands/refusals.ts';
import type { StoreBudget } from '../commands/store-budget.ts';
import type { QueryHandler } from '../contract.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import { GatewayLink } from './gateway-link.ts';

interface GatewaysParts {
  readonly map: ShardMap;
  readonly budget: StoreBudget;
  readonly log: Logger;
  /** Has `flush` run at the end of the loop's turn. */
  readonly schedule: (flush: () => void) => void;
  readonly submit: (command: Uint8Array, from: Answerer, request: number) => void;
}

/** What a store can serve once it has recovered. */
interface ServedStore {
  readonly units: readonly ShardUnit[];
  readonly planner: Planner;
  readonly queries: QueryHandler;
}

export class Gateways {
  readonly routes: Routes = new Routes();
  readonly links: Set<GatewayLink> = new Set();
  readonly #parts: GatewaysParts;
  #store: ServedStore | undefined;
  #isClosed = false;

  constructor(parts: GatewaysParts) {
    this.#parts = parts;
  }

  /** The store has recovered. Queries were refused until now. */
  serve(store: ServedStore): void {
    this.#store = store;
  }

  attach(link: Link): void {
    // The gateway finds the store that begins in this one's place when it tries again.
    if (this.#isClosed) return link.close();
    const { map, budget, log, schedule, submit } = this.#parts;
    const gateway = new GatewayLink({
      link,
      shards: map.shards,
      routes: this.routes,
      queries: {
        query: (query, reply) => {
          if (this.#store === undefined) reply.error(REFUSED.starting);
          else this.#store.queries.query(query, reply);
        },
      },
      log,
      schedule,
      command: submit,
      typing: (conversation, user, state) => this.#typing(conversation, user, state),
      closed: (ended) => this.links.delete(ended),
      leads: (shard) => {
        const unit = this.#store?.units[shard];
        return unit?.shard.isLeading === true ? unit.log.leaderTerm : 0;
      },
      countRefusal: (kind) => budget.countRefusal(kind),
    });
    this.links.add(gateway);
    gateway.listen();
  }

  /** The store began to lead the shard, or ceased to. */
  leadershipChanged(shard: number, isLeading: boolean): void {
    for (const link of this.links) {
      link.tellLeadership(shard);
      // What was applied before the shard led was pushed to none of these gateways.
      if (isLeading) link.feed.missed(shard);
    }
  }

  /** Tells through which index everything was sent, and where something was missed. */
  tellProgress(): void {
    for (const link of this.links) {
      const { isWritable, feed } = link;
      if (!isWritable) continue;
      feed.announce(true);
      // What the leader of a shard has sent is known to that leader alone.
      for (const [shard, unit] of this.#store?.units.entries() ?? [])
        if (unit.shard.isLeading) feed.progress(shard, unit.shard.applied);
        else if (unit.log.isEngineAway && unit.log.leader === 0) link.tellEngineAway(shard);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const link of [...this.links]) link.close();
  }

  #typing(conversation: Uint8Array, user: Uint8Array, state: number): void {
    const unit = this.#store?.units[this.#parts.map.shardOf(conversation)];
    // Typing is not worth a load, and a conversation in which people type is in memory.
    const view = unit?.machine.view(conversation);
    if (unit === undefined || view === undefined || !unit.shard.isServing) return;
    this.#store?.planner.typing(unit.effects.place, view, { user, state });
  }
}
