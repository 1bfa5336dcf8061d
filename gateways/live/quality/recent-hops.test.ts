import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NO_ID } from '../../../core/commands/command.ts';
import { newRawId } from '../../../core/ids.ts';
import { RecentHops, type Hop } from './recent-hops.ts';

const CONVERSATION = newRawId(1);
const PHONE = newRawId(2);
const LAPTOP = newRawId(3);

function hop(kind: Hop['kind'], sequence: number, timeMs: number, more: Partial<Hop> = {}): Hop {
  return { kind, sequence, timeMs, tookMs: 5, count: 1, user: NO_ID, device: NO_ID, ...more };
}

describe('recent hops', () => {
  it('traces one message, including when each device first received it', () => {
    const hops = new RecentHops();
    const recorded = [
      hop('committed', 7, 100, { count: 2 }),
      hop('arrived', 7, 101, { count: 3 }),
      hop('acknowledged', 7, 120, { device: PHONE }),
      hop('acknowledged', 9, 150, { device: LAPTOP }),
    ];
    for (const one of recorded) hops.add({ ...one, conversation: CONVERSATION });
    hops.add({ ...hop('acknowledged', 8, 130, { device: PHONE }), conversation: CONVERSATION });
    hops.add({ ...hop('arrived', 8, 102), conversation: CONVERSATION });
    hops.add({ ...hop('arrived', 7, 103), conversation: newRawId(4) });
    assert.deepEqual(hops.find(CONVERSATION, 7), recorded);
    assert.equal(hops.completeSinceMs(90), 90);
  });

  it('evicts the oldest entries, but keeps late deliveries longer', () => {
    const hops = new RecentHops();
    hops.add({ ...hop('arrived', 1, 1000), conversation: CONVERSATION });
    hops.add({ ...hop('arrived', 2, 2000, { tookMs: 4000 }), conversation: CONVERSATION });
    for (let i = 0; i < 32_768; i++)
      hops.add({ ...hop('arrived', 3 + i, 3000 + i), conversation: CONVERSATION });
    assert.deepEqual(hops.find(CONVERSATION, 1), []);
    assert.equal(hops.find(CONVERSATION, 2)[0]?.tookMs, 4000);
    assert.equal(hops.completeSinceMs(0), 3000);
  });
});
