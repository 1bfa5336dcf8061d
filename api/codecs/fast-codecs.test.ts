/** Passes every descriptor field through the hand-written codecs. A new field fails here until they handle it. */
import assert from 'node:assert/strict';
import { ScalarType, type DescField, type DescMessage } from '@bufbuild/protobuf';
import { describe, it } from 'mocha';
import { encodeId, newRawId } from '../../core/ids.ts';
import { addLengthPrefix } from '../../gateways/live/wire.ts';
import { getCodec } from '../../proto/codec.ts';
import {
  PublishRequestSchema,
  PublishResponseSchema,
} from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import { CommitSchema } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import * as session from '../../proto/gen/parley/client/v1/session_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import * as hot from './hot-frames.ts';
import { decodeContent, encodeContent } from './request-codecs.ts';
import { formatPath, listFieldPaths, type FieldPath } from './testing/flood-bodies.ts';
import { decodeTextPublish, decodeTextSend } from './text-send.ts';

type Values = Readonly<Record<string, unknown>>;

const contents = getCodec(ContentSchema);
const frames = getCodec(session.ServerFrameSchema);
const TEXT = { message: { text: { body: 'hi' } } };

/** The value depends on the field's number, so that swapped fields are noticed. */
function createScalar({ scalar, number }: DescField): unknown {
  if (scalar === ScalarType.STRING) return `text${number}`;
  if (scalar === ScalarType.BYTES) return Uint8Array.of(number);
  return scalar === ScalarType.BOOL ? true : 200 + number;
}

function setField(base: Values, [field, ...rest]: FieldPath): Values {
  if (field === undefined) return base;
  const value = field.message
    ? setField((base[field.jsonName] ?? {}) as Values, rest)
    : createScalar(field);
  return { ...base, [field.jsonName]: field.fieldKind === 'list' ? [value] : value };
}

function setAllFields(message: DescMessage): Values {
  const entries = message.fields.map((field) => {
    const value = field.message ? setAllFields(field.message) : createScalar(field);
    return [field.jsonName, field.fieldKind === 'list' ? [value] : value] as const;
  });
  return Object.fromEntries(entries);
}

function assertFrame(frame: object, protobuf: Buffer, json?: Buffer): void {
  assert.deepEqual(protobuf, addLengthPrefix(frames.encode(frame)));
  if (json !== undefined) assert.equal(json.toString(), JSON.stringify(frames.toJson(frame)));
}

describe('the fast codecs', () => {
  it('keep any field that is added to plain text content', () => {
    for (const path of listFieldPaths(ContentSchema)) {
      const name = formatPath(path);
      const bytes = Buffer.from(contents.encode(setField(TEXT, path)));
      const content = contents.decode(bytes);
      assert.deepEqual(Buffer.from(encodeContent(content)), bytes, name);
      assert.deepEqual(decodeContent(bytes), content, name);
      const isPlain = 'message.text.body'.startsWith(name);
      assert.equal(
        hot.decodeTextContent(bytes),
        isPlain ? content.message?.text?.body : undefined,
        name,
      );
    }
  });

  for (const [codec, decode] of [
    [getCodec(session.ClientFrameSchema), decodeTextSend],
    [getCodec(PublishRequestSchema), decodeTextPublish],
  ] as const)
    it(`decode any field of a ${codec.descriptor.name} like the codec, or leave it to the codec`, () => {
      const accepted = listFieldPaths(codec.descriptor).filter((path) => {
        const bytes = Buffer.from(codec.encode(setField({ send: { body: TEXT } }, path)));
        const decoded = decode(bytes);
        if (decoded !== undefined) assert.deepEqual(decoded, codec.decode(bytes), formatPath(path));
        return decoded !== undefined;
      });
      assert.ok(accepted.map(formatPath).includes('send.clientMessageId'));
    });

  // row-frames.test.ts checks that the protobuf frame has the same fields as the JSON frame.
  it('encode every field of a row', () => {
    const rows = setAllFields(session.RowsSchema);
    const [item] = rows['items'] as [{ rows: [{ body: Values }] }];
    const [row] = item.rows;
    const parts = { ...item, ...row } as never;
    const json = hot.encodeRowJson(parts, JSON.stringify(contents.toJson(row.body)));
    assert.equal(json.toString(), JSON.stringify(frames.toJson({ rows })));
  });

  it('encode every field of a commit and a result', () => {
    const commit = setAllFields(CommitSchema);
    const parts = { id: 7, ...commit } as never;
    assertFrame({ id: 7, commit }, hot.encodeCommitProto(parts), hot.encodeCommitJson(parts));
    assert.deepEqual(
      hot.encodePublishCommit(parts),
      Buffer.from(getCodec(PublishResponseSchema).encode({ commit })),
    );
    const result = setAllFields(session.ResultSchema);
    assertFrame({ id: 7, result }, hot.encodeResultProto(7, result['response'] as Uint8Array));
  });

  it('encode every field of a peer’s and the user’s own receipts', () => {
    const {
      peer,
      me,
      counts: _counts,
      thread: _thread,
      ...shared
    } = setAllFields(session.ReceiptsSchema);
    const user = newRawId(1);
    const kinds = {
      peer: { ...(peer as Values), userId: encodeId('usr', user) },
      me: me as Values,
    };
    for (const [is, fields] of Object.entries(kinds))
      assertFrame(
        { receipts: { ...shared, [is]: fields } },
        hot.encodeReceiptsProto(
          shared['conversationId'] as string,
          { is, user, ...fields } as never,
        ),
      );
  });
});
