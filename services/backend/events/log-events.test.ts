import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeId } from '../../../core/ids.ts';
import { BODY_KIND, encodeRow, ROW_FLAG, type BodyKind } from '../../../core/commands/row.ts';
import { getCodec, type Sparse } from '../../../proto/codec.ts';
import { ContentSchema, type Content } from '../../../proto/gen/parley/v1/content_pb.ts';
import type { TopicEvent } from './contract.ts';
import { buildEvents } from './log-events.ts';

const contents = getCodec(ContentSchema);
const NONE = new Uint8Array(0);
const createId = (n: number): Uint8Array => new Uint8Array(16).fill(n);
const [ANA, BO] = [createId(1), createId(2)];

interface RowSpec {
  readonly kind: BodyKind;
  readonly body?: Sparse<Content>;
  readonly target?: number;
  readonly isCounted?: boolean;
  readonly ids?: { readonly clientMessageId: Uint8Array; readonly device?: Uint8Array };
}

/** Returns the events for a conversation's rows, starting from the first row. Ana wrote all of them. */
function eventsFromRows(
  topic: string,
  isGroup: boolean,
  ...written: readonly RowSpec[]
): readonly TopicEvent[] {
  const ids = {
    sender: ANA,
    device: createId(0),
    outbox: createId(0),
    clientMessageId: createId(0),
  };
  const numbers = { ordinal: 1, mentionAllOrdinal: 0, clientSeq: 0 };
  const rows = written.map(({ kind, body, target = 0, isCounted = false, ids: own }, i) =>
    encodeRow({
      ...{ bodyKind: kind, target },
      flags: (body === undefined ? ROW_FLAG.redacted : 0) | (isCounted ? ROW_FLAG.countable : 0),
      ...{
        sequence: i + 1,
        timeMs: 1_800_000_000_000 + i,
        payloadHash: createId(0),
        mentions: NONE,
      },
      ...{ ...ids, ...own, ...numbers, body: body === undefined ? NONE : contents.encode(body) },
    }),
  );
  const peers = isGroup ? NONE : Buffer.concat([ANA, BO]);
  const owner = { application: 0, key: '', type: isGroup ? 'group' : 'direct', creator: NONE };
  return buildEvents(topic, {
    conversations: [{ conversation: createId(9), group: isGroup, peers, ...owner }],
    rows: Buffer.concat(rows),
    places: rows.map(() => 0),
    ...{ marks: [], flushTimesMs: [], through: 1, epoch: 1, hasMore: false, trimmedThrough: 0 },
  });
}

describe('row events', () => {
  it('mark the edits and deletions of an import, which a user cannot imitate', () => {
    const clientMessageId = createId(0x80);
    for (const kind of [BODY_KIND.edit, BODY_KIND.delete]) {
      const events = eventsFromRows(
        'message-events',
        true,
        { kind, ids: { clientMessageId } },
        { kind, ids: { clientMessageId, device: createId(3) } },
        { kind, ids: { clientMessageId: createId(0x70) } },
      );
      const times = events.map(({ data }) => data['writtenTimeMs']);
      assert.deepEqual(times, ['1800000000000', undefined, undefined]);
    }
  });

  it('include a message’s sender, recipient, text, files and context', () => {
    const entities = [{ type: 'mention', offset: 0, length: 3, userId: encodeId('usr', BO) }];
    const attachments = [{ mediaId: 'med_1', name: 'a.png', mimeType: 'image/png', sizeBytes: 9 }];
    const text = { body: '@bo look', entities };
    const origin = { timeMs: 1_600_000_000_000 };
    const message = { text, attachments, replyTo: 3, origin };
    const [event] = eventsFromRows('message-events', false, {
      kind: BODY_KIND.message,
      body: { message },
    });
    const { messageId, attachments: files, body, ...data } = event?.data ?? {};
    assert.deepEqual(contents.fromJson(JSON.parse(body ?? '')), contents.fromJson({ message }));
    assert.match(messageId ?? '', /^msg_/);
    assert.deepEqual(JSON.parse(files ?? ''), attachments);
    assert.deepEqual(data, {
      conversationId: encodeId('cnv', createId(9)),
      sequence: '1',
      senderUserId: encodeId('usr', ANA),
      receiverUserId: encodeId('usr', BO),
      writtenTimeMs: '1600000000000',
      content: '@bo look',
      mentions: encodeId('usr', BO),
      replyTo: '3',
    });
  });

  it('identify the message that a later row changed, and messages that expired', () => {
    const trim = { from: 4, through: 6, deleted: true };
    const events = eventsFromRows(
      'message-events',
      true,
      { kind: BODY_KIND.message },
      { kind: BODY_KIND.delete, target: 1, body: { delete: { target: { sequence: 1 } } } },
      { kind: BODY_KIND.trim, body: { trim } },
    );
    assert.deepEqual(
      events.map(({ type, data }) => [type, data['sequence'], data['through'], data['state']]),
      [
        ['message_sent', '1', undefined, 'deleted'],
        ['message_deleted', '1', undefined, undefined],
        ['message_deleted', '4', '6', undefined],
      ],
    );
    assert.equal(new Set(events.map(({ eventId }) => eventId)).size, 3);
  });

  it('report only that an encrypted message was sent, and nothing about reactions or keys', () => {
    const row = { kind: BODY_KIND.sealed, body: { sealed: { ciphertext: Uint8Array.of(7) } } };
    const events = eventsFromRows('message-events', false, row, { ...row, isCounted: true });
    assert.deepEqual(
      events.map(({ type, data }) => [type, data['sequence'], data['content']]),
      [['message_sent', '2', undefined]],
    );
  });

  it('have the same ID on every delivery, and a different ID in each topic', () => {
    const row = { kind: BODY_KIND.message, body: { message: { text: { body: 'x' } } } };
    const getEventId = (topic: string): string | undefined =>
      eventsFromRows(topic, true, row)[0]?.eventId;
    assert.equal(getEventId('message-events'), getEventId('message-events'));
    assert.notEqual(getEventId('message-events'), getEventId('conversation-events'));
  });
});
