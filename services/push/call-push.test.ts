import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { buildCallPush } from './call-push.ts';

describe('a call notification', () => {
  it('sends only users of the mobile app to their browser', () => {
    const call = {
      conversationId: 'c',
      callerUserId: 'ana',
      ringing: [],
      groupName: '',
      isEncrypted: false,
      lifeMs: 1,
    };
    for (const provider of ['apns', 'fcm', 'webpush'] as const) {
      const target = { device: 'd', token: 't', preview: 'full', provider } as const;
      const { body } = buildCallPush(call, target, { callerName: 'Ana', isQuiet: false });
      assert.equal(body.includes('browser'), provider !== 'webpush');
    }
  });
});
