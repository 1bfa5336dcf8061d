import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import {
  formatCallDuration,
  parseCallMessage,
} from '../../../../core/portable/messages/call-record.ts';
import {
  ENGLISH_LABELS,
  summarizeMessage,
} from '../../../../core/portable/messages/message-summary.ts';
import { toQuote } from '../views/timeline-rows.ts';
import { createCallMessage } from './call-message.ts';

describe('call messages', () => {
  it('round-trip, have text for other clients, and notify only if the call was missed', async () => {
    const events = fc.constantFrom('started', 'ended', 'missed', 'declined', 'failed');
    await fc.assert(
      fc.property(events, fc.boolean(), fc.nat(1e8), (event, video, seconds) => {
        const content = createCallMessage({ event, video, seconds });
        assert.deepEqual(parseCallMessage(content), { event, video, seconds });
        assert.match(content.text?.body ?? '', /call/i);
        assert.equal(content.silent === true, event !== 'missed');
      }),
    );
  });

  it('are quoted with the labels for calls, or with their text if there are none', () => {
    const call = {
      started: (video: boolean) => `S ${video}`,
      missed: (video: boolean) => `M ${video}`,
      ended: 'E',
      declined: 'D',
      failed: 'F',
    };
    const summaries = (['started', 'missed', 'ended', 'declined', 'failed'] as const).map(
      (event) => {
        const message = createCallMessage({ event, video: event === 'missed', seconds: 65 });
        const quote = toQuote({ sequence: 1, content: { message } }, 1);
        assert.equal(summarizeMessage(quote, ENGLISH_LABELS), message.text?.body);
        return summarizeMessage(quote, { ...ENGLISH_LABELS, call });
      },
    );
    assert.deepEqual(summaries, ['S false', 'M true', 'E (1:05)', 'D', 'F']);
  });

  it('are unanswered rather than missed for the caller', () => {
    const message = createCallMessage({ event: 'missed', video: false, seconds: 0 });
    const call = {
      started: () => '',
      missed: () => 'M',
      unanswered: () => 'U',
      ended: '',
      declined: '',
      failed: '',
    };
    const summarize = (mine: boolean): string =>
      summarizeMessage({ ...message, mine }, { ...ENGLISH_LABELS, call });
    assert.deepEqual([true, false].map(summarize), ['U', 'M']);
  });

  it('ignore malformed data', async () => {
    await fc.assert(
      fc.property(fc.oneof(fc.string(), fc.base64String()), (data) => {
        assert.equal(parseCallMessage({ custom: { schema: 'parley.call/1', data } }), undefined);
      }),
    );
  });

  it('show hours only in long calls', () => {
    assert.equal([0, 65, 600, 3605].map(formatCallDuration).join(), '0:00,1:05,10:00,1:00:05');
  });
});
