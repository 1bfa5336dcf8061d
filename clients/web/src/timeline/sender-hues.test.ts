import assert from 'node:assert/strict';
import type { Row } from '@parley/sdk';
import fc from 'fast-check';
import { describe, it } from 'mocha';
import { HUES } from '../art/flag-pattern.ts';
import { SenderHues } from './sender-hues.ts';

function createRows(speakers: readonly string[]): Row[] {
  return speakers.map((sender, i) => ({
    is: 'message',
    key: String(i),
    sender,
    mine: false,
    timeMs: 0,
    deleted: false,
    edited: false,
    reactions: [],
  }));
}

describe('speaker colours', () => {
  it('are unique and stable for each speaker while there are enough colours', () => {
    const hues = new SenderHues();
    // All of these speakers have the same flag.
    const speakers = Array.from({ length: HUES }, (_, i) => `usr_${i}0000`);
    const first = hues.assign(createRows(speakers));
    assert.equal(new Set(first.values()).size, HUES);
    const again = hues.assign(createRows(speakers.toReversed()));
    assert.deepEqual([...again.values()], [...first.values()].toReversed());
  });

  it('match between a quote and the quoted user’s own rows', () => {
    const hues = new SenderHues();
    const [first, second, quoting] = createRows(['usr_10000', 'usr_20000', 'usr_10000']);
    assert.ok(first !== undefined && second !== undefined && quoting?.is === 'message');
    const rows = [first, second, { ...quoting, quote: { sequence: 2, sender: 'usr_20000' } }];
    const own = hues.assign(rows);
    assert.notEqual(own.get('1'), own.get('0'));
    assert.deepEqual([...hues.assignQuoted(rows)], [['2', own.get('1')]]);
  });

  it('are never the same for neighbours, regardless of the number of speakers', () => {
    const senderId = fc.nat(40).map((i) => `usr_${i}0000`);
    fc.assert(
      fc.property(fc.array(senderId), (speakers) => {
        const shown = [...new SenderHues().assign(createRows(speakers)).values()];
        for (const [i, hue] of shown.entries())
          assert.equal(hue === shown[i - 1], i > 0 && speakers[i] === speakers[i - 1]);
      }),
    );
  });
});
