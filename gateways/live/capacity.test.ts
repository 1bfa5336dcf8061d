import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { AcceptStreak } from './accept-streak.ts';
import { Capacity, getFileReserve } from './capacity.ts';
import { OverloadReport } from './overload-report.ts';

function createCapacity(filesMax: number, countMs = 0) {
  const clock = new VirtualTime();
  const state = { files: 100, counts: 0, isMemoryLow: false };
  const countFiles = (): number => {
    state.counts++;
    clock.skip(countMs);
    return state.files;
  };
  const resources = { filesMax, countFiles, isMemoryLow: () => state.isMemoryLow };
  const capacity = new Capacity({ clock, limits: { connectionsMax: 100_000 }, resources });
  const openSocket = (): boolean => {
    state.files++;
    if (capacity.admitSocket()) return true;
    state.files--;
    return false;
  };
  return { clock, state, capacity, openSocket };
}

describe('connection capacity', () => {
  it('reserves files in proportion to the limit', () => {
    assert.deepEqual([256, 1024, 20_000, 524_288].map(getFileReserve), [16, 64, 125, 3277]);
  });

  for (const countMs of [0, 10])
    it(`stops connections before other sockets, and those before the limit, if a count takes ${countMs} ms`, () => {
      const { state, capacity, openSocket } = createCapacity(20_000, countMs);
      let count = 0;
      while (openSocket() && capacity.getLimit(count + 1).max > count) count++;
      assert.equal(count, 20_000 - 100 - 2 * 125);
      assert.equal(capacity.getLimit(count + 1).cause, 'files');
      while (openSocket());
      assert.equal(state.files, 20_000 - 125);
    });

  it('reports the same limit after most connections have closed', () => {
    const { state, capacity, openSocket } = createCapacity(20_000);
    for (let i = 0; i < 15_000; i++) openSocket();
    assert.equal(capacity.measureLimit(15_000), 20_000 - 100 - 2 * 125);
    state.files -= 14_000;
    assert.equal(capacity.measureLimit(1000), 20_000 - 100 - 2 * 125);
  });

  it('notices files that the store opens or closes', () => {
    const { state, capacity, openSocket } = createCapacity(20_000);
    openSocket();
    state.files += 4000;
    while (openSocket());
    assert.equal(state.files, 20_000 - 125);
    state.files -= 126;
    assert.equal(capacity.getLimit(10).max, 11);
  });

  it('counts rarely far from the limit, and for a bounded share of the time at the limit', () => {
    const { clock, state, openSocket } = createCapacity(524_288, 10);
    for (let i = 0; i < 50_000; i++) openSocket();
    assert.equal(state.counts, 1);
    while (openSocket());
    const { counts } = state;
    clock.skip(489);
    openSocket();
    assert.equal(state.counts, counts);
    clock.skip(1);
    openSocket();
    assert.equal(state.counts, counts + 1);
  });

  it('fills its room from a burst of sockets that is larger than the limit', () => {
    const { state, capacity } = createCapacity(1024);
    const port = { pendingCount: 0 };
    for (state.files++; capacity.admitSocket(port); state.files++) port.pendingCount++;
    state.files--;
    let count = 0;
    for (port.pendingCount--; capacity.getLimit(count + 1).max > count; port.pendingCount--)
      count++;
    assert.equal(count, 1024 - 100 - 2 * 64);
  });

  it('closes idle HTTP connections before it rejects a user', () => {
    const { clock, state, capacity, openSocket } = createCapacity(1024);
    let idle = 400;
    state.files += idle;
    const closeIdle = (): void => {
      state.files -= idle;
      idle = 0;
    };
    capacity.admitSocket({ pendingCount: 0, closeIdle });
    clock.skip(1000);
    let count = 0;
    while (openSocket() && capacity.getLimit(count + 1).max > count) {
      if (++count === 300) assert.equal(idle, 400);
    }
    assert.equal(count, 1024 - 100 - 2 * 64);
  });

  it('estimates the files while an asynchronous count is in progress', async () => {
    const clock = new VirtualTime();
    const counts: ((files: number) => void)[] = [];
    const countFiles = () => new Promise<number>((done) => counts.push(done));
    const resources = { filesMax: 1024, countFiles, isMemoryLow: () => false };
    const capacity = new Capacity({ clock, limits: { connectionsMax: 100_000 }, resources });
    for (let i = 0; i < 500; i++) assert.ok(capacity.admitSocket());
    assert.equal(counts.length, 1);
    clock.skip(10);
    counts[0]?.(101);
    await Promise.resolve();
    assert.equal(capacity.getLimit(500).max, 1024 - 100 - 2 * 64);
  });

  it('applies only the setting if the file limit is unknown', () => {
    const { capacity, openSocket } = createCapacity(Infinity);
    assert.ok(openSocket());
    assert.deepEqual(capacity.getLimit(5000), { max: 100_000, cause: 'setting' });
  });

  it('keeps its number of connections while memory is low, unless there are few', () => {
    const { clock, state, capacity } = createCapacity(Infinity);
    state.isMemoryLow = true;
    assert.equal(capacity.getLimit(1000).cause, 'setting');
    assert.deepEqual(capacity.getLimit(5001), { max: 5000, cause: 'memory' });
    assert.equal(capacity.getLimit(4000).max, 5000);
    clock.skip(250);
    assert.equal(capacity.getLimit(4000).max, 5000, 'a closed connection can be replaced');
    state.isMemoryLow = false;
    clock.skip(250);
    assert.equal(capacity.getLimit(5001).cause, 'setting');
  });
});

describe('the accept streak', () => {
  it('counts iterations instead of sockets, and ends with an iteration that accepts none', () => {
    const pending: (() => void)[] = [];
    const streak = new AcceptStreak({ soon: (fire) => void pending.push(fire) });
    const lengths = [1, 5, 1, 0, 1, 0].map((sockets) => {
      for (let i = 0; i < sockets; i++) streak.record();
      for (const fire of pending.splice(0)) fire();
      return streak.length;
    });
    assert.deepEqual([lengths, pending], [[1, 2, 3, 0, 1, 0], []]);
  });
});

describe('the overload report', () => {
  it('counts every rejection, and logs each cause once per minute', () => {
    const clock = new VirtualTime();
    const logged: unknown[] = [];
    const warn = (_: string, fields = {}): void => void logged.push(Reflect.get(fields, 'total'));
    const report = new OverloadReport({ clock, log: { ...NOOP_LOGGER, warn } });
    assert.equal(report.reject('busy', 1500).reason, 'OVERLOADED');
    assert.equal(report.reject('files', 1500).reason, 'TOO_MANY_CONNECTIONS');
    clock.skip(59_999);
    report.record('busy');
    clock.skip(1);
    report.record('busy');
    assert.deepEqual(logged, [1, 1, 3]);
    assert.deepEqual(report.listRecentCauses(), ['busy', 'files']);
    clock.skip(14 * 60_000);
    assert.deepEqual(report.listRecentCauses(), ['busy']);
    assert.deepEqual(
      report.listCounts().map((entry) => entry.join(' ')),
      ['setting 0', 'files 1', 'memory 0', 'share 0', 'busy 3'],
    );
  });
});
