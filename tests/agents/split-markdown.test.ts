import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { MARKDOWN_MAX, splitMarkdown } from '../../core/portable/markup/split-markdown.ts';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { testSplitCases } from './split-cases.ts';

const removeFences = (text: string) => text.replaceAll(/[`~\s]/g, '');

describe('splitting a long answer', () => {
  it('fits the first part, shortens the rest and keeps all text', async () => {
    const piece = fc.constantFrom('word', '😀', ' ', '\n', '\n\n', '\n```\n', '\n  ~~~~\n');
    const property = fc.property(fc.array(piece, { minLength: 1 }), (pieces) => {
      const unit = pieces.join('');
      const text = unit.repeat(1 + MARKDOWN_MAX / unit.length);
      const [head, rest] = splitMarkdown(text);
      assert.ok(head.length <= MARKDOWN_MAX && rest.length < text.length);
      assert.doesNotMatch(head, /\p{Surrogate}/u);
      assert.equal(removeFences(head + rest), removeFences(text));
    });
    await fc.assert(property, { seed: TEST_SEED });
  });

  testSplitCases(splitMarkdown);
});
