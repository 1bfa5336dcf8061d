import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeUuid, newRawId } from '../../core/ids.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { GatewayLiveUsers } from './live-users.ts';

describe('the lookup of connected devices', () => {
  it('queries each user once, at the conversation’s leader unless the conversation is new', async () => {
    const [user, conversation] = [encodeUuid(newRawId(1)), encodeUuid(newRawId(2))];
    const keys: string[] = [];
    const live = new GatewayLiveUsers(
      { findDevices: async (users) => void keys.push(...users.map(({ key }) => encodeUuid(key))) },
      new VirtualTime(),
    );
    await live.getDevices([50, 51].map((sequence) => ({ user, conversation, sequence })));
    await live.getDevices([50, 1, 51].map((sequence) => ({ user, conversation, sequence })));
    await live.getDevices([{ user }]);
    assert.deepEqual(keys, [conversation, user, user]);
  });
});
