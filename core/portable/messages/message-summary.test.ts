import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { summarizeMessage, toSummaryParts, type SummarySource } from './message-summary.ts';
import { seededRandom } from '../../testing/seeded-random.ts';
import { TEST_SEED } from '../../testing/test-seed.ts';

const PHOTO = { name: 'IMG_4021.webp', mimeType: 'image/webp' };
const PDF = { name: 'bill.pdf', mimeType: 'application/pdf' };
const SONG = { name: 'song.mp3', mimeType: 'audio/mpeg', waveform: new Uint8Array() };

function format(body: string, ...marks: [type: string, text: string][]): SummarySource {
  const entities = marks.map(([type, text]) => ({
    type,
    offset: body.indexOf(text),
    length: text.length,
    userId: 'usr_1',
  }));
  return { text: { body, entities } };
}

describe('the summary of a message', () => {
  const random = seededRandom(TEST_SEED);
  const pick = (...texts: string[]): string =>
    texts[Math.floor(random.unit() * texts.length)] ?? '';

  const cases: readonly (readonly [SummarySource, string])[] = [
    [{}, ''],
    [{ attachments: [PHOTO] }, '📷 Photo'],
    [{ text: PHOTO.name, file: PHOTO, attachments: [PHOTO, PHOTO] }, '📷 2 photos'],
    [{ attachments: [PHOTO, PDF, PDF] }, '📎 3 files'],
    [{ attachments: [{ mimeType: 'audio/webm', waveform: 'AAE=' }] }, '🎤 Voice message'],
    [{ attachments: [SONG] }, '🎵 song.mp3'],
    [{ attachments: [{ mimeType: 'video/mp4' }] }, '🎬 Video'],
    [{ text: { body: 'Please\npay' }, attachments: [PDF] }, '📎 bill.pdf · Please pay'],
    [{ text: { body: '📊 Lunch?\n1️⃣ Yes' }, poll: { question: 'Lunch?' } }, '📊 Lunch?'],
    [{ text: { body: '' }, fallback: 'An order' }, 'An order'],
    [
      format('## Plan\n> who?\n> when?', ['bold', 'Plan'], ['quote', '> who?\n> when?']),
      'Plan who? when?',
    ],
    [format('* a\n  - b\n1. c', ['bullet', '* a'], ['number', '1. c']), '• a • b 1. c'],
    [format('# of users\n> 5\n- 3\nls | wc\n---'), '# of users > 5 - 3 ls | wc ---'],
    [format('a|b\n-|-', ['pre', 'a|b\n-|-']), 'a|b -|-'],
    [format('a|b\n-|-\nc|d|e', ['code', 'c|d']), 'a · b; c|d · e'],
  ];
  for (const [source, expected] of cases)
    it(`can be "${expected}"`, () => assert.equal(summarizeMessage(source), expected));

  it('keeps a mention separate', () => {
    assert.deepEqual(
      toSummaryParts(format('> hi @ana!', ['quote', '> hi @ana!'], ['mention', '@ana'])),
      [{ text: 'hi ' }, { text: '@ana', userId: 'usr_1' }, { text: '!' }],
    );
  });

  it('keeps every cell of any table, and the text around it', () => {
    for (let i = 0; i < 200; i++) {
      const rule = Array.from({ length: 1 + random.unit() * 5 }, () => pick('-', ':--:', '---:'));
      const rows = Array.from({ length: 1 + random.unit() * 5 }, () =>
        rule.map(() => pick('', 'a b', '|', '---', '👩‍👧', 'C:\\')),
      );
      const table = rows
        .toSpliced(1, 0, rule)
        .map((row) => `| ${row.map((cell) => cell.replace('|', '\\|')).join(' | ')} |`)
        .join(pick('\n', '\r\n'));
      const expected = rows.map((row) => row.map((cell) => cell || '–').join(' · ')).join('; ');
      assert.equal(summarizeMessage(format(`Hi\n${table}\n\nx | y`)), `Hi ${expected} x | y`);
    }
  });

  it('is one short line that keeps the letters in order, whatever the entities', () => {
    const toLetters = (text: string): string => text.replace(/[^a-z]/g, '');
    for (let i = 0; i < 200; i++) {
      const body = Array.from({ length: random.unit() ** 4 * 3000 }, () =>
        pick('a', 'b', '\n', '> ', '- ', '# ', '|', '-', ' ', '\\'),
      ).join('');
      const entities = Array.from({ length: random.unit() * 30 }, () => ({
        type: pick('quote', 'bullet', 'bold', 'pre', 'mention', 'constructor'),
        offset: Math.floor(random.unit() * body.length),
        length: Math.floor(random.unit() * 20) - 2,
        userId: 'usr_1',
      }));
      const summary = summarizeMessage({ text: { body, entities } });
      assert.match(summary, /^.{0,641}$/);
      const end = summary.endsWith('…') ? toLetters(summary).length : undefined;
      assert.equal(toLetters(summary), toLetters(body).slice(0, end));
    }
  });
});
