/**
 * Computes how the work for a message is distributed across a cluster of any size. Rather than reimplementing
 * placement, routing and fan-out, this module runs the production code and counts the records that it writes.
 */
import { createHash } from 'node:crypto';
import type { ConversationView } from '../../broker/conversation/contract.ts';
import { Planner } from '../../broker/fanout/planner.ts';
import { Routes, type Outlet } from '../../broker/fanout/routes.ts';
import { placeShards, type Placement } from '../../broker/placement/replica-placement.ts';
import { SHARDS_MAX, ShardMap } from '../../broker/placement/shard-map.ts';
import { ID_BYTES, SLOT_COUNT, type ReplicaId } from '../../core/ids.ts';
import { RECORD, SlabWriter, countAt, forEachRecord, kindAt } from '../../core/record.ts';
import { ShardLeaders } from '../../gateways/shard-leaders.ts';
import type { MessageMix } from './usage-profile.ts';

/** Every node stores conversations and serves users. */
export interface Topology {
  readonly nodes: number;
  readonly shards: number;
  readonly replicas: number;
}

/** Log entry counts. */
export interface EntryCounts {
  messages: number;
  marks: number;
}

/** All counts are per message sent anywhere in the cluster. */
export interface StoreTraffic {
  readonly led: EntryCounts;
  /** Entries that the store replicates, as leader or follower. */
  readonly held: EntryCounts;
  /** Records sent to gateways, counted separately for rows and receipts. */
  rows: number;
  receipts: number;
  /** Entries exchanged with each store that shares a shard with this one. */
  readonly peers: Map<number, EntryCounts>;
}

export interface Traffic {
  readonly shape: Topology;
  readonly stores: readonly StoreTraffic[];
  /** Connections that receive a message, including the sender's. */
  readonly deliveries: number;
}

/**
 * The number of simulated users, equal to the size of the largest group. Users are assigned to gateways at random, so
 * adding more would not change the averages.
 */
const USERS = 10_000;
/** The maximum number of member lookups. With large groups, fewer slots are sampled, with the same number from each shard. */
const LOOKUPS_MAX = 200_000;
const NOTHING = new Uint8Array(0);
const PLACE = { shard: 0, epoch: 1, index: 1 };
const MARKS = {
  deliveredThrough: 1,
  readThrough: 1,
  unreadCount: 0,
  mentionCount: 0,
  deliveredTimeMs: 0,
  readTimeMs: 0,
};

export function simulateTraffic(shape: Topology, mix: MessageMix, seed = 1): Traffic {
  const nodes = Array.from({ length: shape.nodes }, (_, i) => (i + 1) as ReplicaId);
  const places = placeShards({ ...shape, nodes });
  const map = new ShardMap(shape.shards);
  const leaders = new ShardLeaders(shape.shards, shape.nodes);
  for (const [shard, [first = 1]] of places.entries()) leaders.setLeader(shard, first - 1, 1);
  const stores = nodes.map(createIdleStore);
  const users = new SimulatedUsers(shape.nodes, seed);
  const kinds = [
    { kind: 'direct', members: 2, share: 1 - mix.groupShare },
    { kind: 'group', members: mix.groupMembers, share: mix.groupShare },
  ] as const;
  let deliveries = 0;
  for (const { kind, members, share } of kinds.filter((one) => one.share > 0)) {
    const slots = countSampleSlots(members);
    const weight = share / slots;
    const entries = { messages: weight, marks: weight * (members - 1) * mix.marks };
    const ofShards = places.map(() => ({ messages: 0, marks: 0 }));
    for (let slot = 0; slot < slots; slot++) {
      const shard = map.getSlotShard(slot);
      const leader = stores[leaders.get(shard)] as StoreTraffic;
      const written = users.simulateMessage(kind, members);
      leader.rows += weight * written.rows;
      leader.receipts += entries.marks * written.receipts;
      deliveries += weight * written.deliveries;
      addEntries(ofShards[shard] as EntryCounts, entries);
    }
    for (const [shard, place] of places.entries())
      replicate(stores, place, ofShards[shard] as EntryCounts);
  }
  return { shape, stores, deliveries };
}

function createIdleStore(): StoreTraffic {
  const [led, held] = [
    { messages: 0, marks: 0 },
    { messages: 0, marks: 0 },
  ];
  return { led, held, rows: 0, receipts: 0, peers: new Map() };
}

function countSampleSlots(members: number): number {
  const rounds = Math.max(1, Math.floor(LOOKUPS_MAX / members / SHARDS_MAX));
  return Math.min(SLOT_COUNT, rounds * SHARDS_MAX);
}

function addEntries(sum: EntryCounts, { messages, marks }: EntryCounts): void {
  sum.messages += messages;
  sum.marks += marks;
}

function replicate(stores: readonly StoreTraffic[], place: Placement, entries: EntryCounts): void {
  const [leader = 0, ...followers] = place.map((node) => node - 1);
  const storeAt = (at: number): StoreTraffic => stores[at] as StoreTraffic;
  const pass = (from: number, to: number): void => {
    const sum = storeAt(from).peers.get(to) ?? { messages: 0, marks: 0 };
    addEntries(sum, entries);
    storeAt(from).peers.set(to, sum);
  };
  addEntries(storeAt(leader).led, entries);
  addEntries(storeAt(leader).held, entries);
  for (const follower of followers) {
    addEntries(storeAt(follower).held, entries);
    pass(leader, follower);
    pass(follower, leader);
  }
}

interface FanOutCounts {
  rows: number;
  deliveries: number;
  /** Receipts per marker. */
  receipts: number;
}

/** The assignment of users to gateways, as every store sees it. */
class SimulatedUsers {
  readonly #ids: readonly Uint8Array[];
  readonly #planner: Planner;
  readonly #out: SlabWriter;
  #counts: FanOutCounts = { rows: 0, deliveries: 0, receipts: 0 };
  #next = 0;

  constructor(gateways: number, seed: number) {
    const outputLength = USERS * ID_BYTES;
    const randomBytes = createHash('shake256', { outputLength }).update(String(seed)).digest();
    this.#ids = Array.from({ length: USERS }, (_, i) =>
      randomBytes.subarray(i * ID_BYTES, (i + 1) * ID_BYTES),
    );
    this.#out = new SlabWriter(
      (slab) => {
        forEachRecord(slab, (at) => {
          if (kindAt(slab, at) === RECORD.receipts) this.#counts.receipts++;
          else this.#counts.rows++;
          this.#counts.deliveries += countAt(slab, at);
        });
        this.#out.recycle(slab);
      },
      () => undefined,
    );
    const outlets = Array.from({ length: gateways }, (): Outlet => {
      const admit = (): boolean => true;
      return { out: this.#out, isWritable: true, takesArrivals: true, planned: [], admit };
    });
    const routes = new Routes();
    for (const [i, id] of this.#ids.entries())
      routes.add(outlets[randomBytes.readUInt32LE(i * ID_BYTES) % gateways] as Outlet, i + 1, id);
    this.#planner = new Planner({ routes, render: () => undefined, headsMembersMin: Infinity });
  }

  /** Takes the next `memberCount` users. One sends a message to the others, and one recipient sends a marker for it. */
  simulateMessage(kind: ConversationView['kind'], memberCount: number): FanOutCounts {
    const members = Array.from(
      { length: memberCount },
      () => this.#ids[this.#next++ % USERS] as Uint8Array,
    );
    const [sender = NOTHING, reader = NOTHING] = members;
    // These are the only conversation fields that the planner needs to handle a row and a marker.
    const view = {
      conversation: sender,
      kind,
      memberCount,
      head: 1,
      blocked: false,
      forEachMember: (each: (user: Uint8Array) => unknown) => members.forEach((user) => each(user)),
      me: () => MARKS,
      member: () => MARKS,
      peer: () => sender,
    } as unknown as ConversationView;
    this.#counts = { rows: 0, deliveries: 0, receipts: 0 };
    this.#planner.gather(view, sender);
    this.#planner.deliver(PLACE, view, NOTHING, view.head);
    this.#planner.sendRegisterChange(PLACE, view, { user: reader, what: 'marks' });
    this.#out.flush();
    return this.#counts;
  }
}
