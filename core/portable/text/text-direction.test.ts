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
    ['راجع الملف src/components/chat/message-list.tsx', 'rtl'],
    ['افتح C:\\Users\\ana\\my_notes.v2.txt', 'rtl'],
    ['\u200fGoogle Cloud Run معطل', 'rtl'],
    ['\u200eشكرا جزيلا لك means thanks', 'ltr'],
    ['\u2068Ana Maria Ruiz\u2069: مرحبا', 'rtl'],
    ['\u2067ليلى بنت حداد\u2069 left', 'ltr'],
    ['\u2067مرحبا يا Ana\u2069', 'rtl'],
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

  it('is marked by the first letter outside isolates, and only once', () => {
    const line = '\u2068ليلى\u2069: iPhone لا يعمل';
    assert.equal(markDirection(line), `\u200f${line}`);
    assert.equal(markDirection(`\u200f${line}`), `\u200f${line}`);
    assert.equal(markDirection('\u2068Ana\u2069: مرحبا بكم'), '\u2068Ana\u2069: مرحبا بكم');
  });
});
