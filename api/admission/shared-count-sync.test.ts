import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { SharedCounts, SharedTotal } from '../routines/ports.ts';
import { RateLimiter } from './request-rate.ts';
import { SharedCountSync } from './shared-count-sync.ts';

type AddArguments = Parameters<SharedCounts['add']>;

/** Shared counters that behave like the Redis script. Responses are held until the test releases them. */
class FakeSharedCounts implements SharedCounts {
  isUp = true;
  readonly requests: AddArguments[0][] = [];
  readonly #kept = new Map<string, { count: number; endsMs: number }>();
  readonly #answers: (() => void)[] = [];
  nowMs = 0;

  add(counts: AddArguments[0], done: AddArguments[1]): void {
    this.requests.push(counts);
    const totals = counts.map(({ name, count, restMs }): SharedTotal => {
      const old = this.#kept.get(name);
      const isOver = old === undefined || old.endsMs <= this.nowMs;
      const kept = isOver ? { count: 0, endsMs: this.nowMs + restMs } : old;
      kept.count += count;
      this.#kept.set(name, kept);
      return { count: kept.count, restMs: kept.endsMs - this.nowMs };
    });
    this.#answers.push(() => done(this.isUp ? totals : undefined));
  }

  answer(): void {
    for (const answer of this.#answers.splice(0)) answer();
  }
}

function createLimiters(counts: FakeSharedCounts, count: number): readonly RateLimiter[] {
  const clock = { nowMs: () => counts.nowMs, monotonicMs: () => counts.nowMs };
  return Array.from({ length: count }, () => {
    const sync = new SharedCountSync(counts, clock);
    return new RateLimiter({ name: 'requests', perMinute: () => 100, telling: sync });
  });
}

describe('rate limits shared between nodes', () => {
  it('never block a request, and overshoot by at most 5% per node', () => {
    const counts = new FakeSharedCounts();
    const nodes = createLimiters(counts, 3);
    let granted = 0;
    for (let i = 0; i < 600; i++) {
      if (nodes[i % 3]?.take('u', 0).isGranted === true) granted++;
      counts.answer();
    }
    assert.ok(granted >= 100 && granted <= 115, `${granted}`);
    assert.ok(counts.requests.length <= 23, 'refused requests tell nothing');
  });

  it('are never synchronized for callers with low usage', () => {
    const counts = new FakeSharedCounts();
    const [node] = createLimiters(counts, 1);
    for (let user = 0; user < 100; user++) for (let i = 0; i < 4; i++) node?.take(`u${user}`, 0);
    assert.equal(counts.requests.length, 0);
  });

  it('batch the updates that become due during an exchange into the next one', () => {
    const counts = new FakeSharedCounts();
    const [node] = createLimiters(counts, 1);
    for (let user = 0; user < 50; user++) for (let i = 0; i < 7; i++) node?.take(`u${user}`, 0);
    counts.answer();
    counts.answer();
    counts.answer();
    assert.deepEqual(
      counts.requests.map(({ length }) => length),
      [1, 49],
    );
    assert.deepEqual(counts.requests[1]?.[0], { name: 'requests u1', count: 7, restMs: 60_000 });
  });

  it("end a caller's one-minute window on all nodes at the same time", () => {
    const counts = new FakeSharedCounts();
    const [first, second] = createLimiters(counts, 2);
    for (let i = 0; i < 100; i++) first?.take('u', 0);
    counts.answer();
    counts.answer();
    counts.nowMs = 40_000;
    for (let i = 0; i < 5; i++) second?.take('u', 40_000);
    counts.answer();
    assert.deepEqual(second?.take('u', 40_000), {
      isGranted: false,
      remaining: 0,
      resetMs: 20_000,
    });
    for (const node of [first, second]) assert.ok(node?.take('u', 60_000).isGranted);
  });

  it('are enforced per node, without queuing updates, while the shared counters are unavailable', () => {
    const counts = new FakeSharedCounts();
    const [node] = createLimiters(counts, 1);
    for (let i = 0; i < 5; i++) node?.take('u', 0);
    counts.isUp = false;
    counts.answer();
    for (let i = 5; i < 100; i++) assert.ok(node?.take('u', 0).isGranted);
    assert.ok(!node?.take('u', 0).isGranted);
    assert.equal(counts.requests.length, 1);
    counts.isUp = true;
    for (let i = 0; i < 5; i++) node?.take('v', 0);
    assert.equal(counts.requests.length, 2);
  });
});
