/** Single components of a large cluster, on a virtual clock. The `cluster-loops` scenario times them, and its test counts their work. */
import { Presence } from '../../api/runtime/presence/presence.ts';
import { getQuery } from '../../api/codecs/methods.ts';
import { TestNode } from '../../broker/runtime/testing/test-node.ts';
import { PresenceTracker } from '../../broker/service/presence-tracker.ts';
import { EMPTY } from '../../core/bytes.ts';
import type { Link } from '../../core/wire/link.ts';
import { ROUTE_BYTES, ROUTES_FEATURE, ROUTES_FLAG } from '../../core/wire/record-flags.ts';
import { RECORD, SlabWriter } from '../../core/wire/record.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';

/** The users who watch each user, as in the sizing model. */
export const WATCHERS = 8;
const WATCHED_USERS = 1024;
const ignore = (): void => undefined;

/** A store's presence. Each of the gateway threads has subscribed, and each user is watched on eight of them. */
export class PresenceStore {
  notices = 0;
  readonly #tracker = new PresenceTracker(new VirtualTime());
  readonly #users: readonly Uint8Array[];
  readonly #gateways: readonly { readonly poll: (users: Uint8Array) => void }[];
  readonly #notified: number[] = [];
  #version = 0;

  constructor(gatewayThreads: number) {
    const random = seededRandom(1);
    this.#users = Array.from({ length: WATCHED_USERS }, () => random.bytes(16));
    this.#gateways = Array.from({ length: gatewayThreads }, (_, i) => this.#createGateway(i));
    for (const [i, user] of this.#users.entries())
      for (let watcher = 0; watcher < WATCHERS; watcher++)
        this.#gateways[(i * WATCHERS + watcher) % gatewayThreads]?.poll(user);
  }

  /** Changes the status of the next user, and lets the notified gateways poll. */
  change(): void {
    const version = ++this.#version;
    const user = this.#users[version % WATCHED_USERS] ?? EMPTY;
    const reports = [{ user, status: 'busy', version, here: true, timeMs: 0 }];
    const query = { server: 'home', users: EMPTY, since: 0, known: false, scoped: true };
    this.#tracker.respond({ ...query, reports });
    for (const i of this.#notified.splice(0)) this.#gateways[i]?.poll(EMPTY);
  }

  #createGateway(i: number): { readonly poll: (users: Uint8Array) => void } {
    const query = { server: `${i}.0`, reports: [], known: false, scoped: true };
    let since = 0;
    const notify = (change?: unknown): boolean => {
      this.notices++;
      if (change === undefined) this.#notified.push(i);
      return change !== undefined;
    };
    return {
      poll: (users) => {
        since = this.#tracker.respond({ ...query, users, since }, notify).through ?? 0;
      },
    };
  }
}

/** A gateway's presence. Each shard has its own store, which knows nobody and has no changes. */
export class PresenceGateway {
  readonly time: VirtualTime = new VirtualTime();
  /** `shardReads` counts the reads of the shard count and of leaders. Each visit to a shard needs one of them. */
  readonly counts = { queries: 0, shardReads: 0 };
  readonly #presence: Presence;
  readonly #random = seededRandom(1);

  constructor(shards: number) {
    const { counts, time } = this;
    const bytes = getQuery('Link.Presence')
      .output.encode({ through: 1 } as never)
      .slice();
    this.#presence = new Presence({
      stores: {
        get shardCount() {
          counts.shardReads++;
          return shards;
        },
        leadersVersion: 0,
        getShardLeader: (shard) => {
          counts.shardReads++;
          return shard;
        },
        query: (_header, _request, done) => {
          counts.queries++;
          time.soon(() => done({ bytes, index: 0, costUs: 0 }));
        },
      },
      scopes: { isEnabled: () => true },
      identity: {
        getPresenceSettings: (users) => {
          const settings = { version: 1, lastSeenTimeMs: 1, friendsOnly: false };
          return Promise.resolve(users.map((user) => ({ user, status: 'online', ...settings })));
        },
      },
      ...{ clock: time, timers: time, server: '1.0', isOn: true },
    });
    this.#presence.start();
  }

  /** A user connects and watches another user, which queries at most two stores at any size. Resolves once all work is done. */
  async connect(): Promise<void> {
    this.#presence.onUserConnect(this.#random.bytes(16));
    this.#presence.watch({ onPresence: ignore }, [this.#random.bytes(16)]);
    for (let turn = 0; turn < 4; turn++) {
      this.time.advanceSync(0);
      await Promise.resolve().then(ignore).then(ignore);
    }
  }
}

/** Starts a store that leads one shard, and treats its cluster as large. */
export async function startQuietStore(): Promise<TestNode> {
  const limits = { shards: 1, scopedRoutesNodesMin: 1 };
  const node = await TestNode.create({ limits, usesMap: true });
  await node.time.advance(3000);
  return node;
}

/** Makes the Link that of an idle gateway with one scoped route. */
export function announceIdleGateway(link: Link, onClose: () => void): void {
  link.listen({ onSlab: ignore, onWritable: ignore, closed: onClose });
  const writer = new SlabWriter((slab) => link.send(slab), ignore);
  const header = { kind: RECORD.routes, flags: ROUTES_FLAG.scoped, extra: ROUTES_FEATURE.notices };
  writer.write(header, new Uint8Array(ROUTE_BYTES));
  writer.write({ kind: RECORD.routes, flags: ROUTES_FLAG.mapVersions }, EMPTY);
  writer.flush();
}
