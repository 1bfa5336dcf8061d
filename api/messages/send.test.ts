import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { toDataView } from '../../core/bytes.ts';
import { SEND_FLAG, SendView } from '../../core/commands/command.ts';
import { encodeId, newRawId } from '../../core/ids.ts';
import { getOriginTime } from '../../core/commands/origin-time.ts';
import { getCodec } from '../../proto/codec.ts';
import { SendRequestSchema } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import type { Caller } from '../methods/caller.ts';
import { prepareSend, type PreparedSend } from './send.ts';

const contents = getCodec(ContentSchema);
const NONE = new Uint8Array(16);
const USER = newRawId(1);

function prepare(scopes: readonly string[], more: object = {}): PreparedSend {
  const caller: Caller = {
    ...{ userId: encodeId('usr', USER), user: USER, deviceId: '', device: NONE },
    ...{ sessionId: '', session: NONE, scopes, expiresAtMs: Infinity },
  };
  const message = { text: { body: 'old' }, origin: { timeMs: 1234, sender: 'Deploys' } };
  const to = `direct:${encodeId('usr', newRawId(2))}`;
  return prepareSend(
    getCodec(SendRequestSchema).fromJson({ to, body: { message }, ...more }),
    caller,
    {
      encodeContent: (content) => contents.encode(content),
      hashPayload: () => NONE,
      newUuid: () => newRawId(3),
      features: [],
    },
  );
}

describe('content size limit', () => {
  it('is doubled for a commit, which carries data for each member', () => {
    const sealed = (kind: string, kib: number): object => {
      const ciphertext = Buffer.alloc(kib * 1024).toString('base64');
      return { body: { sealed: { scheme: 'parley.mls', version: 1, kind, ciphertext } } };
    };
    assert.doesNotThrow(() => prepare([], sealed('commit', 127)));
    for (const [kind, kib] of [
      ['commit', 129],
      ['app', 65],
    ] as const)
      assert.throws(() => prepare([], sealed(kind, kib)), { reason: 'PAYLOAD_TOO_LARGE' });
  });
});

describe('an imported message', () => {
  it('is silent, and its command carries the timestamp', () => {
    const command = prepare(['import']).command();
    const send = new SendView(command);
    assert.equal(getOriginTime(toDataView(command)), 1234);
    assert.ok(send.has(SEND_FLAG.silent));
    assert.equal(contents.decode(send.body).message?.silent, true);
  });

  it('is accepted only from an import, not from an outbox', () => {
    assert.throws(() => prepare(['chat']), { reason: 'SCOPE_REQUIRED' });
    const outboxId = '0b0e8400-e29b-41d4-a716-446655440000';
    const outbox = { outboxId, clientSeq: 1, clientMessageId: outboxId };
    assert.throws(() => prepare(['import'], outbox), { reason: 'BAD_FIELD' });
  });
});
