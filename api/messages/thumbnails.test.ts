import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { describe, it } from 'mocha';
import { newId, newRawId } from '../../core/ids.ts';
import { getCodec } from '../../proto/codec.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { MessageSchema } from '../../proto/gen/parley/v1/types_pb.ts';
import { resolveCaller } from '../methods/caller.ts';
import { FEATURES } from '../methods/features.ts';
import { addForwardAuthor } from './forward-author.ts';
import { type PreparedSend, prepareSend } from './send.ts';

const contents = getCodec(ContentSchema);
const caller = resolveCaller(newId('usr', 1), []);
const photo = { mediaId: newId('med', 1) };
const thumbnail = { mediaId: newId('med', 1), mimeType: 'image/webp' };
const toMessage = (...attachments: object[]): object => ({ message: { attachments } });

function prepare(content: object): PreparedSend {
  const request = { to: `direct:${newId('usr', 1)}`, outboxId: '', clientSeq: 0, after: 0 };
  const body = contents.fromJson(content);
  return prepareSend({ ...request, body, clientMessageId: randomUUID() }, caller, {
    encodeContent: (given) => contents.encode(given),
    hashPayload: () => new Uint8Array(16),
    newUuid: () => newRawId(1),
    features: FEATURES,
  });
}

describe('the thumbnail of an attachment', () => {
  it('must be a small image that is encrypted like its attachment', () => {
    for (const attachment of [
      { ...photo, thumbnail: { ...thumbnail, mediaId: '' } },
      { ...photo, thumbnail: { ...thumbnail, mimeType: 'image/svg+xml' } },
      { ...photo, thumbnail: { ...thumbnail, sizeBytes: 256 * 1024 + 1 } },
      { ...photo, thumbnail: { ...thumbnail, key: 'AQ==' } },
      { ...photo, key: 'AQ==', thumbnail },
    ])
      assert.throws(() => prepare(toMessage(attachment)), /attachments\[0\]\.thumbnail/);
    const card = { url: 'https://example.org', title: 'A', picture: { ...photo, thumbnail } };
    assert.throws(() => prepare({ message: { text: { body: 'a' }, card } }), /picture\.thumbnail/);
  });

  it('can be omitted from a forward, but not added or replaced', () => {
    const isAttributed = (copy: object, original: object): boolean => {
      const source = { senderUserId: caller.userId, content: toMessage(original) };
      const content = contents.fromJson(toMessage(copy));
      return addForwardAuthor(content, getCodec(MessageSchema).fromJson(source)) !== undefined;
    };
    const whole = { ...photo, thumbnail };
    const other = { ...photo, thumbnail: { ...thumbnail, mediaId: newId('med', 1) } };
    assert.deepEqual([isAttributed(whole, whole), isAttributed(photo, whole)], [true, true]);
    assert.deepEqual([isAttributed(whole, photo), isAttributed(other, whole)], [false, false]);
  });
});
