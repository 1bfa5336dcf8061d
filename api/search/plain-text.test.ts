import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getCodec } from '../../proto/codec.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { readPlainText } from './plain-text.ts';

const codec = getCodec(ContentSchema);

describe('the plain text of encoded content', () => {
  it('is read from replies, forwards and imported messages of any length', () => {
    const others = { replyTo: 2 ** 40, forwardOf: 'x'.repeat(200), expireAfterMs: 1, silent: true };
    const more = { ...others, origin: {}, threadRoot: 300, threadBroadcast: true };
    for (const body of ['a', '\ufeffé😀', 'b'.repeat(127), 'ü'.repeat(20_000)])
      for (const fields of [{}, more])
        assert.equal(readPlainText(codec.encode({ message: { text: { body }, ...fields } })), body);
  });

  it('is missing if anything else could match', () => {
    const text = { body: 'hello' };
    for (const content of [
      {},
      { message: {} },
      { message: { text: {} } },
      { message: { text: {}, fallback: 'hello' } },
      { message: { text, attachments: [{ name: 'notes.pdf' }] } },
      { message: { text: { ...text, entities: [{ type: 'link', url: 'https://example.com' }] } } },
      { edit: { message: { text } } },
    ])
      assert.equal(readPlainText(codec.encode(content)), undefined);
  });
});
