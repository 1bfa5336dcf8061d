import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { decodeCommand } from '../../../core/commands/command-codec.ts';
import { COMMAND_KIND } from '../../../core/commands/command.ts';
import { ParleyError } from '../../../core/errors.ts';
import { directConversationRaw, newId, parseId, type UserId } from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import type { ContactChange, UserEvents } from '../identity/contract.ts';
import { UserWatcher } from './user-watcher.ts';

const [ANN, BOB] = [newId('usr', 1) as UserId, newId('usr', 2) as UserId];

/** A fake accounts database, which may return the same changes to a node more than once. */
class Fixture {
  readonly time = new VirtualTime();
  readonly contacts: ContactChange[] = [];
  readonly profiles: { userId: UserId; updateTimeMs: number }[] = [];
  readonly notified: string[] = [];
  readonly commands: Uint8Array[] = [];
  settled = 0;
  isAway = false;
  rejection: ParleyError | undefined;
  readonly watch = new UserWatcher({
    identity: () => ({
      listEventsSince: async (timeMs) => {
        await Promise.resolve();
        if (this.isAway) throw new ParleyError('BACKEND_UNAVAILABLE', 'away');
        const isNew = (one: { updateTimeMs: number }): boolean => one.updateTimeMs > timeMs;
        return { contacts: this.contacts.filter(isNew), profiles: this.profiles.filter(isNew) };
      },
      reconcileContacts: async () => {
        this.settled++;
      },
    }),
    readHorizon: () => Promise.resolve(0),
    broker: () => ({
      propose: async (bytes) => {
        this.commands.push(bytes);
        if (this.rejection !== undefined) throw this.rejection;
        return {} as never;
      },
    }),
    notifyGateway: (events: UserEvents) => {
      for (const { userId, state } of events.contacts) this.notified.push(`${userId} ${state}`);
      for (const { userId } of events.profiles) this.notified.push(userId);
      return Promise.resolve();
    },
    clock: this.time,
    timers: this.time,
    log: NOOP_LOGGER,
  });

  constructor() {
    this.watch.start({ whenTime: () => (fire) => this.time.after(1_000, fire) });
  }

  set(state: ContactChange['state'], agoMs = 0): ContactChange {
    const updateTimeMs = this.time.nowMs() - agoMs;
    const change = { ownerId: ANN, userId: BOB, state, updateTimeMs };
    this.contacts.splice(0, 1, change);
    return change;
  }

  async second(): Promise<void> {
    await this.time.advance(1_000);
    await new Promise((done) => setImmediate(done));
  }
}

describe('user updates', () => {
  it('arrive exactly once from any node, even if its clock is behind', async () => {
    const fixture = new Fixture();
    fixture.set('friend', 30_000);
    fixture.profiles.push({ userId: BOB, updateTimeMs: fixture.time.nowMs() });
    for (let i = 0; i < 3; i++) await fixture.second();
    assert.deepEqual(fixture.notified, [`${BOB} friend`, BOB]);
    fixture.set('none');
    for (let i = 0; i < 100; i++) await fixture.second();
    assert.deepEqual(fixture.notified.slice(2), [`${BOB} none`]);
  });

  it('are delayed but not lost while the database is unavailable', async () => {
    const fixture = new Fixture();
    fixture.isAway = true;
    fixture.set('blocked');
    for (let i = 0; i < 300; i++) await fixture.second();
    assert.deepEqual([fixture.notified, fixture.settled], [[], 0]);
    fixture.isAway = false;
    await fixture.second();
    assert.deepEqual([fixture.notified, fixture.settled], [[`${BOB} blocked`], 1]);
  });

  it('send a block as a command to the direct conversation’s log, and return a rejection to the caller', async () => {
    const fixture = new Fixture();
    await fixture.watch.propagateContact(fixture.set('blocked'));
    const command = decodeCommand(fixture.commands[0] ?? new Uint8Array(0));
    assert.ok(command.kind === COMMAND_KIND.setBlock && command.blocked);
    const [ann, bob] = [ANN, BOB].map((id) => parseId('usr', id, 'id')) as [Uint8Array, Uint8Array];
    assert.deepEqual(Buffer.from(command.key), Buffer.from(directConversationRaw(ann, bob)));
    fixture.rejection = new ParleyError('SHARD_UNAVAILABLE', 'nobody leads');
    await assert.rejects(fixture.watch.propagateContact(fixture.set('none')), /nobody leads/);
    await fixture.watch.stop();
  });
});
