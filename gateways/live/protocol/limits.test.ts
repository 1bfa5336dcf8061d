import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { REASONS } from '../../../core/portable/reasons.ts';
import type { Reason } from '../../../core/errors.ts';
import { getCloseCode } from './close-codes.ts';
import { TokenBucket } from '../../../api/validation/limits.ts';
import { MarkerCoalescer } from './marker-coalescer.ts';
import { encodeId } from '../../../core/ids.ts';
import { newConversationRaw } from '../../testing/new-conversation.ts';
import { ScriptedProtocol } from '../../testing/scripted-protocol.ts';

describe('limits', () => {
  it('grant a bucket’s burst immediately, then its rate, and report how long to wait', () => {
    const bucket = new TokenBucket(200, 1000, 0);
    for (let i = 0; i < 1000; i++) assert.equal(bucket.take(0), 0);
    assert.equal(bucket.take(0), 5);
    assert.equal(bucket.take(5), 0);
    let granted = 0;
    for (let ms = 6; ms <= 1005; ms++) if (bucket.take(ms) === 0) granted++;
    assert.equal(granted, 200);
  });
  it('reject the 1,001st frame in a burst as RATE_LIMITED, in its response or otherwise once a second', () => {
    const script = new ScriptedProtocol().connect();
    for (let i = 0; i < 999; i++) script.frame({ pong: {} });
    const refused = script.request({ ping: {} });
    assert.ok(refused?.error !== undefined && !(refused.error instanceof Uint8Array));
    assert.equal(refused.error.reason, 'RATE_LIMITED');
    for (let i = 0; i < 10; i++) script.frame({ ping: {} });
    assert.equal(script.frames.filter((frame) => frame.flow !== undefined).length, 1);
    script.advance(1000);
    assert.notEqual(script.request({ ping: {} })?.pong, undefined);
    for (let i = 0; i < 2000; i++) script.frame({ ping: {} });
    assert.equal(script.closed, 4008);
  });
  it('reject markers beyond one full report every 100 ms', () => {
    const script = new ScriptedProtocol({ frameRate: 1e6, frameBurst: 1e6 }).connect();
    let refused = 0;
    for (let i = 0; i < 40; i++) {
      const delivered = Array.from({ length: 1000 }, () => ({
        conversationId: encodeId('cnv', newConversationRaw()),
        sequence: 1,
      }));
      if (script.request({ receipt: { delivered } })?.error !== undefined) refused++;
    }
    assert.equal(script.count('mark'), 20_000);
    assert.equal(refused, 20);
    script.advance(1000);
    script.request({
      receipt: { read: [{ conversationId: encodeId('cnv', newConversationRaw()), sequence: 1 }] },
    });
    assert.equal(script.count('mark'), 20_001);
  });
  it('take each close code from the table, and forbid reconnecting only for 4500 to 4999', () => {
    for (const [reason, rule] of Object.entries(REASONS)) {
      const code = getCloseCode(reason as Reason);
      assert.equal(code, rule.close === 0 ? 4000 : rule.close);
      assert.ok(code >= 4000 && code <= 4999);
      // If the client is allowed to retry automatically after an error, it must also be allowed to after the
      // corresponding close code, and vice versa.
      if (rule.close !== 0 && ['backoff', 'wait'].includes(rule.retry))
        assert.ok(code < 4500, reason);
    }
    for (const reason of ['TOKEN_EXPIRED', 'OVERLOADED', 'SLOW_CONSUMER', 'DRAINING'] as const)
      assert.ok(getCloseCode(reason) < 4500);
    for (const reason of ['REPLACED', 'SESSION_REVOKED', 'MALFORMED', 'ORIGIN_DENIED'] as const)
      assert.ok(getCloseCode(reason) >= 4500);
  });
  it('bound the memory used for the markers of a thousand conversations', () => {
    const merger = new MarkerCoalescer();
    const user = new Uint8Array(16);
    for (let i = 0; i < 5000; i++) {
      const mark = {
        conversation: user,
        conversationId: `c${i}`,
        deliveredThrough: 1,
        readThrough: 0,
      };
      assert.notEqual(merger.offer(mark, user, 200, i * 10), undefined);
    }
    assert.ok(merger.getUnconfirmed(user).length < 2100);
    assert.deepEqual(
      merger.takeDue(Infinity, user, () => 200),
      [],
    );
    assert.equal(merger.nextDueMs, Infinity);
  });
});
