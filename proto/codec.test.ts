import assert from 'node:assert/strict';
import { create, toBinary, type DescMessage } from '@bufbuild/protobuf';
import { describe, it } from 'mocha';
import * as fc from 'fast-check';
import { getCodec } from './codec.ts';
import { DecodeError } from './decode-error.ts';
import { AddBotRequestSchema } from './gen/parley/admin/v1/admin_pb.ts';
import {
  ClientFrameSchema,
  RowsSchema,
  ServerFrameSchema,
} from './gen/parley/client/v1/session_pb.ts';
import { ViewMessagesSchema, ViewsAnswerSchema } from './gen/parley/broker/v1/link_pb.ts';
import {
  ListConversationsResponseSchema,
  RecentMessagesSchema,
} from './gen/parley/client/v1/sync_pb.ts';
import { ListMessagesRequestSchema } from './gen/parley/client/v1/messages_pb.ts';
import { UpdateMeRequestSchema } from './gen/parley/client/v1/users_pb.ts';
import { ContentSchema } from './gen/parley/v1/content_pb.ts';
import { UserSchema } from './gen/parley/v1/types_pb.ts';

const frames = getCodec(ClientFrameSchema);
const pushes = getCodec(ServerFrameSchema);
const contents = getCodec(ContentSchema);
const rows = getCodec(RowsSchema);

const SEND = {
  id: 2,
  send: {
    to: 'cnv_a',
    outboxId: 'x',
    clientSeq: 7,
    after: 6,
    clientMessageId: 'm',
    body: { message: { text: { body: 'yo 👋🏽 é', entities: [{ type: 'bold', length: 2 }] } } },
  },
};

describe('codec', () => {
  it("round-trips the contract's JSON", () => {
    const frame = frames.fromJson(SEND);
    assert.equal(frame.send?.clientSeq, 7);
    assert.equal(frame.hello, undefined);
    assert.deepEqual(frames.toJson(frame), SEND);
  });
  it('converts JSON to protobuf and back without loss', () => {
    const frame = frames.decode(frames.encode(frames.fromJson(SEND)));
    assert.deepEqual(frames.toJson(frame), SEND);
  });
  it('accepts proto field names, but not both names of one field', () => {
    const frame = frames.fromJson({ send: { client_seq: 7, body: { message: { reply_to: 1 } } } });
    assert.deepEqual(frames.toJson(frame), {
      send: { clientSeq: 7, body: { message: { replyTo: 1 } } },
    });
    for (const send of [
      { client_seq: 7, clientSeq: 7 },
      { clientSeq: null, client_seq: 7 },
    ])
      assert.throws(() => frames.fromJson({ send }), {
        fault: 'bad-field',
        path: 'send.client_seq',
      });
    assert.equal(getCodec(AddBotRequestSchema).fromJson({ username: 'coin' }).userName, 'coin');
  });
  it('converts proto field names in an update mask in both encodings', () => {
    const updates = getCodec(UpdateMeRequestSchema);
    const request = { updateMask: ['display_name', 'privacy.last_seen', 'statusText'] };
    for (const { updateMask } of [
      updates.fromJson(request),
      updates.decode(updates.encode(request)),
    ])
      assert.deepEqual(updateMask, ['displayName', 'privacy.lastSeen', 'statusText']);
  });
  it('writes the same bytes as protobuf-es', () => {
    const theirs = toBinary(
      ListMessagesRequestSchema,
      create(ListMessagesRequestSchema, { conversationId: 'cnv_a', before: 2n ** 40n, limit: 50 }),
    );
    const ours = getCodec(ListMessagesRequestSchema).encode({
      conversationId: 'cnv_a',
      before: 2 ** 40,
      limit: 50,
    });
    assert.deepEqual(Buffer.from(ours), Buffer.from(theirs));
  });
  it('rejects an unknown field in both encodings and reports its location', () => {
    const bad = { id: 1, send: { to: 'a', body: { message: { text: { body: 'x', colour: 1 } } } } };
    assert.throws(() => frames.fromJson(bad), {
      fault: 'unknown-field',
      path: 'send.body.message.text.colour',
    });
    const bytes = Buffer.from([...frames.encode({ id: 1 }), 0xfa, 0x01, 0x00]);
    assert.throws(() => frames.decode(bytes), { fault: 'unknown-field', path: '#31' });
  });
  it('drops unknown fields at every depth in a response from a newer node', () => {
    // Field 99, added to the frame and to the ping inside it.
    const unknown = [0x9a, 0x06, 1, 7];
    const inside = pushes.encode({ caughtUp: { syncToken: 'a' } });
    const length = (inside[1] ?? 0) + unknown.length;
    const newer = Uint8Array.of(inside[0] ?? 0, length, ...inside.slice(2), ...unknown, ...unknown);
    assert.throws(() => pushes.decode(newer), DecodeError);
    assert.equal(pushes.decodeResponse(newer).caughtUp?.syncToken, 'a');
    assert.ok(pushes.openResponse(newer).caughtUp instanceof Uint8Array);
    assert.throws(() => pushes.decode(newer), DecodeError, 'requests are judged as before');
  });
  it('reads 64-bit integers from numbers and digit strings, and rejects inexact values', () => {
    assert.equal(frames.fromJson({ id: '9007199254740991' }).id, Number.MAX_SAFE_INTEGER);
    for (const id of [2 ** 53, 1.5, '9007199254740993', 'x', true, {}])
      assert.throws(() => frames.fromJson({ id }), { fault: 'bad-field', path: 'id' });
  });
  it('decodes 64-bit integers of every length, and rejects truncated ones', async () => {
    const requests = getCodec(ListMessagesRequestSchema);
    await fc.assert(
      fc.property(fc.maxSafeInteger(), (value) => {
        for (let before = value; before !== 0; before = Math.trunc(before / 64)) {
          const bytes = requests.encode({ before });
          assert.equal(requests.decode(bytes).before, before);
          assert.throws(() => requests.decode(bytes.subarray(0, -1)), DecodeError);
        }
      }),
    );
  });

  it('rejects bytes that are not valid UTF-8', () => {
    const bytes = Buffer.from(frames.encode({ send: { to: 'AB' } }));
    bytes[bytes.indexOf(0x41)] = 0xff;
    assert.throws(() => frames.decode(bytes), { fault: 'bad-text', path: 'send.to' });
  });
  it('splices messages that are already encoded', () => {
    const body = contents.encode({ message: { text: { body: 'hi' } } });
    const spliced = pushes.encode({
      rows: { items: [{ conversationId: 'c', head: 1, rows: [{ sequence: 1, body }] }] },
    });
    const decoded = pushes.decode(spliced);
    assert.equal(decoded.rows?.items[0]?.rows[0]?.body?.message?.text?.body, 'hi');
    assert.deepEqual(pushes.toJson({ rows: { items: [{ rows: [{ sequence: 1, body }] }] } }), {
      rows: { items: [{ rows: [{ sequence: 1, body: { message: { text: { body: 'hi' } } } }] }] },
    });
  });
  it('decodes the outermost message and leaves nested messages as bytes', () => {
    const frame = {
      id: 7,
      rows: { items: [{ conversationId: 'c', head: 1, rows: [{ sequence: 1 }] }] },
    };
    const bytes = pushes.encode(frame);
    const opened = pushes.open(bytes);
    assert.equal(opened.id, 7);
    assert.ok(opened.rows instanceof Uint8Array);
    assert.equal(opened.ready, undefined);
    assert.deepEqual(pushes.encode({ id: opened.id, rows: opened.rows }), bytes);
    const page = rows.open(opened.rows);
    assert.deepEqual(
      page.items.map((item) => item.length),
      [9],
    );
    assert.deepEqual(pushes.toJson({ id: 7, rows: { items: page.items } }), frame);
  });
  it('rejects a malformed outer message, and does not inspect nested messages', () => {
    const unknown = Buffer.from([...pushes.encode({ id: 1 }), 0xfa, 0x3f, 0x00]);
    assert.throws(() => pushes.open(unknown), { fault: 'unknown-field' });
    const cut = pushes.encode({ rows: { items: [{ conversationId: 'c' }] } }).subarray(0, 4);
    assert.throws(() => pushes.open(cut), { fault: 'malformed' });
    const field = pushes.encode({ rows: new Uint8Array([255, 255]) });
    assert.throws(() => pushes.decode(field), { fault: 'malformed' });
    assert.deepEqual(pushes.open(field).rows, new Uint8Array([255, 255]));
  });
  it("can reuse the broker's bytes for a listing's recent messages, because both types have the same fields", () => {
    const describeFields = ({ fields }: DescMessage): object[] =>
      fields.map(({ number, name, fieldKind, message }) => ({
        number,
        name,
        fieldKind,
        of: message?.typeName,
      }));
    assert.deepEqual(describeFields(ViewMessagesSchema), describeFields(RecentMessagesSchema));
    assert.deepEqual(
      describeFields(ViewsAnswerSchema)[0],
      describeFields(ListConversationsResponseSchema)[0],
      'and so are its conversations',
    );
  });
  it('preserves explicit presence: an optional zero differs from an absent field', () => {
    const users = getCodec(UserSchema);
    assert.deepEqual(users.toJson({ lastSeenTimeMs: 0 }), { lastSeenTimeMs: 0 });
    assert.equal(users.decode(users.encode({ lastSeenTimeMs: 0 })).lastSeenTimeMs, 0);
    assert.equal(users.decode(users.encode({})).lastSeenTimeMs, undefined);
  });
  it("keeps a call's request as JSON in JSON and as bytes in protobuf", () => {
    const call = { id: 9, call: { method: 'Messages.List', request: { limit: 5 } } };
    assert.deepEqual(frames.toJson(frames.fromJson(call)), call);
    const request = getCodec(ListMessagesRequestSchema).encode({ limit: 5 });
    assert.deepEqual(
      frames.decode(frames.encode({ call: { method: 'x', request } })).call?.request,
      request,
    );
  });
  it('never throws anything but a DecodeError on random bytes', async () => {
    let refused = 0;
    for (const bytes of await fc.sample(fc.uint8Array({ maxLength: 59, size: 'max' }), {
      numRuns: 3000,
    })) {
      try {
        frames.decode(bytes);
      } catch (error) {
        assert.ok(error instanceof DecodeError);
        refused++;
      }
    }
    assert.ok(refused > 1000);
  });
});
