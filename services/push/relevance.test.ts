import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getCodec } from '../../proto/codec.ts';
import { NoticeSchema } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import { DEFAULT_SETTINGS } from './account-settings.ts';
import { getReadMarker, getRelevance } from './relevance.ts';

describe('a thread reply behind the conversation’s read marker', () => {
  it('stays unread for notification events, although its push is dismissed', () => {
    const notice = getCodec(NoticeSchema).fromJson({
      messages: [{ sequence: 2, content: { message: { threadRoot: 1 } } }],
      members: [{ user: Buffer.alloc(16).toString('base64'), readThrough: 3, historyFrom: 1 }],
    });
    const [message, member] = [notice.messages[0], notice.members[0]];
    assert.ok(message && member);
    const audience = { member, settings: DEFAULT_SETTINGS, isOnline: false };
    assert.equal(getRelevance(notice, message, audience, 0).readThrough, 0);
    assert.equal(getReadMarker(notice, message, member), 3);
  });
});
