/**
 * Computes how the work for a message is distributed in a cluster of any size. Instead of duplicating the rules, this
 * module runs the production code for placement, routing and fan-out, and counts the records that the code writes.
 */
import { createHash } from 'node:crypto';
import type { ConversationView } from '../../broker/conversation/contract.ts';
import { Planner } from '../../broker/fanout/planner.ts';
import { Routes, type Outlet } from '../../broker/fanout/routes.ts';
import { placeShards, type Places } from '../../broker/placement/replica-places.ts';
import { SHARDS_MAX, ShardMap } from '../../broker/placement/shard-map.ts';
import { ID_BYTES, SLOT_COUNT, type ReplicaId } from '../../core/ids.ts';
import { RECORD, SlabWriter, countAt, eachRecord, kindAt } from '../../core/record.ts';
import { ShardLeaders } from '../../gateways/shard-leaders.ts';
import type { Mix } from './habits.ts';

/** Every node stores conversations and serves users. */
export interface Shape {
  readonly nodes: number;
  readonly shards: number;
  readonly replicas: number;
}

/** Log entry counts. */
export interface Entries {
  messages: number;
  marks: number;
}

/** All counts are per message sent anywhere in the cluster. */
export interface StoreTraffic {
  readonly led: Entries;
  /** Entries that the store replicates, as leader or follower. */
  readonly held: Entries;
  /** Records sent to gateways, counted separately for rows and receipts. */
  rows: number;
  receipts: number;
  /** Entries exchanged with each store that shares a shard with this one. */
  readonly peers: Map<number, Entries>;
}

export interface Traffic {
  readonly shape: Shape;
  readonly stores: readonly StoreTraffic[];
  /** Connections that receive a message, including the sender's. */
  readonly deliveries: number;
}

/** The size of the largest group. Users are assigned to gateways at random, so more users would not change any average. */
const PEOPLE = 10_000;
/** The maximum number of member lookups. With large groups, fewer slots are sampled, with the same number from each shard. */
const LOOK_UPS_MAX = 200_000;
const NOTHING = new Uint8Array(0);
const PLACE = { shard: 0, epoch: 1 };
const MARKS = {
  deliveredThrough: 1,
  readThrough: 1,
  unreadCount: 0,
  mentionCount: 0,
  deliveredTimeMs: 0,
  readTimeMs: 0,
};

export function trafficOf(shape: Shape, mix: Mix, seed = 1): Traffic {
  const nodes = Array.from({ length: shape.nodes }, (_, i) => (i + 1) as ReplicaId);
  const places = placeShards({ ...shape, nodes });
  const map = new ShardMap(shape.shards);
  const leaders = new ShardLeaders(shape.shards, shape.nodes);
  for (const [shard, [first = 1]] of places.entries()) leaders.leads(shard, first - 1, 1);
  const stores = nodes.map(idleStore);
  const people = new People(shape.nodes, seed);
  const kinds = [
    { kind: 'direct', members: 2, share: 1 - mix.groupShare },
    { kind: 'group', members: mix.groupMembers, share: mix.groupShare },
  ] as const;
  let deliveries = 0;
  for (const { kind, members, share } of kinds.filter((one) => one.share > 0)) {
    const slots = slotsFor(members);
    const weight = share / slots;
    const entries = { messages: weight, marks: weight * (members - 1) * mix.marks };
    const ofShards = places.map(() => ({ messages: 0, marks: 0 }));
    for (let slot = 0; slot < slots; slot++) {
      const shard = map.shardOfSlot(slot);
      const leader = stores[leaders.of(shard)] as StoreTraffic;
      const written = people.talk(kind, members);
      leader.rows += weight * written.rows;
      leader.receipts += entries.marks * written.receipts;
      deliveries += weight * written.deliveries;
      add(ofShards[shard] as Entries, entries);
    }
    for (const [shard, place] of places.entries())
      replicate(stores, place, ofShards[shard] as Entries);
  }
  return { shape, stores, deliveries };
}

function idleStore(): StoreTraffic {
  const [led, held] = [
    { messages: 0, marks: 0 },
    { messages: 0, marks: 0 },
  ];
  return { led, held, rows: 0, receipts: 0, peers: new Map() };
}

function slotsFor(members: number): number {
  const rounds = Math.max(1, Math.floor(LOOK_UPS_MAX / members / SHARDS_MAX));
  return Math.min(SLOT_COUNT, rounds * SHARDS_MAX);
}

function add(sum: Entries, { messages, marks }: Entries): void {
  sum.messages += messages;
  sum.marks += marks;
}

function replicate(stores: readonly StoreTraffic[], place: Places, entries: Entries): void {
  const [leader = 0, ...followers] = place.map((node) => node - 1);
  const storeAt = (at: number): StoreTraffic => stores[at] as StoreTraffic;
  const pass = (from: number, to: number): void => {
    const sum = storeAt(from).peers.get(to) ?? { messages: 0, marks: 0 };
    add(sum, entries);
    storeAt(from).peers.set(to, sum);
  };
  add(storeAt(leader).led, entries);
  add(storeAt(leader).held, entries);
  for (const follower of followers) {
    add(storeAt(follower).held, entries);
    pass(leader, follower);
    pass(follower, leader);
  }
}

interface Written {
  rows: number;
  deliveries: number;
  /** Receipts per marker. */
  receipts: number;
}

/** The assignment of users to gateways, as every store sees it. */
class People {
  readonly #ids: readonly Uint8Array[];
  readonly #planner: Planner;
  readonly #out: SlabWriter;
  #written: Written = { rows: 0, deliveries: 0, receipts: 0 };
  #next = 0;

  constructor(gateways: number, seed: number) {
    const outputLength = PEOPLE * ID_BYTES;
    const chance = createHash('shake256', { outputLength }).update(String(seed)).digest();
    this.#ids = Array.from({ length: PEOPLE }, (_, i) =>
      chance.subarray(i * ID_BYTES, (i + 1) * ID_BYTES),
    );
    this.#out = new SlabWriter(
      (slab) => {
        eachRecord(slab, (at) => {
          if (kindAt(slab, at) === RECORD.receipts) this.#written.receipts++;
          else this.#written.rows++;
          this.#written.deliveries += countAt(slab, at);
        });
        this.#out.recycle(slab);
      },
      () => undefined,
    );
    const outlets = Array.from({ length: gateways }, (): Outlet => {
      const missed = (): void => undefined;
      return { out: this.#out, isWritable: true, takesArrivals: true, planned: [], missed };
    });
    const routes = new Routes();
    for (const [i, id] of this.#ids.entries())
      routes.add(outlets[chance.readUInt32LE(i * ID_BYTES) % gateways] as Outlet, i + 1, id);
    this.#planner = new Planner({ routes, render: () => undefined, headsMembersMin: Infinity });
  }

  /** Takes the next `memberCount` users. One sends a message to the others, and one recipient sends a marker for it. */
  talk(kind: ConversationView['kind'], memberCount: number): Written {
    const members = Array.from(
      { length: memberCount },
      () => this.#ids[this.#next++ % PEOPLE] as Uint8Array,
    );
    const [sender = NOTHING, reader = NOTHING] = members;
    // The planner needs only these parts of a conversation for a row and a marker.
    const view = {
      conversation: sender,
      kind,
      memberCount,
      head: 1,
      blocked: false,
      eachMember: (each: (user: Uint8Array) => unknown) => members.forEach((user) => each(user)),
      me: () => MARKS,
      member: () => MARKS,
      peer: () => sender,
    } as unknown as ConversationView;
    this.#written = { rows: 0, deliveries: 0, receipts: 0 };
    this.#planner.gather(view, sender);
    this.#planner.deliver(PLACE, view, NOTHING);
    this.#planner.register(PLACE, view, { user: reader, what: 'marks' });
    this.#out.flush();
    return this.#written;
  }
}
