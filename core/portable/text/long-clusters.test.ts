import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { divideClusters, divideFormattedClusters } from './long-clusters.ts';

describe('long grapheme clusters', () => {
  it('are divided, and entities keep their text', () => {
    for (const unit of ['\u0301', '🏽', '\u200d👩', '\u200d👩🏽', 'ำ', 'ﾞ']) {
      const source = `👩${unit.repeat(500)} end.`;
      const { body, entities } = divideFormattedClusters({
        body: source,
        entities: [{ offset: source.length - 4, length: 3 }],
      });
      for (const { segment } of new Intl.Segmenter().segment(body)) assert.ok(segment.length < 100);
      assert.equal(body.replaceAll('\u200a', ''), source);
      assert.deepEqual(entities, [{ offset: body.length - 4, length: 3 }]);
    }
  });

  it('do not occur in ordinary text', () => {
    for (const word of ['👩🏽‍❤️‍💋‍👨🏻', 'น้ำ', 'क्षि', 'Việt'.normalize('NFD')])
      assert.equal(divideClusters(word.repeat(50)), word.repeat(50));
  });
});
