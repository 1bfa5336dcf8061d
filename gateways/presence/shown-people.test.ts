import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { hex } from '../../core/bytes.ts';
import { encodeId, newRawId } from '../../core/ids.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { Acquaintance } from '../ports.ts';
import type { ShownPresence } from '../api/contract.ts';
import { ShownPeople } from './shown-people.ts';
import type { PresentPerson, Watcher } from './watched-people.ts';

const ANN = newRawId(1);
const BOB = newRawId(2);
const SEEN_MS = 1_600_000_000_000;

/** A fixture with Ann, who is watched by Bob's client, and the account data for both. */
class House {
  readonly time = new VirtualTime();
  ann: Omit<PresentPerson, 'userId'> = { status: 'online', lastSeenTimeMs: 0 };
  known: Omit<Acquaintance, 'user'> | undefined;
  isAway = false;
  readonly told: string[] = [];
  readonly watchers = new Set<Watcher>();
  readonly bob = {
    presence: (people: readonly ShownPresence[]) => {
      for (const { status, lastSeenTimeMs, ...more } of people) {
        assert.deepEqual(Object.keys(more), ['userId']);
        this.told.push(`${status} ${lastSeenTimeMs}`);
      }
    },
  };
  readonly shown = new ShownPeople({
    timers: this.time,
    identity: {
      acquaintances: async () => {
        await Promise.resolve();
        if (this.isAway) throw new ParleyError('BACKEND_UNAVAILABLE', 'away');
        return this.known === undefined ? [] : [{ user: ANN, ...this.known }];
      },
    },
    presence: {
      watch: (watcher, users) => {
        if (users.length === 0) this.watchers.delete(watcher);
        else this.watchers.add(watcher);
        if (users.includes(ANN)) watcher.presence([this.#ann()]);
      },
      read: (_users, done) => done([this.#ann()]),
    },
  });

  async is(ann: Omit<PresentPerson, 'userId'>): Promise<void> {
    this.ann = ann;
    for (const watcher of this.watchers) watcher.presence([this.#ann()]);
    await this.time.advance(0);
  }

  async are(known: Omit<Acquaintance, 'user'> | undefined): Promise<void> {
    this.known = known;
    this.shown.changed(ANN, BOB);
    await this.time.advance(0);
  }

  #ann(): PresentPerson {
    return { userId: encodeId('usr', ANN), ...this.ann };
  }
}

describe('presence visibility (R050, R051)', () => {
  let house: House;
  beforeEach(async () => {
    house = new House();
    assert.notEqual(hex(ANN), hex(BOB));
  });
  const watch = async (isAnew = false): Promise<void> => {
    house.shown.watch(house.bob, BOB, [ANN], isAnew);
    await house.time.advance(0);
  };

  it('shows a blocked viewer an offline user and no later changes', async () => {
    await watch();
    await house.are({ isBlocked: true, isFriend: false });
    assert.deepEqual(house.told, ['online 0', 'offline 0']);
    await house.is({ status: 'busy', lastSeenTimeMs: 0 });
    await house.is({ status: 'offline', lastSeenTimeMs: SEEN_MS });
    await house.is({ status: 'online', lastSeenTimeMs: 0 });
    assert.equal(house.told.length, 2, 'not even a frame that says the same');
    await house.are(undefined);
    assert.deepEqual(house.told.slice(2), ['online 0']);
  });

  it('shows a friends-only user as online to friends', async () => {
    house.ann = { status: 'online', lastSeenTimeMs: 0, friendsOnly: true };
    await watch();
    assert.deepEqual(house.told, ['offline 0']);
    await house.are({ isBlocked: false, isFriend: true });
    await house.is({ status: 'offline', lastSeenTimeMs: SEEN_MS, friendsOnly: true });
    assert.deepEqual(house.told.slice(1), ['online 0', `offline ${SEEN_MS}`]);
    let read: readonly ShownPresence[] = [];
    house.known = undefined;
    house.shown.read(BOB, [ANN], (people) => (read = people));
    await house.time.advance(0);
    assert.deepEqual(
      read.map(({ status, lastSeenTimeMs }) => [status, lastSeenTimeMs]),
      [['offline', 0]],
    );
  });

  it('shows no user until the visibility rules are known', async () => {
    house.isAway = true;
    await watch();
    assert.deepEqual(house.told, []);
    house.isAway = false;
    house.known = { isBlocked: true, isFriend: false };
    await house.time.advance(6_000);
    assert.deepEqual(house.told, ['offline 0']);
  });

  it('resends a user’s presence when a client watches that user again', async () => {
    await watch();
    house.shown.watch(house.bob, BOB, [newRawId(3)]);
    await house.time.advance(0);
    await watch();
    assert.deepEqual(house.told, ['online 0', 'online 0']);
    // This time, watch again so quickly that the user is never unwatched.
    house.shown.watch(house.bob, BOB, [newRawId(3)]);
    await watch();
    assert.deepEqual(house.told, ['online 0', 'online 0', 'online 0']);
  });

  it('resends everything to a client that missed an update, and nothing to a disconnected client', async () => {
    await watch();
    await watch();
    assert.deepEqual(house.told, ['online 0']);
    await watch(true);
    assert.deepEqual(house.told, ['online 0', 'online 0']);
    house.shown.watch(house.bob, BOB, []);
    assert.equal(house.watchers.size, 0);
    await house.are({ isBlocked: true, isFriend: false });
    assert.equal(house.told.length, 2);
  });
});
