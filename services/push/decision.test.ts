import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANSWER_MS, decide, IN_USE_MS, levelOf, type Reader } from './decision.ts';

const T = 1_000_000;
const PHONE = 'phone';
const LAPTOP = 'laptop';
const MESSAGE = { sequence: 5, timeMs: T, isMention: false };
const AWAY: Reader = {
  readThrough: 0,
  deliveredThrough: 0,
  level: 'all',
  live: [],
  isBlocked: false,
};

const heard = (device: string, heardMs: number, usedMs = -Infinity): Reader['live'] => [
  { device, heardMs, usedMs },
];
const said = (reader: Partial<Reader>, nowMs = T, message = MESSAGE): string => {
  const decision = decide(message, { ...AWAY, ...reader }, PHONE, nowMs);
  return decision.is === 'push' ? 'push' : decision.why;
};

describe('whether a message is pushed to a device', () => {
  it('a user without a connection is notified immediately', () => {
    assert.equal(said({}), 'push');
  });

  it('no one is notified of a message that was already read', () => {
    assert.equal(said({ readThrough: 5 }), 'read');
    assert.equal(said({ readThrough: 4 }), 'push');
  });

  it('a phone is notified even if a laptop is connected, unless the laptop is in active use', () => {
    assert.equal(said({ live: heard(LAPTOP, T) }), 'push');
    const live = heard(LAPTOP, T, T - 10_000);
    const decision = decide(MESSAGE, { ...AWAY, live }, PHONE, T);
    assert.deepEqual(decision, {
      is: 'wait',
      untilMs: T - 10_000 + IN_USE_MS,
      why: 'another device is in use',
    });
    assert.equal(said({ live }, T + IN_USE_MS), 'push', 'who left without reading is told then');
  });

  it('a mention does not wait for the laptop', () => {
    const live = heard(LAPTOP, T, T);
    assert.equal(said({ live }, T, { ...MESSAGE, isMention: true }), 'push');
  });

  it('a device with a responsive connection shows the message itself, and a sleeping device is notified', () => {
    const live = heard(PHONE, T - 1);
    assert.equal(said({ live }), 'the device is connected');
    assert.equal(
      said({ live, deliveredThrough: 5 }),
      'the device is connected',
      'another one got it',
    );
    assert.equal(
      said({ live: heard(PHONE, T + 50), deliveredThrough: 5 }, T + 60),
      'delivered over the device’s connection',
    );
    assert.equal(said({ live }, T + ANSWER_MS), 'push');
  });

  it('a block suppresses notifications, even for mentions', () => {
    const mention = { ...MESSAGE, isMention: true };
    assert.equal(said({ isBlocked: true }, T, mention), 'one user has blocked the other');
  });

  it('muted conversations never notify, and mentions-only conversations notify only for mentions', () => {
    const mention = { ...MESSAGE, isMention: true };
    assert.equal(said({ level: 'none' }, T, mention), 'the conversation is muted');
    assert.equal(said({ level: 'mentions' }), 'notifications are set to mentions only');
    assert.equal(said({ level: 'mentions' }, T, mention), 'push');
  });

  it('a level expires at the time set with it, and a time without a level mutes', () => {
    assert.equal(levelOf({ notify: 'mentions', muteUntilMs: 0 }, T), 'mentions');
    assert.equal(levelOf({ notify: 'mentions', muteUntilMs: T }, T), 'all');
    assert.equal(levelOf({ notify: 'all', muteUntilMs: T + 1 }, T), 'none');
    assert.equal(levelOf({ notify: '', muteUntilMs: 0 }, T), 'all');
  });
});
