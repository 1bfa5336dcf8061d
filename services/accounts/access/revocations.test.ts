import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { newId, type SessionId, type UserId } from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/observe.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import type { Revocation } from '../identity/contract.ts';
import { Revocations } from './revocations.ts';

function createRevocation(): Revocation {
  return {
    userId: newId('usr', 1) as UserId,
    sessionId: newId('ses', 1) as SessionId,
    timeMs: 1,
  };
}

/** Fakes for the database rows, the gateway and the account logs. */
class Fixture {
  readonly rows: Revocation[] = [];
  /** Sessions that another node has revoked and announced. */
  readonly elsewhere: Revocation[] = [];
  readonly refused = new Set<SessionId>();
  rejections = 0;
  rowsRead = 0;
  readonly logged = new Set<SessionId>();
  down: 'nothing' | 'gateway' | 'database' | 'log' = 'nothing';
  readonly clock = new VirtualTime();
  readonly revocations = new Revocations({
    listPending: async (limit) => {
      this.#fail('database');
      return this.rows.slice(0, limit);
    },
    markAnnounced: async (ids) => {
      this.#fail('database');
      for (const id of ids)
        this.rows.splice(
          this.rows.findIndex(({ sessionId }) => sessionId === id),
          1,
        );
    },
    readHorizon: () => Promise.resolve(this.elsewhere.length),
    listRevokedSince: async (timeMs, horizon) => {
      this.#fail('database');
      const found = this.elsewhere.slice(horizon).filter((one) => one.timeMs >= timeMs);
      this.rowsRead += found.length;
      return found;
    },
    clock: this.clock,
    tokenTtlMs: 600_000,
    rejectSessions: async (ended) => {
      this.#fail('gateway');
      this.rejections += ended.length;
      for (const { sessionId } of ended) this.refused.add(sessionId);
    },
    append: async ({ sessionId }) => {
      if (this.down === 'log') return false;
      this.logged.add(sessionId);
      return true;
    },
    log: NOOP_LOGGER,
  });

  end(): Revocation {
    const one = createRevocation();
    this.rows.push(one);
    this.revocations.announce([one]);
    return one;
  }

  endElsewhere(): Revocation {
    const one = { ...createRevocation(), timeMs: this.clock.nowMs() };
    this.elsewhere.push(one);
    return one;
  }

  #fail(what: Fixture['down']): void {
    if (this.down === what) throw new ParleyError('BACKEND_UNAVAILABLE', 'away');
  }
}

function settle(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 5));
}

describe('revocations', () => {
  it('need a poll until one has succeeded, and after that only for a recent revocation', async () => {
    const fixture = new Fixture();
    const { revocations, clock } = fixture;
    for (const down of ['nothing', 'database', 'nothing'] as const) {
      fixture.down = down;
      revocations.poll();
      await clock.settle();
      assert.equal(revocations.needsPoll(NaN), down === 'database');
    }
    const polledMs = clock.nowMs();
    clock.skip(600_000);
    assert.ok(revocations.needsPoll(polledMs - 59_000), 'a late write, found after a long stall');
    assert.ok(!revocations.needsPoll(polledMs - 61_000));
  });

  it('reject and announce a thousand sessions that end at once, without any failures', async () => {
    const fixture = new Fixture();
    for (let i = 0; i < 1000; i++) fixture.end();
    await settle();
    assert.deepEqual(
      [fixture.refused.size, fixture.logged.size, fixture.rows.length],
      [1000, 1000, 0],
    );
  });
  it('are announced by the next sweep if the first announcement failed (case 32)', async () => {
    for (const down of ['gateway', 'database', 'log'] as const) {
      const fixture = new Fixture();
      fixture.down = down;
      const { sessionId } = fixture.end();
      await settle();
      assert.equal(fixture.rows.length, 1, `${down}: it must not count as announced`);
      fixture.down = 'nothing';
      fixture.revocations.sweep();
      await settle();
      assert.ok(fixture.refused.has(sessionId) && fixture.logged.has(sessionId), down);
      assert.equal(fixture.rows.length, 0);
    }
  });
  it('reach the account log, which carries no reason, only after all nodes can report the reason', async () => {
    const fixture = new Fixture();
    const timeMs = fixture.clock.nowMs();
    const suspended = { ...createRevocation(), timeMs, reason: 'ACCOUNT_SUSPENDED' } as const;
    fixture.rows.push(suspended);
    fixture.revocations.announce([suspended]);
    await settle();
    assert.deepEqual([fixture.refused.size, fixture.logged.size], [1, 0]);
    await fixture.clock.advance(3000);
    fixture.revocations.sweep();
    await settle();
    assert.deepEqual([fixture.logged.size, fixture.rows.length], [1, 0]);
  });
  it('from another node are enforced here once, at the next poll (case 32)', async () => {
    const fixture = new Fixture();
    for (const down of ['nothing', 'gateway', 'database'] as const) {
      await fixture.clock.advance(1000);
      const { sessionId } = fixture.endElsewhere();
      fixture.down = down;
      fixture.revocations.poll();
      await settle();
      fixture.down = 'nothing';
      fixture.revocations.poll();
      await settle();
      assert.ok(fixture.refused.has(sessionId), down);
    }
    await fixture.clock.advance(30_000);
    fixture.revocations.poll();
    await settle();
    assert.equal(fixture.refused.size, 3);
    assert.equal(fixture.rejections, 3);
  });
  it('from another node are not read again every second', async () => {
    const fixture = new Fixture();
    for (let second = 0; second < 180; second++) {
      fixture.endElsewhere();
      fixture.revocations.poll();
      await fixture.clock.settle();
      await fixture.clock.advance(1000);
    }
    assert.equal(fixture.refused.size, 180);
    assert.ok(fixture.rowsRead <= 3 * 180, `${fixture.rowsRead} rows`);
  });
  it('from a node whose clock is ten minutes behind are enforced here, once', async () => {
    const fixture = new Fixture();
    const { revocations, clock } = fixture;
    const late = { ...createRevocation(), timeMs: clock.nowMs() - 600_000 };
    for (let second = 0; second < 40; second++) {
      if (second === 5) fixture.elsewhere.push(late);
      revocations.poll();
      if (revocations.needsSkewPoll(late.timeMs)) revocations.pollSkewed();
      await clock.advance(1000);
      assert.equal(fixture.rejections, second < 10 ? 0 : 1);
    }
  });
  it('start no work after a stop', async () => {
    const fixture = new Fixture();
    await fixture.revocations.stop();
    fixture.end();
    await settle();
    assert.equal(fixture.rows.length, 1);
  });
});
