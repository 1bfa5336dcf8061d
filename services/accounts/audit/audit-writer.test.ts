import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { AuditWriter } from './audit-writer.ts';
import type { AuditEvent, AuditStore, TimedAuditEvent } from './contract.ts';

const createEvent = (name: string): AuditEvent => ({
  act: name,
  by: 'a',
  from: 'b',
  about: 'c',
  outcome: 'done',
});

describe('the audit log queue', () => {
  let time: VirtualTime;
  let writer: AuditWriter;
  let written: TimedAuditEvent[];
  let isUnavailable: boolean;
  const store = {
    append: (acts: readonly TimedAuditEvent[]): Promise<readonly string[]> => {
      if (isUnavailable) return Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'away'));
      written.push(...acts);
      return Promise.resolve(acts.map((_, i) => `entry ${i}`));
    },
  } as Partial<AuditStore> as AuditStore;

  beforeEach(() => {
    time = new VirtualTime();
    writer = new AuditWriter({ clock: time, timers: time, log: NOOP_LOGGER });
    written = [];
    isUnavailable = false;
  });

  const names = (): string[] => written.map((each) => each.act);

  it('rejects an action that requires an entry while the database is unavailable, and does not write it later', async () => {
    await assert.rejects(writer.record(createEvent('early')), /action was not performed/);
    writer.start(store);
    isUnavailable = true;
    await assert.rejects(writer.record(createEvent('late')), { reason: 'BACKEND_UNAVAILABLE' });
    isUnavailable = false;
    await time.advance(5_000);
    assert.equal(await writer.record(createEvent('in time')), 'entry 0');
    assert.deepEqual(names(), ['in time']);
  });

  it('writes past events in order, with their original times, when the database is back', async () => {
    writer.enqueue(createEvent('one'));
    const beganMs = time.nowMs();
    await time.advance(1_000);
    isUnavailable = true;
    writer.start(store);
    writer.enqueue(createEvent('two'));
    await time.advance(3_000);
    assert.deepEqual(names(), []);
    isUnavailable = false;
    await time.advance(1_000);
    assert.deepEqual(names(), ['one', 'two']);
    assert.equal(written[0]?.timeMs, beganMs);
  });

  it('records how many entries were lost when the queue overflowed', async () => {
    for (let i = 0; i < 10_003; i++) writer.enqueue(createEvent('guess'));
    writer.start(store);
    await time.settle();
    assert.equal(written.length, 10_001);
    const lost = written.filter((each) => each.act === 'audit.lost');
    assert.deepEqual(
      lost.map(({ details }) => details),
      [{ entries: 3 }],
    );
    const [, metric] = writer.metrics();
    assert.equal(metric?.value, 3);
  });

  it('writes queued entries on stop, without waiting for an unavailable database', async () => {
    writer.start(store);
    writer.enqueue(createEvent('last'));
    await writer.stop();
    assert.deepEqual(names(), ['last']);
    const stuck = new AuditWriter({ clock: time, timers: time, log: NOOP_LOGGER });
    stuck.start({ ...store, append: () => new Promise(() => undefined) });
    stuck.enqueue(createEvent('never'));
    const stopped = stuck.stop();
    await time.advance(1_000);
    await stopped;
  });
});
