import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { commandKey } from '../../../core/command.ts';
import { getSlot } from '../../../core/ids.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { testId } from '../../conversation/test-kit.ts';
import { COURIER_WINDOW, Courier } from './courier.ts';
import type { JournalMembership } from './journal.ts';

interface Submission {
  readonly destination: number;
  readonly user: Uint8Array;
  readonly request: number;
}

function change(index: number, user: number): JournalMembership {
  const conversation = testId(index, 4);
  return { conversation, user: testId(user), joined: true, sequence: 1, index };
}

function createCourier(
  asked: Submission[],
  refuse: (destination: number) => boolean = () => false,
  publish: () => void = () => undefined,
): [Courier, VirtualTime] {
  const time = new VirtualTime();
  const courier = new Courier({
    shards: 2,
    getShard: (user) => getSlot(user) % 2,
    timers: time,
    submit: (destination, command, answerer, request) => {
      if (refuse(destination)) answerer.refused(request);
      else asked.push({ destination, user: commandKey(command), request });
    },
    publish,
  });
  return [courier, time];
}

describe('the courier', () => {
  it('keeps each destination’s cursor below the first undelivered change', () => {
    const asked: Submission[] = [];
    const [courier] = createCourier(asked);
    courier.activate();
    courier.finishScan();
    for (let index = 1; index <= 6; index++) courier.onChange(change(index, index));
    assert.deepEqual(
      asked.map(({ destination }) => destination),
      [1, 0, 1, 0, 1, 0],
    );
    const request = (index: number): number => asked[index - 1]?.request ?? 0;
    courier.onCommit(request(3));
    assert.deepEqual([...courier.getCursors(6)], [1, 0]);
    courier.onCommit(request(1));
    assert.deepEqual([...courier.getCursors(6)], [1, 4]);
    for (const index of [2, 4, 5, 6]) courier.onCommit(request(index));
    assert.deepEqual([...courier.getCursors(9)], [9, 9]);
    assert.equal(courier.undelivered, 0);
  });

  it('resends only changes beyond the cursor, starting with the journal', () => {
    const asked: Submission[] = [];
    const [courier] = createCourier(asked);
    courier.restore({ couriers: Float64Array.of(4, 1), epochStart: 0 });
    courier.activate();
    courier.onChange(change(9, 1));
    courier.addScanned([change(1, 1), change(2, 2), change(3, 3), change(4, 4), change(6, 6)]);
    assert.deepEqual([...courier.getCursors(9)], [4, 1]);
    assert.equal(asked.length, 0);
    courier.finishScan();
    assert.deepEqual(
      asked.map(({ user }) => user[15]),
      [6, 3, 1],
    );
  });

  it('retries a shard that rejects a delivery, and loses nothing', async () => {
    const asked: Submission[] = [];
    let isOverloaded = true;
    const [courier, time] = createCourier(asked, () => isOverloaded);
    courier.activate();
    courier.finishScan();
    for (let index = 1; index <= 10; index++) courier.onChange(change(index, index));
    await time.advance(350);
    assert.equal(asked.length, 0);
    assert.equal(courier.undelivered, 10);
    isOverloaded = false;
    await time.advance(150);
    assert.equal(asked.length, 10);
  });

  it('keeps delivering to other destinations when one rejects permanently', async () => {
    const asked: Submission[] = [];
    // Destination 0 rejects deliveries, as a stopped shard would. The other destination is tried after it in every
    // round.
    const [courier, time] = createCourier(asked, (destination) => destination === 0);
    courier.activate();
    courier.addScanned([change(1, 2), change(2, 1)]);
    courier.finishScan();
    assert.deepEqual(
      asked.map(({ destination }) => destination),
      [1],
    );
    await time.advance(1000);
    courier.onChange(change(3, 3));
    assert.equal(asked.length, 2);
    for (const { request } of asked.splice(0)) courier.onCommit(request);
    assert.deepEqual([...courier.getCursors(5)], [0, 5]);
    let isTold = false;
    courier.whenDelivered(testId(1), () => {
      isTold = true;
    });
    assert.ok(isTold);
  });

  it('makes a list request wait for the journal scan after startup', () => {
    const asked: Submission[] = [];
    const [courier] = createCourier(asked);
    courier.activate();
    const said: boolean[] = [];
    courier.whenDelivered(testId(1), (isDelivered) => said.push(isDelivered));
    assert.ok(courier.hasPending(testId(1)));
    courier.addScanned([change(1, 1)]);
    courier.finishScan();
    assert.deepEqual(said, []);
    courier.onCommit(asked[0]?.request ?? 0);
    assert.deepEqual(said, [true]);
    assert.ok(!courier.hasPending(testId(1)));
  });

  it('tracks undelivered changes as a follower, and resumes from the previous leader’s cursors as leader', async () => {
    const asked: Submission[] = [];
    const [courier, time] = createCourier(asked);
    courier.finishScan();
    for (let index = 1; index <= 6; index++) courier.onChange(change(index, index));
    assert.equal(courier.undelivered, 6);
    assert.deepEqual([...courier.getCursors(6)], [1, 0]);
    courier.applyCursors([4, 3], 5);
    assert.equal(courier.undelivered, 2);
    assert.deepEqual([...courier.getCursors(7)], [5, 4]);
    assert.equal(asked.length, 0);
    courier.activate();
    assert.deepEqual(
      asked.map(({ user }) => user[15]),
      [6, 5],
    );
    // Another replica leads for a while. This replica then becomes the leader again before it finds out how far the
    // other one got.
    courier.onCommit(asked[0]?.request ?? 0);
    courier.stop();
    await time.advance(2000);
    courier.activate();
    assert.deepEqual(
      asked.map(({ user }) => user[15]),
      [6, 5, 5],
    );
  });

  it('reports progress at most once per second, and not while idle', async () => {
    const asked: Submission[] = [];
    let published = 0;
    const [courier, time] = createCourier(asked, undefined, () => published++);
    courier.finishScan();
    courier.activate();
    await time.advance(5000);
    assert.equal(published, 1);
    for (let index = 1; index <= 30; index++) {
      courier.onChange(change(index, index));
      courier.onCommit(asked.at(-1)?.request ?? 0);
      await time.advance(100);
    }
    await time.advance(10_000);
    assert.equal(published, 4);
  });

  it('makes an account read wait only for the deliveries currently pending for that user', () => {
    const asked: Submission[] = [];
    const [courier] = createCourier(asked);
    courier.activate();
    courier.finishScan();
    const said: string[] = [];
    courier.whenDelivered(testId(2), () => said.push('nothing owed'));
    for (const [index, user] of [2, 4, 2].entries()) courier.onChange(change(index + 1, user));
    courier.whenDelivered(testId(2), () => said.push('both'));
    courier.whenDelivered(testId(6), () => said.push('another'));
    courier.onChange(change(4, 2));
    const request = (i: number): number => asked[i]?.request ?? 0;
    // Deliveries can complete out of order after a rejection.
    courier.onCommit(request(2));
    assert.deepEqual(said, ['nothing owed', 'another']);
    courier.onCommit(request(0));
    courier.onCommit(request(3));
    assert.deepEqual(said, ['nothing owed', 'another', 'both']);
    courier.onChange(change(5, 2));
    courier.whenDelivered(testId(2), () => said.push('led no more'));
    courier.stop();
    assert.equal(said.at(-1), 'led no more');
  });

  it('limits the number of in-flight deliveries per destination', () => {
    const asked: Submission[] = [];
    const [courier] = createCourier(asked);
    courier.activate();
    courier.finishScan();
    for (let index = 1; index <= COURIER_WINDOW + 50; index++) courier.onChange(change(index, 2));
    assert.equal(asked.length, COURIER_WINDOW);
    for (const { request } of asked.slice(0, 20)) courier.onCommit(request);
    assert.equal(asked.length, COURIER_WINDOW + 20);
  });
});
