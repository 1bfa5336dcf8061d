import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getTextDirection, markDirection } from './text-direction.ts';

describe('the direction of a text', () => {
  for (const [text, direction] of [
    ['iPhone 15 لا يعرض الإشعارات', 'rtl'],
    ['شكرا is how you say thanks, I believe.', 'ltr'],
    ['Please ask ليلى حداد about it', 'ltr'],
    ['שלום world', 'rtl'],
    ['Hello עולם', 'ltr'],
    ['@ana @bob راجع https://example.com/a/b/c', 'rtl'],
    ['شكرا لك はありがとうという意味です', 'ltr'],
    ['٢٥ ١٤ ٦٢ items', 'ltr'],
    ['Hello', 'auto'],
    ['', 'auto'],
  ] as const)
    it(`is ${direction} for "${text}"`, () => assert.equal(getTextDirection(text), direction));

  it('is marked only on the lines whose first letter disagrees', () => {
    assert.equal(
      markDirection('شكرا means thanks.\nHello\niPhone لا يعمل\n1. لا يعمل iPhone'),
      '\u200eشكرا means thanks.\nHello\n\u200fiPhone لا يعمل\n1. لا يعمل iPhone',
    );
  });
});
