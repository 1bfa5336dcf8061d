import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { hex } from '../../../core/bytes.ts';
import { encodeId, newRawId } from '../../../core/ids.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import type { Relationship } from '../../routines/ports.ts';
import type { VisiblePresence } from '../../methods/contract.ts';
import { PresenceFilter } from './presence-filter.ts';
import type { UserPresence, Watcher } from './watched-users.ts';

const ANN = newRawId(1);
const BOB = newRawId(2);
const SEEN_MS = 1_600_000_000_000;

/** A fixture with Ann, who is watched by Bob's client, and the account data for both. */
class Fixture {
  readonly time = new VirtualTime();
  ann: Omit<UserPresence, 'userId'> = { status: 'online', lastSeenTimeMs: 0 };
  known: Omit<Relationship, 'user'> | undefined;
  isAway = false;
  readonly notified: string[] = [];
  readonly watchers = new Set<Watcher>();
  readonly bob = {
    onPresence: (users: readonly VisiblePresence[]) => {
      for (const { status, lastSeenTimeMs, ...more } of users) {
        assert.deepEqual(Object.keys(more), ['userId']);
        this.notified.push(`${status} ${lastSeenTimeMs}`);
      }
    },
  };
  readonly shown = new PresenceFilter({
    timers: this.time,
    identity: {
      getRelationships: async () => {
        await Promise.resolve();
        if (this.isAway) throw new ParleyError('BACKEND_UNAVAILABLE', 'away');
        return this.known === undefined ? [] : [{ user: ANN, ...this.known }];
      },
    },
    presence: {
      watch: (watcher, users) => {
        if (users.length === 0) this.watchers.delete(watcher);
        else this.watchers.add(watcher);
        if (users.includes(ANN)) watcher.onPresence([this.#ann()]);
      },
      read: (_users, done) => done([this.#ann()]),
    },
  });

  async is(ann: Omit<UserPresence, 'userId'>): Promise<void> {
    this.ann = ann;
    for (const watcher of this.watchers) watcher.onPresence([this.#ann()]);
    await this.time.advance(0);
  }

  async are(known: Omit<Relationship, 'user'> | undefined): Promise<void> {
    this.known = known;
    this.shown.onContactChange(ANN, BOB);
    await this.time.advance(0);
  }

  #ann(): UserPresence {
    return { userId: encodeId('usr', ANN), ...this.ann };
  }
}

describe('presence visibility (R050, R051)', () => {
  let fixture: Fixture;
  beforeEach(async () => {
    fixture = new Fixture();
    assert.notEqual(hex(ANN), hex(BOB));
  });
  const watch = async (isReset = false): Promise<void> => {
    fixture.shown.watch(fixture.bob, BOB, [ANN], isReset);
    await fixture.time.advance(0);
  };

  it('shows a blocked viewer an offline user and no later changes', async () => {
    await watch();
    await fixture.are({ isBlocked: true, isFriend: false });
    assert.deepEqual(fixture.notified, ['online 0', 'offline 0']);
    await fixture.is({ status: 'busy', lastSeenTimeMs: 0 });
    await fixture.is({ status: 'offline', lastSeenTimeMs: SEEN_MS });
    await fixture.is({ status: 'online', lastSeenTimeMs: 0 });
    assert.equal(fixture.notified.length, 2, 'not even a frame that says the same');
    await fixture.are(undefined);
    assert.deepEqual(fixture.notified.slice(2), ['online 0']);
  });

  it('shows a friends-only user as online to friends', async () => {
    fixture.ann = { status: 'online', lastSeenTimeMs: 0, friendsOnly: true };
    await watch();
    assert.deepEqual(fixture.notified, ['offline 0']);
    await fixture.are({ isBlocked: false, isFriend: true });
    await fixture.is({ status: 'offline', lastSeenTimeMs: SEEN_MS, friendsOnly: true });
    assert.deepEqual(fixture.notified.slice(1), ['online 0', `offline ${SEEN_MS}`]);
    let read: readonly VisiblePresence[] = [];
    fixture.known = undefined;
    fixture.shown.read(BOB, [ANN], (users) => (read = users));
    await fixture.time.advance(0);
    assert.deepEqual(
      read.map(({ status, lastSeenTimeMs }) => [status, lastSeenTimeMs]),
      [['offline', 0]],
    );
  });

  it('shows no user until the visibility rules are known', async () => {
    fixture.isAway = true;
    await watch();
    assert.deepEqual(fixture.notified, []);
    fixture.isAway = false;
    fixture.known = { isBlocked: true, isFriend: false };
    await fixture.time.advance(6_000);
    assert.deepEqual(fixture.notified, ['offline 0']);
  });

  it('resends a user’s presence when a client watches that user again', async () => {
    await watch();
    fixture.shown.watch(fixture.bob, BOB, [newRawId(3)]);
    await fixture.time.advance(0);
    await watch();
    assert.deepEqual(fixture.notified, ['online 0', 'online 0']);
    // This time, resubscribe so quickly that the watch on the user is never dropped.
    fixture.shown.watch(fixture.bob, BOB, [newRawId(3)]);
    await watch();
    assert.deepEqual(fixture.notified, ['online 0', 'online 0', 'online 0']);
  });

  it('resends everything to a client that missed an update, and nothing to a disconnected client', async () => {
    await watch();
    await watch();
    assert.deepEqual(fixture.notified, ['online 0']);
    await watch(true);
    assert.deepEqual(fixture.notified, ['online 0', 'online 0']);
    fixture.shown.watch(fixture.bob, BOB, []);
    assert.equal(fixture.watchers.size, 0);
    await fixture.are({ isBlocked: true, isFriend: false });
    assert.equal(fixture.notified.length, 2);
  });
});
