import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { PresenceNotifier } from '../../../broker/runtime/contract.ts';
import { PresenceTracker } from '../../../broker/service/presence-tracker.ts';
import { EMPTY, hex } from '../../../core/bytes.ts';
import { encodeId, newRawId, getSlot } from '../../../core/ids.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { PresenceQuery } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import { getQuery } from '../../codecs/methods.ts';
import type { PresenceSettings } from '../../routines/ports.ts';
import type { VisiblePresence } from '../../methods/contract.ts';
import type { Stores } from '../../store-client/stores.ts';
import { Presence } from './presence.ts';

const { input, output } = getQuery('Link.Presence');
const ANN = newRawId(1);
const BOB = newRawId(2);
const SHARDS = 4;
const SEEN_MS = 1_600_000_000_000;

function getShard(user: Uint8Array): number {
  return getSlot(user) % SHARDS;
}

class Watcher {
  readonly received: VisiblePresence[] = [];
  frames = 0;
  onPresence(users: readonly VisiblePresence[]): void {
    this.frames++;
    this.received.push(...users);
  }
  get last(): string {
    return this.received.at(-1)?.status ?? '';
  }
}

/** The gateways and stores of one cluster, which communicate only through queries. */
class Cluster {
  readonly time = new VirtualTime();
  boards = [this.board(), this.board()];
  leader = 0;
  /** Shards led by a store other than `leader`. */
  readonly apart = new Map<number, number>();
  questions = 0;
  /** The number of states in all responses. */
  states = 0;
  isScoped = false;
  /** If false, every notice is empty, as when a change does not fit or the Link is busy. */
  carriesChanges = true;
  /** Runs after a store has built a response, and before the gateway receives it. */
  beforeResponse: (() => void) | undefined;
  resets = 0;
  readonly accounts = new Map<string, PresenceSettings>();

  board(): PresenceTracker {
    return new PresenceTracker(this.time);
  }

  getLeader(shard: number): number {
    return this.apart.get(shard) ?? this.leader;
  }

  gateway(server: string): Presence {
    const notifiers = this.boards.map(
      (_, store): PresenceNotifier =>
        (change) => {
          const carried = this.carriesChanges ? change : undefined;
          presence.onStoreChange(store, carried?.since ?? 0, carried?.answer ?? EMPTY);
          return carried !== undefined;
        },
    );
    const query: Stores['query'] = ({ key }, bytes, done) => {
      this.questions++;
      const target = this.getLeader(getShard(key));
      this.time.soon(() => {
        const board = this.boards[target];
        assert.ok(board !== undefined);
        const question = input.decode(bytes) as unknown as Plain<PresenceQuery>;
        const response = board.respond(question, notifiers[target]);
        if (response.anew === true) this.resets++;
        this.states += response.states?.length ?? 0;
        const answer = output.encode(response as Uint8Array).slice();
        this.beforeResponse?.();
        done({ bytes: answer, index: 0, costUs: 0 });
      });
    };
    const getLeadersVersion = (): number => this.leader + 2 * this.apart.size;
    const presence: Presence = new Presence({
      stores: {
        shardCount: SHARDS,
        query,
        getShardLeader: (shard) => this.getLeader(shard),
        get leadersVersion() {
          return getLeadersVersion();
        },
      },
      scopes: { isEnabled: () => this.isScoped },
      identity: {
        getPresenceSettings: (users) =>
          Promise.resolve(users.flatMap((user) => this.accounts.get(hex(user)) ?? [])),
      },
      clock: this.time,
      timers: this.time,

      server,
      isOn: true,
    });
    presence.start();
    return presence;
  }

  set(user: Uint8Array, status: PresenceSettings['status'], version: number): void {
    const lastSeenTimeMs = status === 'hidden' ? 0 : SEEN_MS;
    this.accounts.set(hex(user), { user, status, version, lastSeenTimeMs, friendsOnly: false });
  }
}

function createFixture(): { cluster: Cluster; near: Presence; far: Presence; bob: Watcher } {
  const cluster = new Cluster();
  cluster.set(ANN, 'online', 1);
  return { cluster, near: cluster.gateway('1.0'), far: cluster.gateway('2.0'), bob: new Watcher() };
}

describe('presence (R050, R053, R054, R055)', () => {
  it('sends a snapshot first, then each change within 2 s, across two gateways', async () => {
    const { cluster, near, far, bob } = createFixture();
    far.watch(bob, [ANN]);
    await cluster.time.advance(600);
    const userId = encodeId('usr', ANN);
    assert.deepEqual(bob.received, [{ userId, status: 'offline', lastSeenTimeMs: SEEN_MS }]);
    near.onUserConnect(ANN);
    await cluster.time.advance(1_900);
    assert.deepEqual(bob.received.at(-1), { userId, status: 'online', lastSeenTimeMs: 0 });
    cluster.set(ANN, 'busy', 2);
    far.onStatusChange(ANN);
    await cluster.time.advance(1_900);
    assert.equal(bob.last, 'busy');
    near.left(ANN, 0, true);
    await cluster.time.advance(1_900);
    assert.equal(bob.last, 'offline');
    assert.ok((bob.received.at(-1)?.lastSeenTimeMs ?? 0) > SEEN_MS);
    assert.equal(bob.frames, 4, 'no update is sent twice');
  });

  it('sends a gateway in a large cluster only the users that it watches, for as long as it does', async () => {
    const { cluster, near, far, bob } = createFixture();
    cluster.set(BOB, 'online', 1);
    far.watch(bob, [ANN]);
    await cluster.time.advance(1_000);
    cluster.isScoped = true;
    near.onUserConnect(BOB);
    await cluster.time.advance(5_000);
    assert.equal(cluster.states, 0);
    await cluster.time.advance(700_000);
    near.onUserConnect(ANN);
    await cluster.time.advance(1_900);
    assert.equal(bob.last, 'online');
  });

  it('counts a lost connection for 60 s after its last frame, and keeps a user online with heartbeats', async () => {
    const { cluster, near, far, bob } = createFixture();
    far.watch(bob, [ANN]);
    near.onUserConnect(ANN);
    await cluster.time.advance(300_000);
    assert.equal(bob.last, 'online');
    near.left(ANN, 10_000, false);
    await cluster.time.advance(48_000);
    assert.equal(bob.last, 'online');
    await cluster.time.advance(4_000);
    assert.equal(bob.last, 'offline');
  });

  it('shows a user as offline 60 s after the gateway dies', async () => {
    const { cluster, near, far, bob } = createFixture();
    far.watch(bob, [ANN]);
    near.onUserConnect(ANN);
    await cluster.time.advance(2_000);
    near.stop();
    await cluster.time.advance(62_000);
    assert.equal(bob.last, 'offline');
  });

  it('is restored on a new leader or a restarted store without notifying watchers', async () => {
    const { cluster, near, far, bob } = createFixture();
    far.watch(bob, [ANN]);
    near.onUserConnect(ANN);
    await cluster.time.advance(2_000);
    const receivedCount = bob.received.length;
    cluster.leader = 1;
    await cluster.time.advance(3_000);
    cluster.boards[1] = cluster.board();
    for (const gateway of [near, far]) gateway.onStoreConnect(1);
    await cluster.time.advance(3_000);
    assert.equal(bob.received.length, receivedCount);
    near.left(ANN, 0, true);
    await cluster.time.advance(2_000);
    assert.equal(bob.last, 'offline');
  });

  it('ignores missed heartbeats reported by a store that has handed off the shard', async () => {
    const { cluster, near, far, bob } = createFixture();
    // This user's heartbeats make the gateway keep querying the previous leader.
    let other = BOB;
    while (getShard(other) === getShard(ANN)) other = newRawId(2);
    cluster.set(other, 'online', 1);
    far.onUserConnect(other);
    far.watch(bob, [ANN]);
    near.onUserConnect(ANN);
    await cluster.time.advance(2_000);
    const receivedCount = bob.received.length;
    cluster.apart.set(getShard(ANN), 1);
    await cluster.time.advance(180_000);
    assert.equal(bob.last, 'online');
    assert.equal(bob.received.length, receivedCount);
  });

  it('shows an invisible user as offline, regardless of later connects and disconnects', async () => {
    const { cluster, near, far, bob } = createFixture();
    far.watch(bob, [ANN]);
    near.onUserConnect(ANN);
    await cluster.time.advance(2_000);
    cluster.set(ANN, 'invisible', 2);
    near.onStatusChange(ANN);
    await cluster.time.advance(2_000);
    assert.equal(bob.last, 'offline');
    const frameCount = bob.frames;
    near.left(ANN, 0, true);
    await cluster.time.advance(2_000);
    near.onUserConnect(ANN);
    await cluster.time.advance(70_000);
    assert.equal(bob.frames, frameCount);
    const late = new Watcher();
    far.watch(late, [ANN]);
    await cluster.time.advance(600);
    assert.deepEqual(late.received, bob.received.slice(-1));
    assert.equal(bob.frames, frameCount);
  });

  it('does not show an invisible user as online when a former leader returns', async () => {
    const { cluster, near, far, bob } = createFixture();
    far.watch(bob, [ANN]);
    near.onUserConnect(ANN);
    await cluster.time.advance(2_000);
    cluster.leader = 1;
    cluster.set(ANN, 'invisible', 2);
    near.onStatusChange(ANN);
    await cluster.time.advance(5_000);
    assert.equal(bob.last, 'offline');
    const receivedCount = bob.received.length;
    // The watcher's gateway notices the new leader first.
    near.stop();
    cluster.leader = 0;
    await cluster.time.advance(1_000);
    near.start();
    await cluster.time.advance(5_000);
    assert.deepEqual(bob.received.slice(receivedCount), []);
  });

  it('keeps a status that was set through another gateway just before a leader change', async () => {
    const { cluster, near, far, bob } = createFixture();
    near.onUserConnect(ANN);
    await cluster.time.advance(2_000);
    cluster.set(ANN, 'invisible', 2);
    far.onStatusChange(ANN);
    await cluster.time.advance(2_000);
    cluster.leader = 1;
    await cluster.time.advance(300_000);
    far.watch(bob, [ANN]);
    await cluster.time.advance(600);
    assert.equal(bob.last, 'offline');
  });

  it('is restored when a store leads a shard again between two polls', async () => {
    const { cluster, near, far, bob } = createFixture();
    near.onUserConnect(ANN);
    await cluster.time.advance(2_000);
    cluster.boards[0]?.invalidate(() => true);
    near.onLeader(getShard(ANN));
    far.watch(bob, [ANN]);
    await cluster.time.advance(1_900);
    assert.equal(bob.last, 'online');
  });

  it('does not replace a watcher’s exact last-seen time with an older stored time', async () => {
    const { cluster, near, far, bob } = createFixture();
    far.watch(bob, [ANN]);
    near.onUserConnect(ANN);
    await cluster.time.advance(2_000);
    near.left(ANN, 0, true);
    await cluster.time.advance(2_000);
    const late = new Watcher();
    far.watch(late, [ANN]);
    await cluster.time.advance(2_000);
    assert.equal(late.last, 'offline');
    far.onProfileChange(ANN, 1);
    assert.ok((bob.received.at(-1)?.lastSeenTimeMs ?? 0) > SEEN_MS);
  });

  it('never shows a user who hides last seen as online', async () => {
    const { cluster, near, far, bob } = createFixture();
    cluster.set(ANN, 'hidden', 2);
    near.onUserConnect(ANN);
    far.watch(bob, [ANN]);
    await cluster.time.advance(2_000);
    near.left(ANN, 0, true);
    await cluster.time.advance(2_000);
    assert.deepEqual(
      bob.received.map(({ status, lastSeenTimeMs }) => [status, lastSeenTimeMs]),
      [['offline', 0]],
    );
  });

  it('does not visit other users for a connect or a round', async () => {
    const { cluster, near, bob } = createFixture();
    let reads = 0;
    for (let i = 0; i < 100; i++) {
      const id = newRawId(3);
      const user = new Proxy(id, {
        get: (target, key): unknown => {
          reads++;
          const value: unknown = Reflect.get(target, key);
          return typeof value === 'function' ? value.bind(target) : value;
        },
      });
      cluster.set(id, 'online', 1);
      near.onUserConnect(id);
      near.watch(new Watcher(), [user]);
    }
    await cluster.time.advance(2_000);
    reads = 0;
    near.onUserConnect(ANN);
    near.watch(bob, [ANN]);
    await cluster.time.advance(1_000);
    assert.equal(bob.last, 'online');
    assert.ok(reads < 100, `${reads} reads of other users' IDs`);
  });

  it('ends a read with all known users, and watches or queries nothing afterwards', async () => {
    const { cluster, near, far } = createFixture();
    near.onUserConnect(ANN);
    await cluster.time.advance(2_000);
    let users: readonly VisiblePresence[] = [];
    far.read([ANN, BOB], (found) => (users = found));
    await cluster.time.advance(6_000);
    assert.deepEqual(
      users.map(({ status }) => status),
      ['online'],
    );
    near.stop();
    const { questions } = cluster;
    await cluster.time.advance(6_000);
    assert.equal(cluster.questions, questions);
  });
});

describe('presence in a large cluster', () => {
  /** Bob watches Ann, who is online. */
  async function startWatching() {
    const fixture = createFixture();
    const { cluster, near, far, bob } = fixture;
    cluster.isScoped = true;
    near.onUserConnect(ANN);
    far.watch(bob, [ANN]);
    await cluster.time.advance(2_000);
    assert.equal(bob.last, 'online');
    return fixture;
  }

  function addChanges({ boards }: Cluster, count: number): void {
    const report = { user: BOB, status: 'online', here: true, timeMs: 0 };
    const reports = Array.from({ length: count }, (_, version) => ({ ...report, version }));
    const users = new Uint8Array(0);
    boards[0]?.respond({ server: '3.0', reports, users, since: 0, known: false, scoped: false });
  }

  it('sends one query per store and heartbeat, whenever the users arrived', async () => {
    const { cluster, near, far } = await startWatching();
    far.stop();
    for (let i = 0; i < 20; i++) {
      const user = newRawId(3);
      cluster.set(user, 'online', 1);
      near.onUserConnect(user);
      near.watch(new Watcher(), [user]);
      await cluster.time.advance(1_700);
    }
    cluster.questions = 0;
    await cluster.time.advance(300_000);
    assert.equal(cluster.questions, 10);
  });

  function reportAnn({ boards }: Cluster, status: string, version: number): void {
    const reports = [{ user: ANN, status, version, here: true, timeMs: 0 }];
    const query = { server: '1.0', users: EMPTY, since: 0, known: false, scoped: false };
    boards[0]?.respond({ ...query, reports });
  }

  for (const carriesChanges of [true, false])
    it(`needs ${carriesChanges ? 'no' : 'one'} query per change if notices are ${carriesChanges ? 'full' : 'empty'}`, async () => {
      const { cluster, near, bob } = await startWatching();
      near.stop();
      Object.assign(cluster, { carriesChanges, questions: 0 });
      for (const [i, status] of ['busy', 'away', 'online'].entries()) {
        reportAnn(cluster, status, 2 + i);
        await cluster.time.advance(500);
        assert.equal(bob.last, status);
      }
      assert.equal(cluster.questions, carriesChanges ? 0 : 3);
    });

  it('does not let a response undo the notice that overtook it', async () => {
    const { cluster, near, far, bob } = await startWatching();
    near.stop();
    cluster.beforeResponse = () => {
      cluster.beforeResponse = undefined;
      reportAnn(cluster, 'invisible', 2);
    };
    // The response contains Ann's earlier status.
    far.onLeader(getShard(ANN));
    await cluster.time.advance(1_500);
    assert.deepEqual([bob.last, cluster.resets], ['offline', 0]);
  });

  it('keeps notifying a new Link after a late query on the previous one', async () => {
    const { cluster, near, bob } = await startWatching();
    near.stop();
    const query = { server: '2.0', reports: [], users: EMPTY, since: 0, known: false };
    cluster.boards[0]?.respond({ ...query, scoped: true }, () => false);
    reportAnn(cluster, 'busy', 2);
    await cluster.time.advance(500);
    assert.equal(bob.last, 'busy');
  });

  it('does not start over after more unrelated changes than the store keeps', async () => {
    const { cluster, near, bob } = await startWatching();
    cluster.carriesChanges = false;
    addChanges(cluster, 45_000);
    near.left(ANN, 0, true);
    await cluster.time.advance(1_900);
    assert.deepEqual([bob.last, cluster.resets], ['offline', 0]);
  });

  it('polls again if the changes do not fit in one response', async () => {
    const { cluster, near, far, bob } = await startWatching();
    cluster.carriesChanges = false;
    far.watch(new Watcher(), [BOB]);
    await cluster.time.advance(600);
    addChanges(cluster, 11_000);
    near.left(ANN, 0, true);
    await cluster.time.advance(1_900);
    assert.equal(bob.last, 'offline');
  });

  it('does not show a user as offline when a former leader returns', async () => {
    const { cluster, near, bob } = await startWatching();
    const { frames } = bob;
    cluster.leader = 1;
    await cluster.time.advance(90_000);
    // The watcher's gateway notices the new leader first.
    near.stop();
    cluster.leader = 0;
    await cluster.time.advance(1_000);
    near.start();
    await cluster.time.advance(5_000);
    assert.equal(bob.frames, frames);
  });
});
