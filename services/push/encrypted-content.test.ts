import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getCodec, type Plain } from '../../proto/codec.ts';
import { NoticeSchema } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import { type Message, MessageSchema } from '../../proto/gen/parley/v1/types_pb.ts';
import type { EncryptedContent, PushTarget } from './contract.ts';
import { loadEncryptedContent } from './encrypted-content.ts';
import { TEST_MESSAGE } from './notice-text.ts';
import { encodePayload } from './providers/payload.ts';

const BROWSER: PushTarget = { device: '', provider: 'webpush', token: '', preview: 'full' };
const ROW = { senderUserId: 'usr_1', clientMessageId: 'one', mlsEpoch: 3, ciphertext: 'AQID' };
const found = { conversation: '', notice: getCodec(NoticeSchema).fromJson({}), epoch: 1, index: 1 };

function createRow(more: object = {}): Plain<Message> {
  const { mlsEpoch, ciphertext, ...row } = ROW;
  const sealed = { kind: 'app', mlsEpoch, ciphertext, ...more };
  return getCodec(MessageSchema).fromJson({ ...row, content: { sealed } });
}

async function load(
  fetchRow: () => Promise<Plain<Message> | undefined>,
  targets: readonly PushTarget[] = [BROWSER],
  message = createRow(),
): Promise<(EncryptedContent | undefined)[]> {
  const sends = targets.map((target) => ({ found, message, target }));
  const loaded = await loadEncryptedContent({ fetchRow }, sends);
  return sends.map((send) => loaded.get(send));
}

describe('the ciphertext in a push', () => {
  it('goes only to browsers that allow full previews, with one query for its commit', async () => {
    let queries = 0;
    const fetchRow = async (): Promise<Plain<Message>> => {
      queries++;
      return createRow({ kind: 'commit', previous: 1 });
    };
    const others = [
      ...(['sender', 'none'] as const).map((preview) => ({ ...BROWSER, preview })),
      ...(['apns', 'fcm', 'unified'] as const).map((provider) => ({ ...BROWSER, provider })),
    ];
    const whole = { ...ROW, commit: { ...ROW, previous: 1 } };
    assert.deepEqual(await load(fetchRow, [BROWSER, BROWSER, ...others]), [
      ...[whole, whole],
      ...others.map(() => undefined),
    ]);
    assert.equal(queries, 1);
  });

  it('is omitted for a disappearing message', async () => {
    const message = createRow({ expireAfterMs: 60_000 });
    assert.deepEqual(await load(() => assert.fail(), [BROWSER], message), [undefined]);
  });

  it('has no commit if that cannot be fetched, or creates the group', async () => {
    assert.deepEqual(await load(() => Promise.reject(new Error('no leader'))), [ROW]);
    assert.deepEqual(await load(async () => createRow({ kind: 'commit' })), [ROW]);
  });

  it('loses its commit and then itself when the payload is full, but the markers stay', () => {
    const markers = { abcdef: [7] as const };
    const kept = [100, 3_000, 3_700].map((length) => {
      const commit = { ...ROW, ciphertext: 'A'.repeat(1_000) };
      const encrypted = { ...ROW, ciphertext: 'A'.repeat(length), commit };
      const text = encodePayload({ ...TEST_MESSAGE, encrypted, listMarkers: () => markers }, true);
      return ['"markers"', '"encrypted"', '"commit"'].filter((name) => text.includes(name)).length;
    });
    assert.deepEqual(kept, [3, 2, 1]);
  });
});
