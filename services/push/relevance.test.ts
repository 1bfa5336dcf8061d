import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getCodec } from '../../proto/codec.ts';
import { NoticeSchema } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import { DEFAULT_SETTINGS } from './account-settings.ts';
import { getRelevance } from './relevance.ts';

describe('the rules that push and notification events share', () => {
  it('dismiss a thread reply once the conversation is read past it', () => {
    const notice = getCodec(NoticeSchema).fromJson({
      messages: [{ sequence: 2, content: { message: { threadRoot: 1 } } }],
      members: [{ user: Buffer.alloc(16).toString('base64'), readThrough: 3 }],
    });
    const [message, member] = [notice.messages[0], notice.members[0]];
    assert.ok(message && member);
    const audience = { member, settings: DEFAULT_SETTINGS, isOnline: false };
    assert.equal(getRelevance(notice, message, audience, 0).readThrough, 3);
  });
});
