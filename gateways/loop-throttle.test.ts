import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { LoopThrottle, type ActiveSender } from './loop-throttle.ts';

/** A simulated event loop that does `workMs` of work per message, with messages arriving `apartMs` apart. */
class World {
  nowMs = 1000;
  #idleMs = 0;
  pausedMs = 0;
  pauses = 0;
  readonly pace: LoopThrottle = new LoopThrottle(
    { monotonicMs: () => this.nowMs, nowMs: () => this.nowMs },
    {
      idleMs: () => this.#idleMs,
      pause: (ms) => {
        this.nowMs += ms;
        this.pausedMs += ms;
        this.pauses++;
      },
    },
  );

  /**
   * A message arrives every `apartMs`, from each sender in turn. Messages that arrive during a pause are handled in the
   * same loop iteration.
   */
  talk(
    talkers: readonly ActiveSender[],
    load: { apartMs: number; workMs: number; ms: number },
  ): number {
    const endMs = this.nowMs + load.ms;
    let turns = 0;
    let dueMs = this.nowMs;
    for (let i = 0; this.nowMs < endMs; turns++) {
      if (dueMs > this.nowMs) {
        this.#idleMs += dueMs - this.nowMs;
        this.nowMs = dueMs;
      }
      for (; dueMs <= this.nowMs; dueMs += load.apartMs) {
        this.pace.recordSender(talkers[i++ % talkers.length] as ActiveSender);
        this.nowMs += load.workMs;
      }
      this.pace.endIteration();
    }
    return turns;
  }
}

const people = (count: number): ActiveSender[] =>
  Array.from({ length: count }, () => ({ heardIn: 0 }));

describe('Pace', () => {
  it('batches writes from many users into one turn every 2 ms, however they arrive', () => {
    const world = new World();
    world.talk(people(100), { apartMs: 0.5, workMs: 0.1, ms: 100 });
    const turns = world.talk(people(100), { apartMs: 0.5, workMs: 0.1, ms: 1000 });
    assert.ok(turns >= 480 && turns <= 510, String(turns));
  });

  it('never delays a single writer, however fast', () => {
    const world = new World();
    world.talk(people(2), { apartMs: 0.4, workMs: 0.1, ms: 1000 });
    assert.equal(world.pauses, 0);
  });

  it('never delays a few users who write occasionally', () => {
    const world = new World();
    world.talk(people(100), { apartMs: 10, workMs: 0.1, ms: 5000 });
    assert.equal(world.pauses, 0);
  });

  it('never delays a busy loop', () => {
    const world = new World();
    world.talk(people(100), { apartMs: 0.15, workMs: 0.1, ms: 1000 });
    assert.equal(world.pauses, 0);
  });

  it('returns to normal when the load ends', () => {
    const world = new World();
    world.talk(people(100), { apartMs: 0.5, workMs: 0.1, ms: 1000 });
    assert.ok(world.pauses > 0);
    world.talk(people(1), { apartMs: 1, workMs: 0.1, ms: 50 });
    const before = world.pauses;
    world.talk(people(1), { apartMs: 1, workMs: 0.1, ms: 1000 });
    assert.equal(world.pauses, before);
  });
});
