import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { isBlank } from '../../core/portable/text/text-cleanup.ts';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { getCodec } from '../../proto/codec.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { CONTENT_BYTES_MAX } from '../validation/limits.ts';
import { checkContent } from './content.ts';
import { toFormattedText } from './markdown.ts';

const PIECES =
  '*,**,_,~~,`,```,```C++\n,\n,\r\n, ,    ,> ,# ,- ,|,[,](,),<,>,\\,https://a.b,javascript:x,a,😀,@all,<!here>'.split(
    ',',
  );

function checkAsMessage(markdown: string) {
  const codec = getCodec(ContentSchema);
  const content = codec.fromJson({ message: { text: toFormattedText(markdown) } });
  checkContent(content);
  assert.ok(codec.encode(content).length <= CONTENT_BYTES_MAX, markdown.slice(0, 20));
  assert.ok(content.message?.text?.entities.every(({ type }) => !type.startsWith('mention')));
}

describe('the Markdown of a send', () => {
  it('is always a valid message without mentions', async () => {
    const texts = fc.string({ unit: fc.constantFrom(...PIECES), maxLength: 30, size: 'max' });
    const property = fc.property(
      texts.filter((text) => !isBlank(text)),
      checkAsMessage,
    );
    await fc.assert(property, { seed: TEST_SEED, numRuns: 2000 });
  });

  it('fits a message at the length limit, and is rejected beyond it', () => {
    for (const unit of ['😀', '*😀* ', '***😀*** ', 'http://😀😀 ']) {
      const full = unit.repeat(8000 / Array.from(unit).length);
      checkAsMessage(full);
      assert.throws(() => toFormattedText(`${full}a`), { reason: 'BAD_TEXT' });
    }
  });
});
