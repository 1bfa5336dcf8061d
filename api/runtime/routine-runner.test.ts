import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { newId, type UserId } from '../../core/ids.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { RateLimits } from '../admission/rate-limits.ts';
import { toReadAccount, WorkBudget } from '../admission/work-budget.ts';
import { ANONYMOUS } from '../methods/caller.ts';
import type { Stores } from '../store-client/stores.ts';
import { rawQuery, type Routine } from '../routines/routine.ts';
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
  it('charges the store’s time to reads or searches, and delays neither a write nor its mention lookup', async () => {
    const time = new VirtualTime();
    const work = new WorkBudget({ rateLimits: 'on', requestRate: 1, frameRate: 1 }, time, time);
    const stores: Pick<Stores, 'query'> = {
      query: (_header, _request, done) => done({ bytes: new Uint8Array(0), index: 0, costUs: 5e6 }),
    };
    const options = { clock: time, timers: time, limits: { roundTripMs: 0 }, work, stores };
    const runner = new RoutineRunner(options as never);
    function* scan(isSearch: boolean): Routine<string> {
      if (isSearch) yield [{ ask: 'search-turn', userId: 'ann', entitiesRead: 0 }];
      yield* rawQuery({ method: 'Link.Scan', key: ANONYMOUS.user, caller: ANONYMOUS, request: {} });
      return 'done';
    }
    const run = (isRead: boolean, isSearch: boolean): Promise<string> =>
      new Promise((done) =>
        runner.run(scan(isSearch), (outcome) => done(String(outcome)), {
          address: '',
          caller: 'ann',
          isRead,
        }),
      );
    assert.equal(await run(true, true), 'done');
    assert.match(await run(true, true), /work budget/);
    assert.equal(await run(true, false), 'done');
    assert.match(await run(true, false), /work budget/);
    assert.deepEqual([await run(false, false), await run(false, true)], ['done', 'done']);
    assert.deepEqual(
      [work.isThrottled(toReadAccount('ann')), work.isThrottled('ann')],
      [true, false],
    );
  });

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
