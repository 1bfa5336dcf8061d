import assert from 'node:assert/strict';
import { it } from 'mocha';
import { IdleTimer } from './idle-timer.ts';
import { VirtualTime } from '../testing/virtual-time.ts';

it('slows an idle timer down until it is woken, without reporting that as a stall', async () => {
  const time = new VirtualTime();
  const late: number[] = [];
  const timer = new IdleTimer({ clock: time, timers: time }, 100, (lateMs) => late.push(lateMs));
  const countTicks = async (ms: number) => {
    await time.advance(ms);
    assert.ok(late.every((lateMs) => lateMs === 0));
    return late.splice(0).length;
  };
  assert.equal(await countTicks(3100), 31);
  assert.equal(await countTicks(10_500), 10);
  timer.wake();
  assert.equal(await countTicks(3100), 31);
  timer.cancel();
  timer.wake();
  assert.equal(await countTicks(5000), 0);
});
