import assert from 'node:assert/strict';
import fc from 'fast-check';
import { describe, it } from 'mocha';
import { createCallMessage, formatCallDuration, parseCallMessage } from './call-message.ts';

describe('call messages', () => {
  it('round-trip, have text for other clients, and notify only if the call was missed', () => {
    const events = fc.constantFrom('started', 'ended', 'missed', 'declined', 'failed');
    fc.assert(
      fc.property(events, fc.boolean(), fc.nat(1e8), (event, video, seconds) => {
        const content = createCallMessage({ event, video, seconds });
        assert.deepEqual(parseCallMessage(content), { event, video, seconds });
        assert.match(content.text?.body ?? '', /call/i);
        assert.equal(content.silent === true, event !== 'missed');
      }),
    );
  });

  it('ignore malformed data', () => {
    fc.assert(
      fc.property(fc.oneof(fc.string(), fc.base64String()), (data) => {
        assert.equal(parseCallMessage({ custom: { schema: 'parley.call/1', data } }), undefined);
      }),
    );
  });

  it('show hours only in long calls', () => {
    assert.equal([0, 65, 600, 3605].map(formatCallDuration).join(), '0:00,1:05,10:00,1:00:05');
  });
});
