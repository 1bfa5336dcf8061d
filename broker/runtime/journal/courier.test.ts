import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { commandKey } from '../../../core/commands/command.ts';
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

function createChange(index: number, user: number): JournalMembership {
  const conversation = testId(index, 4);
  return { conversation, user: testId(user), joined: true, sequence: 1, index };
}

function createCourier(
  submissions: Submission[],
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
      else submissions.push({ destination, user: commandKey(command), request });
    },
    publish,
  });
  return [courier, time];
}

describe('the courier', () => {
  it('keeps each destination’s cursor below the first undelivered change', () => {
    const submissions: Submission[] = [];
    const [courier] = createCourier(submissions);
    courier.activate();
    courier.finishScan();
    for (let index = 1; index <= 6; index++) courier.onChange(createChange(index, index));
    assert.deepEqual(
      submissions.map(({ destination }) => destination),
      [1, 0, 1, 0, 1, 0],
    );
    const request = (index: number): number => submissions[index - 1]?.request ?? 0;
    courier.onCommit(request(3));
    assert.deepEqual([...courier.getCursors(6)], [1, 0]);
    courier.onCommit(request(1));
    assert.deepEqual([...courier.getCursors(6)], [1, 4]);
    for (const index of [2, 4, 5, 6]) courier.onCommit(request(index));
    assert.deepEqual([...courier.getCursors(9)], [9, 9]);
    assert.equal(courier.undelivered, 0);
  });

  it('writes one cursor for 4,096 destinations unless one is behind, and reads both forms', () => {
    const submissions: Submission[] = [];
    const [[leader], [follower]] = [createCourier(submissions), createCourier([])];
    leader.activate();
    for (const courier of [leader, follower]) {
      courier.resize(4096);
      courier.finishScan();
      courier.onChange(createChange(5, 1));
    }
    const behind = leader.getCursors(6);
    assert.deepEqual(behind, new Float64Array(4096).fill(6).with(1, 4));
    follower.applyCursors([...behind], 7);
    assert.equal(follower.undelivered, 1);
    leader.onCommit(submissions[0]?.request ?? 0);
    assert.deepEqual([...leader.getCursors(7)], [7]);
    follower.applyCursors([7], 8);
    assert.deepEqual([follower.undelivered, follower.floor], [0, 7]);
  });

  it('resends only changes beyond the cursor, starting with the journal', () => {
    const submissions: Submission[] = [];
    const [courier] = createCourier(submissions);
    courier.restore({ couriers: Float64Array.of(4, 1), epochStart: 0 });
    courier.activate();
    courier.onChange(createChange(9, 1));
    courier.addScanned([
      createChange(1, 1),
      createChange(2, 2),
      createChange(3, 3),
      createChange(4, 4),
      createChange(6, 6),
    ]);
    assert.deepEqual([...courier.getCursors(9)], [4, 1]);
    assert.equal(submissions.length, 0);
    courier.finishScan();
    assert.deepEqual(
      submissions.map(({ user }) => user[15]),
      [6, 3, 1],
    );
  });

  it('retries a shard that rejects a delivery, and loses nothing', async () => {
    const submissions: Submission[] = [];
    let isOverloaded = true;
    const [courier, time] = createCourier(submissions, () => isOverloaded);
    courier.activate();
    courier.finishScan();
    for (let index = 1; index <= 10; index++) courier.onChange(createChange(index, index));
    await time.advance(350);
    assert.equal(submissions.length, 0);
    assert.equal(courier.undelivered, 10);
    isOverloaded = false;
    await time.advance(150);
    assert.equal(submissions.length, 10);
  });

  it('keeps delivering to other destinations when one rejects permanently', async () => {
    const submissions: Submission[] = [];
    // Destination 0 rejects deliveries, as a stopped shard would. The other destination is tried after it in every
    // round.
    const [courier, time] = createCourier(submissions, (destination) => destination === 0);
    courier.activate();
    courier.addScanned([createChange(1, 2), createChange(2, 1)]);
    courier.finishScan();
    assert.deepEqual(
      submissions.map(({ destination }) => destination),
      [1],
    );
    await time.advance(1000);
    courier.onChange(createChange(3, 3));
    assert.equal(submissions.length, 2);
    for (const { request } of submissions.splice(0)) courier.onCommit(request);
    assert.deepEqual([...courier.getCursors(5)], [0, 5]);
    let isNotified = false;
    courier.whenDelivered(testId(1), () => {
      isNotified = true;
    });
    assert.ok(isNotified);
  });

  it('makes a list request wait for the journal scan after startup', () => {
    const submissions: Submission[] = [];
    const [courier] = createCourier(submissions);
    courier.activate();
    const results: boolean[] = [];
    courier.whenDelivered(testId(1), (isDelivered) => results.push(isDelivered));
    assert.ok(courier.hasPending(testId(1)));
    courier.addScanned([createChange(1, 1)]);
    courier.finishScan();
    assert.deepEqual(results, []);
    courier.onCommit(submissions[0]?.request ?? 0);
    assert.deepEqual(results, [true]);
    assert.ok(!courier.hasPending(testId(1)));
  });

  it('tracks undelivered changes as a follower, and resumes from the previous leader’s cursors as leader', async () => {
    const submissions: Submission[] = [];
    const [courier, time] = createCourier(submissions);
    courier.finishScan();
    for (let index = 1; index <= 6; index++) courier.onChange(createChange(index, index));
    assert.equal(courier.undelivered, 6);
    assert.deepEqual([...courier.getCursors(6)], [1, 0]);
    courier.applyCursors([4, 3], 5);
    assert.equal(courier.undelivered, 2);
    assert.deepEqual([...courier.getCursors(7)], [5, 4]);
    assert.equal(submissions.length, 0);
    courier.activate();
    assert.deepEqual(
      submissions.map(({ user }) => user[15]),
      [6, 5],
    );
    // Another replica leads for a while. This replica then becomes the leader again before it finds out how far the
    // other one got.
    courier.onCommit(submissions[0]?.request ?? 0);
    courier.stop();
    await time.advance(2000);
    courier.activate();
    assert.deepEqual(
      submissions.map(({ user }) => user[15]),
      [6, 5, 5],
    );
  });

  it('reports progress at most once per second, and not while idle', async () => {
    const submissions: Submission[] = [];
    let published = 0;
    const [courier, time] = createCourier(submissions, undefined, () => published++);
    courier.finishScan();
    courier.activate();
    await time.advance(5000);
    assert.equal(published, 1);
    for (let index = 1; index <= 30; index++) {
      courier.onChange(createChange(index, index));
      courier.onCommit(submissions.at(-1)?.request ?? 0);
      await time.advance(100);
    }
    await time.advance(10_000);
    assert.equal(published, 4);
  });

  it('makes an account read wait only for the deliveries currently pending for that user', () => {
    const submissions: Submission[] = [];
    const [courier] = createCourier(submissions);
    courier.activate();
    courier.finishScan();
    const results: string[] = [];
    courier.whenDelivered(testId(2), () => results.push('nothing owed'));
    for (const [index, user] of [2, 4, 2].entries())
      courier.onChange(createChange(index + 1, user));
    courier.whenDelivered(testId(2), () => results.push('both'));
    courier.whenDelivered(testId(6), () => results.push('another'));
    courier.onChange(createChange(4, 2));
    const request = (i: number): number => submissions[i]?.request ?? 0;
    // Deliveries can complete out of order after a rejection.
    courier.onCommit(request(2));
    assert.deepEqual(results, ['nothing owed', 'another']);
    courier.onCommit(request(0));
    courier.onCommit(request(3));
    assert.deepEqual(results, ['nothing owed', 'another', 'both']);
    courier.onChange(createChange(5, 2));
    courier.whenDelivered(testId(2), () => results.push('led no more'));
    courier.stop();
    assert.equal(results.at(-1), 'led no more');
  });

  it('limits the number of in-flight deliveries per destination', () => {
    const submissions: Submission[] = [];
    const [courier] = createCourier(submissions);
    courier.activate();
    courier.finishScan();
    for (let index = 1; index <= COURIER_WINDOW + 50; index++)
      courier.onChange(createChange(index, 2));
    assert.equal(submissions.length, COURIER_WINDOW);
    for (const { request } of submissions.slice(0, 20)) courier.onCommit(request);
    assert.equal(submissions.length, COURIER_WINDOW + 20);
  });
});
