import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { TEST_SEED } from '../../test/test-seed.ts';
import {
  NOTHING_UNREAD,
  type Unread,
  unreadCount,
  withArrival,
  withRead,
  withServerCount,
} from './unread.ts';

function serverCount(
  count: number,
  head: number,
  readThrough: number,
): Parameters<typeof withServerCount>[1] {
  return { count, mentions: 0, head, readThrough };
}

function arrival(sequence: number, n = 1, mentions = 0): Parameters<typeof withArrival>[1] {
  return { sequence, n, mentions };
}

describe('unread count', () => {
  it('is the server’s count plus the messages that arrived above its head (S8)', () => {
    let unread: Unread = withServerCount(NOTHING_UNREAD, serverCount(4, 10, 3));
    unread = withArrival(unread, arrival(11));
    unread = withArrival(unread, arrival(12, 1, 1));
    assert.deepEqual(unreadCount(unread), { messages: 6, mentions: 1 });
    // A newer count from the server already includes any new messages in the range it covers.
    unread = withServerCount(unread, serverCount(5, 11, 3));
    assert.deepEqual(unreadCount(unread), { messages: 6, mentions: 1 });
    // An older count from the server is ignored.
    unread = withServerCount(unread, serverCount(1, 4, 3));
    assert.deepEqual(unreadCount(unread), { messages: 6, mentions: 1 });
  });

  it('does not lose pushed messages when a response requested before a marker update arrives (S8)', () => {
    const pushed = withServerCount(withRead(NOTHING_UNREAD, 14), serverCount(33, 50, 14));
    const unread = withServerCount(pushed, serverCount(44, 50, 1));
    assert.deepEqual(unreadCount(unread), { messages: 33, mentions: 0 });
    assert.equal(unreadCount(withServerCount(unread, serverCount(30, 50, 17))).messages, 30);
  });

  it('is recomputed, including newer messages, when a crashed server has lost a marker (S8, S9)', () => {
    let unread: Unread = withServerCount(NOTHING_UNREAD, serverCount(36, 50, 14));
    unread = withServerCount(unread, serverCount(50, 60, 10));
    assert.equal(unreadCount(unread).messages, 50);
    unread = withServerCount(unread, serverCount(46, 60, 14));
    assert.equal(unreadCount(unread).messages, 46);
  });

  it('is 0 after reading to the head, and markers only move forward (S8)', () => {
    let unread: Unread = withServerCount(NOTHING_UNREAD, serverCount(4, 10, 3));
    unread = withRead(unread, 10);
    assert.equal(unreadCount(unread).messages, 0);
    assert.equal(withRead(unread, 2), unread);
    unread = withServerCount(unread, serverCount(4, 10, 3));
    assert.equal(unread.readThrough, 10);
    assert.equal(unreadCount(unread).messages, 0);
    unread = withArrival(unread, arrival(11));
    assert.equal(unreadCount(unread).messages, 1);
  });

  it('excludes messages whose read marker has not reached the server (S8)', () => {
    let unread = withRead(withServerCount(NOTHING_UNREAD, serverCount(1, 3, 2)), 3);
    // Row 4 is not a message. Each delivery receipt makes the server push its count.
    unread = withServerCount(unread, serverCount(1, 4, 2));
    assert.equal(unreadCount(unread).messages, 0);
    unread = withServerCount(withArrival(unread, arrival(5)), serverCount(2, 5, 2));
    assert.equal(unreadCount(unread).messages, 1);
    assert.equal(unreadCount({ ...unread, readThrough: 2 }).messages, 2, 'after a rewind');
    assert.equal(unreadCount(withServerCount(unread, serverCount(1, 5, 3))).messages, 1);
    const afterDeletion = withServerCount(unread, serverCount(1, 6, 2));
    assert.equal(unreadCount(afterDeletion).messages, 1);
  });

  it('never hides an unread message, however far the server’s marker lags (S8)', async () => {
    const steps = fc.array(fc.tuple(fc.nat(4), fc.nat(3)), { maxLength: 60, size: 'max' });
    await fc.assert(
      fc.property(steps, (all) => {
        let unread = withServerCount(NOTHING_UNREAD, serverCount(0, 0, 0));
        let [head, marker] = [0, 0];
        for (const [step, lag] of all) {
          if (step < 2) unread = withArrival(unread, arrival(++head, 1, 1));
          else if (step === 2) unread = withRead(unread, head - lag);
          else if (step === 3) marker = Math.max(marker, unread.readThrough - lag);
          else {
            head += lag;
            const count = head - marker;
            unread = withServerCount(unread, { count, mentions: count, head, readThrough: marker });
          }
          const { messages, mentions } = unreadCount(unread);
          assert.ok(
            messages >= head - unread.readThrough && messages <= head - (unread.above ?? 0),
          );
          assert.equal(mentions, messages);
        }
      }),
      { seed: TEST_SEED, numRuns: 500 },
    );
  });

  it('counts a duplicate row once', () => {
    let unread: Unread = withServerCount(NOTHING_UNREAD, serverCount(0, 10, 10));
    for (const sequence of [11, 11, 12, 11]) unread = withArrival(unread, arrival(sequence));
    assert.equal(unreadCount(unread).messages, 2);
  });

  it('counts heads by the increase in messageCount', () => {
    const unread = withArrival(
      withServerCount(NOTHING_UNREAD, serverCount(2, 10, 8)),
      arrival(40, 25),
    );
    assert.equal(unreadCount(unread).messages, 27);
  });

  it('stays bounded in size and loses no count during a flood (S14)', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 3_000 }), (count) => {
        let unread: Unread = NOTHING_UNREAD;
        for (let n = 1; n <= count; n++) unread = withArrival(unread, arrival(n));
        assert.equal(unreadCount(unread).messages, count);
        assert.ok(unread.since.length <= 256);
      }),
      { numRuns: 20 },
    );
  });
});
