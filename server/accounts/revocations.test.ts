import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { newId, type SessionId, type UserId } from '../../core/ids.ts';
import { SILENT } from '../../core/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { Revocation } from '../../services/identity/contract.ts';
import { Revocations } from './revocations.ts';

function revocation(): Revocation {
  return {
    userId: newId('usr', 1) as UserId,
    sessionId: newId('ses', 1) as SessionId,
    timeMs: 1,
  };
}

/** Fakes for the rows, the gateway and the account logs. */
class House {
  readonly rows: Revocation[] = [];
  /** Sessions that another node has revoked and announced. */
  readonly elsewhere: Revocation[] = [];
  readonly refused = new Set<SessionId>();
  refusals = 0;
  readonly logged = new Set<SessionId>();
  down: 'nothing' | 'gateway' | 'database' | 'log' = 'nothing';
  readonly clock = new VirtualTime();
  readonly revocations = new Revocations({
    pending: async (limit) => {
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
    revokedSince: async (timeMs) => {
      this.#fail('database');
      return this.elsewhere.filter((one) => one.timeMs >= timeMs);
    },
    clock: this.clock,
    tokenTtlMs: 600_000,
    refuse: async (ended) => {
      this.#fail('gateway');
      this.refusals += ended.length;
      for (const { sessionId } of ended) this.refused.add(sessionId);
    },
    append: async ({ sessionId }) => {
      if (this.down === 'log') return false;
      this.logged.add(sessionId);
      return true;
    },
    log: SILENT,
  });

  end(): Revocation {
    const one = revocation();
    this.rows.push(one);
    this.revocations.ended([one]);
    return one;
  }

  endElsewhere(): Revocation {
    const one = { ...revocation(), timeMs: this.clock.nowMs() };
    this.elsewhere.push(one);
    return one;
  }

  #fail(what: House['down']): void {
    if (this.down === what) throw new ParleyError('BACKEND_UNAVAILABLE', 'away');
  }
}

function settled(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 5));
}

describe('revocations', () => {
  it('reject and announce a thousand sessions that end at once, without any failures', async () => {
    const house = new House();
    for (let i = 0; i < 1000; i++) house.end();
    await settled();
    assert.deepEqual([house.refused.size, house.logged.size, house.rows.length], [1000, 1000, 0]);
  });
  it('are announced by the next sweep if the first announcement failed (case 32)', async () => {
    for (const down of ['gateway', 'database', 'log'] as const) {
      const house = new House();
      house.down = down;
      const { sessionId } = house.end();
      await settled();
      assert.equal(house.rows.length, 1, `${down}: it must not count as announced`);
      house.down = 'nothing';
      house.revocations.sweep();
      await settled();
      assert.ok(house.refused.has(sessionId) && house.logged.has(sessionId), down);
      assert.equal(house.rows.length, 0);
    }
  });
  it('reach the account log, which carries no reason, only after all nodes can report the reason', async () => {
    const house = new House();
    const timeMs = house.clock.nowMs();
    const suspended = { ...revocation(), timeMs, reason: 'ACCOUNT_SUSPENDED' } as const;
    house.rows.push(suspended);
    house.revocations.ended([suspended]);
    await settled();
    assert.deepEqual([house.refused.size, house.logged.size], [1, 0]);
    await house.clock.advance(3000);
    house.revocations.sweep();
    await settled();
    assert.deepEqual([house.logged.size, house.rows.length], [1, 0]);
  });
  it('from another node are enforced here once, at the next poll (case 32)', async () => {
    const house = new House();
    for (const down of ['nothing', 'gateway', 'database'] as const) {
      await house.clock.advance(1000);
      const { sessionId } = house.endElsewhere();
      house.down = down;
      house.revocations.look();
      await settled();
      house.down = 'nothing';
      house.revocations.look();
      await settled();
      assert.ok(house.refused.has(sessionId), down);
    }
    await house.clock.advance(30_000);
    house.revocations.look();
    await settled();
    assert.equal(house.refused.size, 3);
    assert.equal(house.refusals, 3);
  });
  it('start no work after a stop', async () => {
    const house = new House();
    await house.revocations.stop();
    house.end();
    await settled();
    assert.equal(house.rows.length, 1);
  });
});
