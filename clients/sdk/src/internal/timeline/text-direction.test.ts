import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getTextDirection } from './text-direction.ts';

describe('the direction of a message', () => {
  for (const [text, direction] of [
    ['iPhone 15 لا يعرض الإشعارات', 'rtl'],
    ['Please ask ليلى حداد about it', 'auto'],
    ['Hello', 'auto'],
    ['', 'auto'],
  ] as const)
    it(`is ${direction} for "${text}"`, () => assert.equal(getTextDirection(text), direction));
});
