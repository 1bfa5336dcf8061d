import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { getTextDirection } from '../../../../core/portable/text/text-direction.ts';
import { type FormattedText, toBlocks } from './blocks.ts';
import { splitByDirection } from './paragraphs.ts';

function summarize(text: FormattedText): [string, string][] {
  return splitByDirection(toBlocks(text), getTextDirection(text.body)).map(
    ({ direction, pieces }) => [direction, pieces.map((piece) => piece.text).join('')],
  );
}

describe('the direction of each paragraph', () => {
  it('follows most of its words, and keeps every character', async () => {
    const line = fc.constantFrom(
      ['ltr', 'شكرا is how you say thanks.'],
      ['ltr', 'Thanks!'],
      ['rtl', 'iPhone لا يعرض الإشعارات.'],
      ['rtl', 'راجع https://example.com/a/b/c'],
    );
    const lines = fc.array(fc.tuple(line, fc.constantFrom('\n', '\n\n', '\n👍\n')));
    await fc.assert(
      fc.property(lines, fc.nat(), fc.nat(), (parts, from, size) => {
        const body = `${parts.map(([[, text], gap]) => text + gap).join('')}مرحبا`;
        const offset = from % body.length;
        const entities = [{ type: 'bold', offset, length: 1 + (size % (body.length - offset)) }];
        const blocks = summarize({ body, entities });
        assert.equal(blocks.map(([, text]) => text).join('\n'), body);
        const found = blocks.flatMap(([direction, text]) =>
          text.split('\n').flatMap((each) => (/\p{L}/u.test(each) ? [[direction, each]] : [])),
        );
        assert.deepEqual(found, [...parts.map(([each]) => each), ['rtl', 'مرحبا']]);
      }),
    );
  });

  it('does not count code as words', () => {
    const body = 'شغّل npm run build now';
    const entities = [{ type: 'code', offset: 5, length: 17 }];
    assert.deepEqual(summarize({ body, entities }), [['rtl', body]]);
  });

  it('keeps a name in line with its list, but not a sentence', () => {
    const body = '- أداة جيدة جدا لنا\n- Docker\n- It works.';
    assert.deepEqual(
      summarize({ body, entities: [{ type: 'bullet', offset: 0, length: body.length }] }),
      [
        ['rtl', 'أداة جيدة جدا لنا'],
        ['rtl', 'Docker'],
        ['ltr', 'It works.'],
      ],
    );
  });

  it('changes a bounded number of times', () => {
    assert.ok(summarize({ body: 'a.\nب.\n'.repeat(1_000) }).length <= 101);
  });
});
