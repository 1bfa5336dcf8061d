import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ACK_WAIT_MS, decide, IN_USE_MS, type RecipientState } from './decision.ts';

const T = 1_000_000;
const PHONE = 'phone';
const LAPTOP = 'laptop';
const MESSAGE = { sequence: 5, timeMs: T, isMention: false };
const OFFLINE: RecipientState = {
  isUnread: true,
  deliveredThrough: 0,
  level: 'all',
  live: [],
  isBlocked: false,
};

const liveDevice = (
  device: string,
  lastSeenMs: number,
  usedMs = -Infinity,
): RecipientState['live'] => [{ device, heardMs: lastSeenMs, usedMs }];
const describeDecision = (
  reader: Partial<RecipientState>,
  nowMs = T,
  message = MESSAGE,
): string => {
  const decision = decide(message, { ...OFFLINE, ...reader }, PHONE, nowMs);
  return decision.is === 'push' ? 'push' : decision.why;
};

describe('whether a message is pushed to a device', () => {
  it('a user without a connection is notified immediately', () => {
    assert.equal(describeDecision({}), 'push');
  });

  it('no one is notified of a message that was already read', () => {
    assert.equal(describeDecision({ isUnread: false }), 'read');
    assert.equal(describeDecision({ isUnread: true }), 'push');
  });

  it('a phone is notified even if a laptop is connected, unless the laptop is in active use', () => {
    assert.equal(describeDecision({ live: liveDevice(LAPTOP, T) }), 'push');
    const live = liveDevice(LAPTOP, T, T - 10_000);
    const decision = decide(MESSAGE, { ...OFFLINE, live }, PHONE, T);
    assert.deepEqual(decision, {
      is: 'wait',
      untilMs: T - 10_000 + IN_USE_MS,
      why: 'another device is in use',
    });
    assert.equal(
      describeDecision({ live }, T + IN_USE_MS),
      'push',
      'a user who left without reading is then notified',
    );
  });

  it('a mention does not wait for the laptop', () => {
    const live = liveDevice(LAPTOP, T, T);
    assert.equal(describeDecision({ live }, T, { ...MESSAGE, isMention: true }), 'push');
  });

  it('a device with a responsive connection shows the message itself, and a sleeping device is notified', () => {
    const live = liveDevice(PHONE, T - 1);
    assert.equal(describeDecision({ live }), 'the device is connected');
    assert.equal(
      describeDecision({ live, deliveredThrough: 5 }),
      'the device is connected',
      'another one got it',
    );
    assert.equal(
      describeDecision({ live: liveDevice(PHONE, T + 50), deliveredThrough: 5 }, T + 60),
      'delivered over the device’s connection',
    );
    assert.equal(describeDecision({ live }, T + ACK_WAIT_MS), 'push');
  });

  it('a block suppresses notifications, even for mentions', () => {
    const mention = { ...MESSAGE, isMention: true };
    assert.equal(
      describeDecision({ isBlocked: true }, T, mention),
      'one user has blocked the other',
    );
  });

  it('muted conversations never notify, and mentions-only conversations notify only for mentions', () => {
    const mention = { ...MESSAGE, isMention: true };
    assert.equal(describeDecision({ level: 'none' }, T, mention), 'the conversation is muted');
    assert.equal(describeDecision({ level: 'mentions' }), 'notifications are set to mentions only');
    assert.equal(describeDecision({ level: 'mentions' }, T, mention), 'push');
  });
});
