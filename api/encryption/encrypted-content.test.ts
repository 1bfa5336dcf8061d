import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { describe, it } from 'mocha';
import { SEND_FLAG, SendView } from '../../core/commands/command.ts';
import { encodeId, newId, newRawId } from '../../core/ids.ts';
import { getCodec } from '../../proto/codec.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { prepareSend, type PreparedSend } from '../messages/send.ts';
import { resolveCaller } from '../methods/caller.ts';
import { FEATURES } from '../methods/features.ts';

const contents = getCodec(ContentSchema);
const SEALED = { scheme: 'parley.mls', version: 1, kind: 'app', mlsEpoch: 2, ciphertext: 'AAAA' };

function prepare(fields: object, hashed: Uint8Array[] = []): PreparedSend {
  const body = contents.fromJson({ sealed: { ...SEALED, countable: true, ...fields } });
  const to = `direct:${newId('usr', 1)}`;
  const request = { to, body, clientMessageId: randomUUID(), outboxId: '', clientSeq: 0, after: 0 };
  return prepareSend(request, resolveCaller(newId('usr', 1), []), {
    encodeContent: (content) => contents.encode(content),
    hashPayload: (_, bytes) => {
      hashed.push(bytes);
      return new Uint8Array(16);
    },
    newUuid: () => newRawId(1),
    features: FEATURES,
  });
}

describe('the mentions that an encrypted message lists', () => {
  const user = newRawId(1);
  const userId = encodeId('usr', user);

  it('go to the command’s header, and change neither the stored body nor the hash of a retry', () => {
    const hashed: Uint8Array[] = [];
    const listed = prepare({ mentionUserIds: [userId, userId], mentionAll: true }, hashed);
    const plain = new SendView(prepare({}, hashed).command());
    for (const command of [listed.command(), listed.command(undefined, listed.content)]) {
      const send = new SendView(command);
      assert.deepEqual([...send.mentions], [...user]);
      assert.ok(send.has(SEND_FLAG.mentionAll));
      assert.deepEqual([...send.body], [...plain.body]);
    }
    assert.deepEqual(hashed[0], hashed[1]);
  });

  it('must be user IDs in a countable message', () => {
    for (const fields of [{ mentionUserIds: [userId] }, { mentionAll: true }])
      assert.throws(() => prepare({ ...fields, countable: false }), { reason: 'BAD_FIELD' });
    assert.throws(() => prepare({ mentionUserIds: ['ana'] }), { reason: 'BAD_ID' });
  });
});
