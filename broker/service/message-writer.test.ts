import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { utf8 } from '../../core/bytes.ts';
import { BODY_KIND, ROW_AT, ROW_FLAG, RowView, encodeRow } from '../../core/commands/row.ts';
import { getCodec } from '../../proto/codec.ts';
import { ScansAnswerSchema } from '../../proto/gen/parley/broker/v1/search_link_pb.ts';
import { ListMessagesResponseSchema } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { MessageSchema } from '../../proto/gen/parley/v1/types_pb.ts';
import { NO_OVERLAY, encodeOverlay } from '../conversation/overlay.ts';
import { changeReactions } from '../conversation/reactions.ts';
import { decodeThread, encodeThread } from '../conversation/thread-state.ts';
import type { CurrentRow } from '../runtime/contract.ts';
import { encodeMessages, encodeScanAnswers, encodeTransientMessage } from './message-writer.ts';
import { renderMessage, renderRow } from './render.ts';

const pages = getCodec(ListMessagesResponseSchema);
const contents = getCodec(ContentSchema);
const READER = { raw: new Uint8Array(randomBytes(16)), slot: 9 };
const ZERO = new Uint8Array(16);

function createCurrentRow(
  sequence: number,
  text: string,
  more: { flags?: number; deleted?: boolean; server?: boolean; reactions?: Uint8Array } = {},
): CurrentRow {
  const isServer = more.server === true;
  const row = encodeRow({
    bodyKind: isServer ? BODY_KIND.created : BODY_KIND.message,
    flags: more.flags ?? ROW_FLAG.outbox,
    sequence,
    timeMs: 1_795_232_841_872 + sequence,
    ordinal: sequence,
    mentionAllOrdinal: 0,
    clientSeq: sequence * 7,
    target: 0,
    sender: isServer ? ZERO : new Uint8Array(randomBytes(16)),
    device: isServer ? ZERO : new Uint8Array(randomBytes(16)),
    outbox: new Uint8Array(randomBytes(16)),
    clientMessageId: isServer ? ZERO : new Uint8Array(randomBytes(16)),
    payloadHash: ZERO,
    mentions: new Uint8Array(32),
    body: contents.encode({ message: { text: { body: text } } }),
  });
  const { deleted = false, reactions: rest = new Uint8Array(0) } = more;
  const overlay =
    deleted || more.reactions !== undefined
      ? encodeOverlay({ ...NO_OVERLAY, deleted, rest, changeSequence: sequence + 5 })
      : new Uint8Array(0);
  return { sequence, row, overlay };
}

function buildReactions(...by: readonly (readonly [emoji: string, slot: number])[]): Uint8Array {
  let part = new Uint8Array(0) as Uint8Array;
  for (const [emoji, slot] of by) {
    const next = changeReactions(part, { emoji: utf8(emoji), slot, isRemoved: false });
    assert.ok(typeof next !== 'string');
    part = next;
  }
  return part;
}

describe('message pages from the hand-written encoder', () => {
  it('hide the sending device of an end-to-end encrypted row from members', () => {
    const rows = [createCurrentRow(1, 'kept'), createCurrentRow(2, 'gone', { deleted: true })];
    for (const { row } of rows) row[ROW_AT.bodyKind] = BODY_KIND.sealed;
    const hasDevice = (slot: number): boolean[] =>
      pages
        .decode(encodeMessages(1, { ...READER, slot }, rows, new Uint8Array(0)).slice())
        .messages.map(({ senderDeviceId }) => senderDeviceId !== '');
    assert.deepEqual(hasDevice(READER.slot), [false, false]);
    assert.deepEqual(hasDevice(-1), [true, true], 'the operator can still trace it');
    assert.deepEqual(
      rows.map((row) => renderRow(row).senderDeviceId),
      ['', ''],
    );
  });

  it('keep the change sequence of an encrypted root when it gets replies', () => {
    const thread = encodeThread({ ...decodeThread(undefined), changeSequence: 9 });
    const overlay = encodeOverlay({ ...NO_OVERLAY, changeSequence: 9, thread });
    const rows = [BODY_KIND.message, BODY_KIND.sealed].map((kind) => {
      const root = { ...createCurrentRow(2, 'root'), overlay };
      root.row[ROW_AT.bodyKind] = kind;
      return root;
    });
    const { messages } = pages.decode(encodeMessages(1, READER, rows, new Uint8Array(0)).slice());
    assert.deepEqual(
      messages.map(({ changeSequence }) => changeSequence),
      [9, 2],
    );
  });

  it('match the codec in every field, for every combination of kind, flags and overlay', () => {
    const thread = encodeThread({ ...decodeThread(undefined), changeSequence: 9 });
    const overlays = [
      { rest: buildReactions(['é', 9]) },
      { deleted: true },
      { deleted: true, changeTimeMs: 2 ** 50 },
      { editCount: 1, editTimeMs: 5 },
      { thread },
    ].map((changes) => encodeOverlay({ ...NO_OVERLAY, changeSequence: 9, ...changes }));
    const unseen = new Set(MessageSchema.fields.map(({ jsonName }) => jsonName));
    for (const kind of [BODY_KIND.message, BODY_KIND.sealed])
      for (let flags = 0; flags < 256; flags++)
        for (const overlay of [new Uint8Array(0), ...overlays]) {
          // Deleting a message removes its reactions, and reactions to an encrypted row are encrypted too.
          if (overlay === overlays[0] && (flags & ROW_FLAG.redacted || kind === BODY_KIND.sealed))
            continue;
          const current = { ...createCurrentRow(2, 'text', { flags }), overlay };
          current.row[ROW_AT.bodyKind] = kind;
          current.row[ROW_AT.target] = flags & ROW_FLAG.threadOnly ? 1 : 0;
          const reader = { ...READER, keptMs: 1_000 };
          const message = renderMessage(reader, current);
          assert.deepEqual(
            pages.toJson(encodeMessages(1, reader, [current], new Uint8Array(0))),
            pages.toJson({ messages: [message] }),
          );
          for (const name of Object.keys(getCodec(MessageSchema).toJson(message)))
            unseen.delete(name);
        }
    // A thread without replies has no summary. Every row with a thread goes to the codec.
    assert.deepEqual([...unseen], ['thread'], 'add a row that sets each new field');
  });

  it('match the codec’s output byte for byte', () => {
    const rows = [
      createCurrentRow(1, 'short'),
      createCurrentRow(130, ''),
      createCurrentRow(70_000, 'é'.repeat(3000)),
      createCurrentRow(2 ** 40 - 1, 'x'.repeat(20_000)),
      createCurrentRow(5, 'gone', { deleted: true }),
      createCurrentRow(6, 'bot', { flags: 0 }),
      createCurrentRow(7, 'redacted', { flags: ROW_FLAG.redacted | ROW_FLAG.outbox }),
      createCurrentRow(9, 'popular', {
        reactions: buildReactions(['👍🏽', 3], ['👍🏽', 9], ['é', 4000]),
      }),
      createCurrentRow(10, 'no more', { reactions: buildReactions() }),
      createCurrentRow(8, 'made by the server', { flags: ROW_FLAG.server, server: true }),
    ];
    const messages = rows.map((row) => renderMessage(READER, row));
    const theirs = pages.encode({ messages, head: 9 });
    const rest = pages.encode({ head: 9 });
    assert.deepEqual(Buffer.from(encodeMessages(1, READER, rows, rest)), Buffer.from(theirs));
    const embedded = rows.map((row) => encodeTransientMessage(READER, row));
    assert.deepEqual(pages.encode({ messages: embedded, head: 9 }), theirs);
  });
});

describe('a scan answer', () => {
  it('has the same bytes as the general codec writes', async () => {
    const number = fc.oneof(fc.nat(200), fc.maxSafeNat());
    const message = fc.record({
      sequence: number,
      timeMs: number,
      sender: fc.uint8Array({ minLength: 16, maxLength: 16 }),
      content: fc.oneof(fc.nat(200), fc.nat(300_000)).map((length) => Buffer.alloc(length, 'text')),
    });
    const channelName = fc.string({ unit: 'grapheme' });
    const answer = fc.record({
      denied: fc.boolean(),
      messages: fc.array(message, { maxLength: 6 }),
      restLast: number,
      restTimeMs: number,
      channelName,
    });
    const codec = getCodec(ScansAnswerSchema);
    await fc.assert(
      fc.property(
        fc.array(answer, { maxLength: 3 }),
        (answers) => Buffer.compare(encodeScanAnswers(answers), codec.encode({ answers })) === 0,
      ),
    );
  });
});

describe('an edit that adds a link preview', () => {
  it('counts if it changes the text or comes a minute after the message', () => {
    const current = createCurrentRow(1, 'yes');
    const countEdits = (text: string, delayMs: number): unknown => {
      const message = { text: { body: text }, card: { url: 'https://a.example/', title: 'A' } };
      const body = contents.encode({ edit: { message } });
      const editTimeMs = new RowView(current.row).timeMs + delayMs;
      const edit = { editCount: 1, editSequences: [2], editTimeMs, body };
      const overlay = encodeOverlay({ ...NO_OVERLAY, ...edit });
      const rendered = renderMessage(READER, { ...current, overlay });
      assert.equal(rendered.editTimeMs, rendered.editCount === 0 ? 0 : editTimeMs);
      return rendered.editCount;
    };
    assert.deepEqual(
      [countEdits('yes', 59_999), countEdits('no', 1), countEdits('yes', 60_000)],
      [0, 1, 1],
    );
  });
});
