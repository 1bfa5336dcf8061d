import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { defaultConfig } from '../testing/default-config.ts';
import { getLiveStoreOptions, pickLive } from './live-options.ts';

describe('live settings that are sent to other threads', () => {
  it('reach the store under its own names, without any other setting', () => {
    const limits = { historyMs: 1, undeliveredMs: 2 };
    const settings = { channelMembersMax: 3, editWindowMs: 4 };
    const config = { ...defaultConfig({}), ...limits, ...settings, groupMembersMax: 5 };
    assert.deepEqual(structuredClone(getLiveStoreOptions(config)), {
      limits,
      settings: { ...settings, membersMax: 5 },
    });
  });

  it('reach the gateway without any other setting', () => {
    const limits = {
      requestRate: 7,
      rateLimits: 'off',
      spamProtection: 'on',
      channelCreators: 'admins',
      channelMentions: 'established',
    } as const;
    assert.deepEqual(structuredClone(pickLive(defaultConfig(limits), 'gateway')), limits);
  });
});
