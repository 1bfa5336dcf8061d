import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../../sdk/test/test-seed.ts';
import { toLocalTime } from './due-times.ts';
import { parseRemind } from './remind-syntax.ts';

/** A Wednesday. */
const NOW = new Date(2027, 0, 6, 10, 0).getTime();

function summarize(words: string): string {
  const { text, dueTimeMs, problem } = parseRemind(`/remind ${words}`, NOW);
  return problem ? `${problem}? ${text}` : `${toLocalTime(dueTimeMs ?? 0).slice(5)} ${text}`;
}

describe('/remind', () => {
  it('takes the time before or after the text', () => {
    const times = {
      'in 20 minutes': '01-06T10:20',
      'in ٢٠ minutes': '01-06T10:20',
      'tomorrow at １６：３０': '01-07T16:30',
      'in 1h 30m': '01-06T11:30',
      'in half an hour': '01-06T10:30',
      'in an hour': '01-06T11:00',
      'in two weeks': '01-20T10:00',
      'in 1 month': '02-06T10:00',
      'in 2 days at noon': '01-08T12:00',
      tomorrow: '01-07T09:00',
      'tomorrow at 9am': '01-07T09:00',
      'at 4:30 p.m. tomorrow': '01-07T16:30',
      'tomorrow afternoon': '01-07T15:00',
      'this evening': '01-06T18:00',
      'tonight at 9': '01-06T21:00',
      'at 3': '01-06T15:00',
      'at 07:15': '01-07T07:15',
      'at midnight': '01-07T00:00',
      'on Friday': '01-08T09:00',
      'on Wed at 17:00': '01-06T17:00',
      'on Wednesday': '01-13T09:00',
      'Friday 3pm': '01-08T15:00',
      'next Monday': '01-11T09:00',
      'today at 8': '01-06T20:00',
      'tomorrow at 2': '01-07T14:00',
      'tomorrow morning at 7': '01-07T07:00',
      'tonight at 12': '01-07T00:00',
      'tonight at 1': '01-07T01:00',
      'at 2 at night': '01-07T02:00',
      'next week': '01-11T09:00',
      'on March 9th at 12pm': '03-09T12:00',
      'on the 9th of March': '03-09T09:00',
      'on 2027-02-01': '02-01T09:00',
    };
    for (const [phrase, time] of Object.entries(times))
      for (const words of [`me ${phrase} to call Bo`, `me to call Bo ${phrase}`])
        assert.equal(summarize(words), `${time} call Bo`, words);
  });

  it('keeps times that belong to the text', () => {
    assert.equal(summarize('me in 5 min about the call at 3pm'), '01-06T10:05 the call at 3pm');
    assert.equal(summarize('me "lunch at 1" tomorrow'), '01-07T09:00 lunch at 1');
  });

  it('asks instead of guessing, and keeps the whole text', () => {
    for (const words of [
      'enjoy the sun',
      'wake up tomorrow at 6:30',
      'call Bo at 8',
      'on Friday at 9 to call Bo',
      'pay tomorrow at 12am',
      'pay next Friday',
      'buy tickets for tomorrow',
      'move the meeting to 3pm',
      'plan Black Friday',
      'read John 3:16',
      'call Bo tomorrow about the party on Friday',

      'pay on 3/4 at 9am',
      'pay on February 30',
      'pay at 25:00',
      'pay today at 8am',
      'pay in 400 days',
      'pay the day after tomorrow',
      'at 9am PST to pay',
      'tomorrow to prepare the demo at 3pm',
    ])
      assert.equal(summarize(`me ${words}`), `time? ${words}`);
    assert.equal(summarize('me to stretch every Friday'), 'recurring? stretch every Friday');
    assert.equal(summarize('@bo to pay tomorrow'), 'recipient? @bo to pay tomorrow');
    assert.equal(summarize('me that it closes at 5pm'), 'time? it closes at 5pm');
    assert.equal(parseRemind('/remind me to sleep at 1', NOW + 13 * 3_600_000).problem, 'time');
    assert.equal(summarize('me in 5 minutes'), 'text? ');
  });

  it('returns a part of the command and a future time for any input', async () => {
    const word = fc.constantFrom(
      ...'me to in at on next 0 3 99999 1.5 9am 24:61 days m March Friday tonight " , 👍 \n'.split(
        ' ',
      ),
    );
    await fc.assert(
      fc.property(fc.array(word, { maxLength: 9 }), (words) => {
        const command = `/remind ${words.join(' ')}`;
        const { text, dueTimeMs, problem } = parseRemind(command, NOW);
        assert.ok(command.includes(text));
        assert.ok(dueTimeMs === undefined ? problem !== undefined : dueTimeMs > NOW);
      }),
      { seed: deriveSeed(54), numRuns: 1000 },
    );
  });
});
