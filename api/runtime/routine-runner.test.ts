import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { newId, type UserId } from '../../core/ids.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { RateLimits } from '../admission/rate-limits.ts';
import type { Routine } from '../routines/routine.ts';
import { RoutineRunner } from './routine-runner.ts';

function* pressButton(userId: UserId): Routine<void> {
  const press = {
    userId,
    conversationId: '',
    sequence: 1,
    buttonId: 'a',
    label: 'A',
    requestId: '',
  };
  yield [{ ask: 'button-press', press }];
}

describe('the routine runner', () => {
  it('records at most 60 button presses per user and minute', async () => {
    const time = new VirtualTime();
    let recorded = 0;
    const runner = new RoutineRunner({
      clock: time,
      timers: time,
      limits: { roundTripMs: 0 },
      rates: new RateLimits(
        { rateLimits: 'on', requestRate: 1, frameRate: 1, frameBurst: 1 },
        time,
      ),
      identity: {
        recordButtonPress: async () => {
          recorded++;
        },
      },
    } as unknown as ConstructorParameters<typeof RoutineRunner>[0]);
    const press = (userId: string): Promise<unknown> =>
      new Promise((done) => runner.run(pressButton(userId as UserId), done));
    const ana = newId('usr', 1);
    for (let i = 0; i < 60; i++) await press(ana);
    assert.match(String(await press(ana)), /too many requests/);
    await press(newId('usr', 2));
    time.advanceSync(60_000);
    await press(ana);
    assert.equal(recorded, 62);
  });
});
