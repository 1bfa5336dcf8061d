import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { decodeCommand, encodeCommand } from '../../core/commands/command-codec.ts';
import { COMMAND_KIND } from '../../core/commands/command.ts';
import { encodeId, newRawId } from '../../core/ids.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { ReadsPrivacy } from './reads-privacy.ts';
import { REAL_TIMERS } from '../../platform/system/real-time.ts';

const [ann, bob] = [newRawId(1), newRawId(2)];

/** A fixture that sends users' read markers through a gateway. The test controls when its account lookups complete. */
class Fixture {
  nowMs = 0;
  readonly hiding = new Set<string>();
  readonly requests: number[] = [];
  /** Whether each correction hides the receipts. */
  readonly corrections: boolean[] = [];
  isAway = false;
  readonly #privacy: ReadsPrivacy;

  constructor(features: readonly string[] = ['receipts']) {
    this.#privacy = new ReadsPrivacy({
      features,
      clock: { nowMs: () => this.nowMs, monotonicMs: () => this.nowMs },
      timers: REAL_TIMERS,
      post: (mark) => {
        const command = decodeCommand(mark);
        assert.ok(command.kind === COMMAND_KIND.mark);
        this.corrections.push(command.hidesReads === true);
      },
      identity: {
        findHidingReads: async (users) => {
          this.requests.push(users.length);
          if (this.isAway) throw new Error('away');
          return users.filter((user) => this.hiding.has(encodeId('usr', user)));
        },
      },
    });
  }

  /** Sends a read marker and returns whether it was flagged to hide the user's read receipts. */
  async reads(caller: Uint8Array): Promise<boolean> {
    const numbers = { timeMs: 0, deliveredThrough: 1, readThrough: 1 };
    const mark = encodeCommand({ kind: COMMAND_KIND.mark, key: newRawId(3), caller, ...numbers });
    const left = await new Promise<Uint8Array>((go) => this.#privacy.mark(mark, go));
    const command = decodeCommand(left);
    assert.ok(command.kind === COMMAND_KIND.mark);
    return command.hidesReads === true;
  }

  changed(user: Uint8Array, hides: boolean): void {
    this.#privacy.update(user, hides);
  }
}

describe('markers of a user who hides read receipts', () => {
  it('are flagged as hidden from the first marker, and immediately after a settings change', async () => {
    const fixture = new Fixture();
    fixture.hiding.add(encodeId('usr', ann));
    const first = await Promise.all([fixture.reads(ann), fixture.reads(bob), fixture.reads(ann)]);
    assert.deepEqual(first, [true, false, true]);
    assert.deepEqual(fixture.requests, [2], 'one question for all');
    fixture.changed(ann, false);
    fixture.changed(bob, true);
    assert.deepEqual([await fixture.reads(ann), await fixture.reads(bob)], [false, true]);
    assert.deepEqual(fixture.requests, [2]);
  });

  it('reflect a change made through another gateway within a few seconds', async () => {
    const fixture = new Fixture();
    assert.equal(await fixture.reads(ann), false);
    fixture.hiding.add(encodeId('usr', ann));
    fixture.nowMs = 10_000;
    assert.equal(await fixture.reads(ann), false, 'nobody waits for what is known');
    await new Promise<void>((done) => REAL_TIMERS.soon(done));
    assert.equal(await fixture.reads(ann), true);
  });

  it('are corrected if the cached setting was out of date', async () => {
    const fixture = new Fixture();
    await Promise.all([fixture.reads(ann), fixture.reads(bob)]);
    fixture.hiding.add(encodeId('usr', ann));
    fixture.nowMs = 10_000;
    await Promise.all([fixture.reads(ann), fixture.reads(ann), fixture.reads(bob)]);
    await waitFor(() => fixture.requests.length >= 3);
    assert.deepEqual(fixture.corrections, [true, true]);
  });

  it('are corrected without another marker when the account service returns', async () => {
    const fixture = new Fixture();
    fixture.hiding.add(encodeId('usr', ann));
    fixture.isAway = true;
    assert.deepEqual(await Promise.all([fixture.reads(ann), fixture.reads(bob)]), [true, true]);
    fixture.isAway = false;
    await waitFor(() => fixture.corrections.length > 0);
    assert.deepEqual(fixture.corrections, [false]);
  });

  it('are refreshed with one query for many users', async () => {
    const fixture = new Fixture();
    const users = Array.from({ length: 9 }, () => newRawId(4));
    await Promise.all(users.map((user) => fixture.reads(user)));
    fixture.nowMs = 10_000;
    for (const user of users) {
      await fixture.reads(user);
      await new Promise(setImmediate);
    }
    await waitFor(() => fixture.requests.length >= 3);
    assert.deepEqual(fixture.requests, [9, 1, 8]);
  });

  it('hide readers who may have opted out while the account service is unavailable', async () => {
    const fixture = new Fixture();
    assert.equal(await fixture.reads(bob), false);
    fixture.isAway = true;
    assert.deepEqual([await fixture.reads(ann), await fixture.reads(bob)], [true, false]);
    fixture.isAway = false;
    assert.equal(await fixture.reads(ann), false);
  });

  it('show no readers and query no accounts when receipts are disabled', async () => {
    const fixture = new Fixture([]);
    assert.deepEqual([await fixture.reads(ann), await fixture.reads(bob)], [true, true]);
    assert.deepEqual(fixture.requests, []);
  });
});
