import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { newId, type SessionId, type UserId } from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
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
  polls = 0;
  /** The poll for late clocks reads the same rows again, so the tests that count rows leave it off. */
  pollsSkewed = false;
  readonly logged = new Set<SessionId>();
  down: 'nothing' | 'gateway' | 'database' | 'log';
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
      if (!this.pollsSkewed && timeMs < this.clock.nowMs() - 3_600_000) return [];
      const found = this.elsewhere.slice(horizon).filter((one) => one.timeMs >= timeMs);
      this.rowsRead += found.length;
      return found;
    },
    clock: this.clock,
    timers: this.clock,
    onPollSuccess: () => {
      this.polls++;
    },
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

  constructor(down: Fixture['down'] = 'nothing') {
    this.down = down;
    this.revocations.start({
      whenTime: (query, isDue) => (fire) =>
        this.clock.every(1000, () => {
          const row = query.includes('announced_at') ? this.rows[0] : this.elsewhere.at(-1);
          if (isDue(row?.timeMs ?? NaN)) fire();
        }),
    });
  }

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
    const fixture = new Fixture('database');
    const { clock } = fixture;
    await clock.advance(30_000);
    fixture.down = 'nothing';
    await clock.advance(1000);
    const polledMs = clock.nowMs();
    fixture.elsewhere.push({ ...createRevocation(), timeMs: polledMs - 61_000 });
    await clock.advance(600_000);
    assert.equal(fixture.polls, 1);
    fixture.elsewhere.push({ ...createRevocation(), timeMs: polledMs - 59_000 });
    await clock.advance(1000);
    assert.equal(fixture.polls, 2, 'a late write, found after a long stall');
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
      await fixture.clock.advance(1000);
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
    await fixture.clock.advance(1000);
    assert.deepEqual([fixture.logged.size, fixture.rows.length], [1, 0]);
  });
  it('from another node are enforced here once, at the next poll (case 32)', async () => {
    const fixture = new Fixture();
    for (const down of ['nothing', 'gateway', 'database'] as const) {
      await fixture.clock.advance(1000);
      const { sessionId } = fixture.endElsewhere();
      fixture.down = down;
      await fixture.clock.advance(1000);
      fixture.down = 'nothing';
      await fixture.clock.advance(1000);
      assert.ok(fixture.refused.has(sessionId), down);
    }
    await fixture.clock.advance(30_000);
    await fixture.clock.advance(1000);
    assert.equal(fixture.refused.size, 3);
    assert.equal(fixture.rejections, 3);
  });
  it('from another node are not read again every second', async () => {
    const fixture = new Fixture();
    for (let second = 0; second < 180; second++) {
      fixture.endElsewhere();
      await fixture.clock.advance(1000);
    }
    assert.equal(fixture.refused.size, 180);
    assert.ok(fixture.rowsRead <= 3 * 180, `${fixture.rowsRead} rows`);
  });
  it('from a node whose clock is ten minutes behind are enforced here, once', async () => {
    const fixture = new Fixture();
    const { clock } = fixture;
    fixture.pollsSkewed = true;
    const late = { ...createRevocation(), timeMs: clock.nowMs() - 600_000 };
    for (let second = 0; second < 40; second++) {
      if (second === 5) fixture.elsewhere.push(late);
      await clock.advance(1000);
      assert.equal(fixture.rejections, second < 5 ? 0 : 1);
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
