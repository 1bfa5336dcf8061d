import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { hasOtherLinkedDevice } from './linked-devices.ts';

function check(others: string[], holders: string[], waiting: string[] = []): Promise<boolean> {
  const sessions = ['here', ...others].map((deviceId, i) => ({
    sessionId: `s${i}`,
    deviceId,
    current: i === 0,
  }));
  return hasOtherLinkedDevice(
    { sessions: async () => sessions },
    { keyHolders: async () => holders, waitingDevices: async () => waiting },
  );
}

describe('other linked devices', () => {
  it('counts a signed-in device that has the keys', async () => {
    assert.equal(await check(['phone'], ['here', 'phone']), true);
  });

  it('ignores this device, signed-out devices and devices without keys', async () => {
    assert.equal(await check(['here'], ['here']), false);
    assert.equal(await check([], ['here', 'phone']), false);
    assert.equal(await check(['phone'], ['here']), false);
    assert.equal(await check(['phone'], ['here', 'phone'], ['phone']), false);
  });
});
