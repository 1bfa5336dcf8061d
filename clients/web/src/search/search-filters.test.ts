import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { parseSearch } from './search-filters.ts';

describe('search filters', () => {
  it('parses filters in any order and leaves quoted phrases unchanged', async () => {
    const parts = ['From:@tom', 'in:"A b"', 'has:links', 'after:2024-02-29', '"x in:y"'];
    await fc.assert(
      fc.property(fc.shuffledSubarray(parts, { minLength: parts.length }), (shuffled) => {
        assert.deepEqual(parseSearch(shuffled.join(' ')), {
          text: '"x in:y"',
          hasFilters: true,
          from: 'tom',
          in: 'A b',
          kind: 'link',
          after: new Date(2024, 2, 1),
        });
      }),
    );
  });

  it('reads a date in digits of any script', () => {
    for (const date of ['٢٠٢٤-٠٢-٢٩', '२०२४-०२-२९', '２０２４ー０２ー２９'])
      assert.deepEqual(parseSearch(`after:${date}`).after, new Date(2024, 2, 1), date);
  });

  it('reports invalid values', () => {
    const inputs = {
      from: 'from:',
      has: 'has:cake',
      before: 'before:2025-02-29',
      after: 'after:soon',
      repeated: 'in:a in:b',
      range: 'after:2025-01-01 before:2025-01-02',
    };
    for (const [error, input] of Object.entries(inputs))
      assert.equal(parseSearch(input).error, error);
  });
});
