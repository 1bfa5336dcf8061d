import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import type { UserStatus } from './event-tables.ts';
import { StatusRecorder } from './status-recorder.ts';

const ANA = '00000000-0000-4000-8000-000000000001';
const BO = '00000000-0000-4000-8000-000000000002';

/** Fakes for the tables and the board that the recorder uses. */
class Fixture {
  nowAtMs = 1_000_000;
  isFollowed = true;
  isHeld = true;
  isReset = false;
  news: UserStatus[] = [];
  readonly here = new Set<string>();
  readonly recorded: string[] = [];
  readonly #lastRecorded = new Map<string, { readonly status: string; readonly atMs: number }>();
  readonly recorder = new StatusRecorder({
    whenFollowed: () => assert.fail('this test runs the rounds itself'),
    tables: {
      isFollowed: async () => this.isFollowed,
      deleteExpired: async () => undefined,
      listRecordedOnline: async (after) =>
        [...this.#lastRecorded].flatMap(([user, { status }]) =>
          status !== 'offline' && user > after ? [user] : [],
        ),
      recordStatuses: async (users) => users.flatMap((one) => this.#record(one)),
    },
    lease: {
      prepare: async () => undefined,
      acquire: async () => (this.isHeld ? [0] : []),
      release: async () => undefined,
    },
    board: {
      pollChanges: async () => {
        const users = this.news;
        const { isReset } = this;
        this.news = [];
        this.isReset = false;
        return { isAnew: isReset, people: users };
      },
      filterOnline: async (users) => new Set(users.filter((user) => this.here.has(user))),
    },
    clock: { nowMs: () => this.nowAtMs, monotonicMs: () => this.nowAtMs },
    timers: undefined as never,
    log: NOOP_LOGGER,
  });

  async after(seconds: number, ...statuses: readonly (readonly [string, string])[]): Promise<void> {
    this.nowAtMs += seconds * 1000;
    this.news = statuses.map(([user, status]) => ({ user, status, timeMs: this.nowAtMs }));
    await this.recorder.runRound();
  }

  #record({ user, status }: UserStatus): readonly string[] {
    const last = this.#lastRecorded.get(user);
    if (last?.status === status || (last === undefined && status === 'offline')) return [];
    if (last !== undefined && this.nowAtMs - last.atMs < 60_000) return [user];
    this.#lastRecorded.set(user, { status, atMs: this.nowAtMs });
    this.recorded.push(`${user.slice(-1)} ${status}`);
    return [];
  }
}

describe('status changes', () => {
  it('are recorded at most once per minute, with the current status', async () => {
    const fixture = new Fixture();
    fixture.here.add(ANA).add(BO);
    await fixture.after(1, [ANA, 'online']);
    await fixture.after(5, [ANA, 'offline']);
    await fixture.after(5, [ANA, 'busy'], [BO, 'online']);
    assert.deepEqual(fixture.recorded, ['1 online', '2 online']);
    await fixture.after(62);
    assert.deepEqual(fixture.recorded.slice(2), ['1 busy']);
  });

  it('are recorded by one server, and only while the topic has a reader', async () => {
    const fixture = new Fixture();
    fixture.isFollowed = false;
    await fixture.after(1, [ANA, 'online']);
    fixture.isFollowed = true;
    fixture.isHeld = false;
    await fixture.after(1, [ANA, 'online']);
    assert.deepEqual(fixture.recorded, []);
  });

  it('are recorded for users who went offline while nothing was recording', async () => {
    const fixture = new Fixture();
    await fixture.after(1, [ANA, 'online'], [BO, 'online']);
    fixture.isReset = true;
    await fixture.after(100);
    fixture.here.add(BO);
    await fixture.after(71);
    assert.deepEqual(fixture.recorded, ['1 online', '2 online', '1 offline']);
  });
});
